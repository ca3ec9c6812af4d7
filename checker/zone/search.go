package zone

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// search builds a linear order step by step. Three kinds of step involve no choice. First, a
// response that matches the current state is placed as soon as real time allows. Second, a block
// that has begun continues to its end. Third, among the deletes of unknown version that can be
// placed, the search takes the one that returned first, and takes a delete of unknown outcome only
// if there is no other. No order is lost, because swapping two such deletes in a valid order
// yields a valid order.
//
// The remaining choices are which block comes next, and whether a delete precedes it. Blocks are
// tried in the order of their moments, so the first attempt succeeds if the zones alone determine
// the order.
type search struct {
	*register
	lists
	point
	jumper
	plan   plan
	done   []bool
	order  []int32
	read   []int32 // by cluster: the number of readers already placed
	frames []frame
	failed map[string]struct{}
	// responded counts the items in order that got a response.
	responded int
	budget    int64
	// charged is the value of budget when the caller's limits were last charged.
	charged int64
	// eager selects one of two heuristics for placing deletes (see prefersDeletion).
	eager  bool
	answer Answer
	// farthest is the highest value that earliest has had at a dead end.
	farthest int32
}

// lists holds lists of items that are sorted once, before the search.
type lists struct {
	byReturn []int32 // items with a response, by return
	misses   []int32 // items that saw the key absent, by call like the next three lists
	floating []int32 // deletes of unknown version
	lost     []int32 // deletes of unknown outcome
	spares   []int32 // unknown writes that were never seen, but that a delete may have found
	heads    []int32 // the first items of the blocks, by moment
	byCall   []int32 // positions in heads, by call
	extras   []int32 // unknown writes that were never seen, but may have been replaced
	silent   []int32 // unknown writes that took effect or are extras
}

// point is the state of the search, apart from the set of items already placed.
type point struct {
	// cluster is the cluster of the current value, or none if the key is absent.
	cluster int32
	// floor is a lower bound on the version of the last change. If exact is set, it is that
	// version.
	floor uint64
	exact bool
	// owes is set after a delete of unknown outcome: the next item must need the key to be absent.
	owes bool
	// The position in each list of the first item that has not been placed.
	earliest, miss, float, lose, spare, head, called, version, quiet int32
	// slot is the last slot of the plan that the search has reached.
	slot int32
}

// frame is a point at which there is a choice.
type frame struct {
	point
	ordered int32 // len(order)
	// next is the next choice.
	next int32
	// deleted is set if a delete was tried first.
	deleted bool
}

// The choices at a frame, in the order in which they are tried.
const (
	firstDeletion int32 = iota
	firstHead
	lastDeletion
	knownDeletion
	blindHead
	otherHeads // and up
)

// The budget of a search grows with the history, so that the time is proportional to it.
const (
	stepsPerItem = 64
	spareSteps   = 1 << 14
)

func newSearch(r *register) *search {
	s := &search{
		register: r, done: make([]bool, len(r.items)), read: make([]int32, len(r.clusters)),
		order: make([]int32, 0, len(r.items)), budget: stepsPerItem*int64(len(r.items)) + spareSteps,
	}
	s.cluster, s.charged = none, s.budget
	for i := range r.items {
		it, at := &r.items[i], int32(i)
		if !it.open {
			s.byReturn = append(s.byReturn, at)
		}
		switch {
		case it.role == misses:
			s.misses = append(s.misses, at)
		case it.role == deletes && it.open:
			s.lost = append(s.lost, at)
		case it.role == deletes && it.version == 0:
			s.floating = append(s.floating, at)
		case it.role == writes && it.open:
			s.addOpen(at, it)
		}
	}
	slices.SortFunc(s.byReturn, func(a, b int32) int { return cmp.Compare(r.items[a].ret, r.items[b].ret) })
	s.sortHeads()
	return s
}

func (s *search) addOpen(at int32, it *item) {
	if it.effective || s.optional {
		s.silent = append(s.silent, at)
	}
	if !it.effective && s.optional {
		s.extras = append(s.extras, at)
	}
	if !it.effective && (it.op.Kind == history.Put || it.op.Kind == history.PutIfAbsent) {
		s.spares = append(s.spares, at)
	}
}

// sortHeads puts the blocks in the order of their moments.
func (s *search) sortHeads() {
	blocks := make([]int32, len(s.blocks))
	for i := range blocks {
		blocks[i] = int32(i)
	}
	slices.SortFunc(blocks, func(a, b int32) int {
		x, y := &s.blocks[a], &s.blocks[b]
		return cmp.Or(cmp.Compare(x.moment, y.moment), compareBool(x.after, y.after), cmp.Compare(x.version, y.version))
	})
	for _, b := range blocks {
		s.heads = append(s.heads, s.blocks[b].first)
	}
	s.plan = s.newPlan(blocks)
	for i := range s.heads {
		s.byCall = append(s.byCall, int32(i))
	}
	// Items are in the order of calls.
	slices.SortFunc(s.byCall, func(a, b int32) int { return cmp.Compare(s.heads[a], s.heads[b]) })
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// few is the number of items up to which the exhaustive search runs first. On so small a history
// it is quick, and immediately rejects a history that has no order.
const few = 128

// run tries the backjumping and the exhaustive search, each with both heuristics for placing
// deletes, since the better heuristic depends on the number of clients. Each of the four attempts
// has its own budget.
func (s *search) run() {
	ways := []func() bool{s.jumping, s.attempt}
	if len(s.items) <= few {
		slices.Reverse(ways)
	}
	start := s.point
	for _, way := range ways {
		for _, s.eager = range []bool{!s.plan.witnessed, s.plan.witnessed} {
			if way() || s.limits.Err() != nil {
				return
			}
			s.point, s.failed = start, nil
			s.order, s.frames = s.order[:0], s.frames[:0]
			clear(s.done)
			clear(s.read)
			s.responded = 0
			s.budget = stepsPerItem*int64(len(s.items)) + spareSteps
			s.charged = s.budget
		}
	}
}

// chargeInterval is the number of steps that are charged to the caller's limits at once.
const chargeInterval = 256

// spent reports whether the search must end, because its own budget or the caller's limits are
// exhausted.
func (s *search) spent() bool {
	if steps := s.charged - s.budget; steps >= chargeInterval {
		if !s.limits.Spend(steps) {
			s.budget = -1
		}
		s.charged = s.budget
	}
	return s.budget < 0
}

// refute tries all orders that matter, within the budget.
func (s *search) refute() {
	s.eager = !s.plan.witnessed
	s.attempt()
}

// attempt searches until an order is found, none is left, or the budget is spent. It reports
// whether it has an answer.
func (s *search) attempt() bool {
	for {
		alive := s.settle()
		if alive && int(s.earliest) == len(s.byReturn) {
			s.answer = Accept
			return true
		}
		s.head = s.unplaced(s.heads, s.head)
		if alive && !s.known() {
			s.frames = append(s.frames, frame{point: s.point, ordered: int32(len(s.order))})
		} else {
			s.retreat()
		}
		for {
			if s.spent() {
				return false
			}
			if len(s.frames) == 0 {
				s.answer = Reject
				return true
			}
			if s.advance(&s.frames[len(s.frames)-1]) {
				break
			}
			s.abandon()
		}
	}
}

// unplaced returns the first position in a list, starting at from, whose item has not been placed.
func (s *search) unplaced(list []int32, from int32) int32 {
	for int(from) < len(list) && s.done[list[from]] {
		from++
	}
	return from
}

// limit returns the earliest return among the unplaced items. Only an item that was called before
// it can be placed next.
func (s *search) limit() int64 {
	s.earliest = s.unplaced(s.byReturn, s.earliest)
	if int(s.earliest) == len(s.byReturn) {
		return history.Never
	}
	return s.items[s.byReturn[s.earliest]].ret
}

func (s *search) take(i int32) {
	s.done[i] = true
	if !s.items[i].open {
		s.responded++
	}
	s.order = append(s.order, i)
	s.budget--
}

// settle places all responses that match the current state. It returns false at a dead end.
func (s *search) settle() bool {
	for again := true; again; {
		again = false
		limit := s.limit()
		if s.cluster == none {
			for s.within(s.misses, s.miss, limit) {
				s.take(s.misses[s.miss])
				s.miss++
				s.owes, again = false, true
			}
			continue
		}
		readers := s.clusters[s.cluster].readers
		for s.within(readers, s.read[s.cluster], limit) {
			s.take(readers[s.read[s.cluster]])
			s.read[s.cluster]++
			again = true
		}
	}
	s.version = s.unplaced(s.versions, s.version)
	if int(s.version) < len(s.versions) && s.items[s.versions[s.version]].version <= s.floor {
		return false
	}
	// A reader of the current value cannot follow the next change, and any remaining readers were
	// called too late to be placed now.
	return s.cluster == none || int(s.read[s.cluster]) == len(s.clusters[s.cluster].readers)
}

// retreat undoes what was done since the last choice.
func (s *search) retreat() {
	if len(s.frames) > 0 {
		s.restore(&s.frames[len(s.frames)-1])
	}
}

func (s *search) restore(f *frame) {
	for len(s.order) > int(f.ordered) {
		last := s.order[len(s.order)-1]
		s.order = s.order[:len(s.order)-1]
		s.done[last] = false
		it := &s.items[last]
		if it.role == sees {
			s.read[it.cluster]--
		}
		if !it.open {
			s.responded--
		}
		s.budget--
	}
	s.point = f.point
}

// abandon drops the last frame, whose choices have all failed, and remembers its state.
func (s *search) abandon() {
	last := len(s.frames) - 1
	s.restore(&s.frames[last])
	if s.failed == nil {
		s.failed = make(map[string]struct{})
	}
	s.failed[s.state()] = struct{}{}
	s.frames = s.frames[:last]
	s.retreat()
}

// advance makes the next choice at a frame, and reports false if there is none left.
func (s *search) advance(f *frame) bool {
	limit := s.limit()
	for {
		choice := f.next
		f.next++
		switch {
		case choice == firstDeletion:
			f.deleted = s.prefersDeletion(limit)
			if f.deleted && s.placeDelete(limit) {
				return true
			}
		case choice == firstHead:
			// The usual case: no need to look at the others.
			if int(s.head) < len(s.heads) && s.mayBegin(s.heads[s.head], limit) {
				return true
			}
		case choice == lastDeletion:
			if !f.deleted && s.placeDelete(limit) {
				return true
			}
		case choice == knownDeletion:
			if s.deleteUnseen(limit) {
				return true
			}
		case choice == blindHead:
			if int(s.head) < len(s.heads) && s.beginBlind(s.heads[s.head], limit) {
				return true
			}
		default:
			others := s.others(limit)
			if at := int(choice - otherHeads); at >= len(others) {
				return false
			} else if s.begin(others[at]) {
				return true
			}
		}
		if s.budget < 0 {
			return false
		}
	}
}

func (s *search) mayBegin(h int32, limit int64) bool {
	return s.items[h].op.Call < limit && s.begin(h)
}

// others returns the heads of the blocks that real time allows next, in the order of their moments
// and without the very first. The extras follow.
func (s *search) others(limit int64) []int32 {
	var list []int32
	for int(s.called) < len(s.byCall) && s.done[s.heads[s.byCall[s.called]]] {
		s.called++
	}
	for at := s.called; int(at) < len(s.byCall); at++ {
		s.budget--
		rank := s.byCall[at]
		h := s.heads[rank]
		if s.items[h].op.Call > limit {
			break
		}
		if !s.done[h] && rank != s.head {
			list = append(list, rank)
		}
	}
	slices.Sort(list)
	for i, rank := range list {
		list[i] = s.heads[rank]
	}
	if s.on {
		return list // extras are placed directly before the item that needs them, see beginBlind
	}
	for _, w := range s.extras {
		s.budget--
		if !s.done[w] && s.items[w].op.Call < limit {
			list = append(list, w)
		}
	}
	return list
}
