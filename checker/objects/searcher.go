package objects

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// searcher is a depth-first search for an order of the operations on one object, after Wing and
// Gong, with Lowe's cache of visited configurations. Porcupine uses the same algorithm, but cannot
// be interrupted, and stores a bit for every operation of the history in each configuration. Here
// a configuration names only the operations that can come next, which determine the rest.
//
// Three reductions keep the search small. A read that fits the state is taken at once, without
// alternatives. An unknown operation is taken only where it changes the state. Equal unknown
// operations are taken in the order of their calls.
type searcher struct {
	model  Model
	budget *budget.Budget
	limits searchLimits
	// steps and memory are what the search has used so far.
	steps, memory int64

	// moves are the answered operations. events links the call (2i) and the return (2i+1) of each
	// move i that is not ordered yet, by time.
	moves  []searchMove
	events searchChain
	// classes are the unknown operations. unused links the classes that have operations left, by
	// their first call. Class k has the move number len(moves)+k.
	classes []searchClass
	unused  searchChain

	// visited holds configurations by their hash, so that the map need not read them when it grows.
	// A collision only makes the search repeat some work.
	visited map[uint64]string
	seed    maphash.Seed
	key     []byte
	// furthest is the move with the latest return that the search has had to get past.
	furthest int
}

// searchLimits bound one search, in addition to the budget of the object.
type searchLimits struct{ steps, memory int64 }

// searchMove is an atomic part of an answered operation. A drain has one move for each value, and a
// last move that finds the queue empty. Every other operation is a single move.
type searchMove struct {
	op, origin *Operation
	// drain is the last move of the drain for which this move takes a value, or -1. waits is the
	// number of moves that must still precede this one.
	drain, waits int
}

// searchClass is a group of unknown operations with the same effect.
type searchClass struct {
	op    *Operation
	calls []int64
	used  int
	// repeats is set for drains, which may dequeue any number of times.
	repeats bool
}

// searchFrame is a configuration on the path of the search.
type searchFrame struct {
	state string
	// first is the unordered move that returns first. Only moves called by then can come next.
	first int
	// tried is the move that was tried last, or -1. last is set if no other move needs trying.
	tried int
	last  bool
}

const (
	// searchStepBytes is the amount of state whose processing costs one step.
	searchStepBytes = 64
	// searchEntryBytes is roughly the size of a frame, or of a cache entry without its key.
	searchEntryBytes = 64
)

// newSearcher prepares a search over ops, which are sorted by Call.
func newSearcher(m Model, ops []*Operation, b *budget.Budget, limits searchLimits) *searcher {
	s := &searcher{model: m, budget: b, limits: limits, visited: map[uint64]string{}, seed: maphash.MakeSeed(), moves: make([]searchMove, 0, len(ops))}
	type effect struct {
		action Action
		value  string
		number int64
	}
	classOf := map[effect]int{}
	for _, o := range ops {
		if o.answered() {
			s.addMoves(o)
			continue
		}
		e := effect{o.Action, o.Value, o.Number}
		if o.Action == Dequeue || o.Action == Drain {
			e = effect{action: o.Action}
		}
		k, exists := classOf[e]
		if !exists {
			k, classOf[e] = len(s.classes), len(s.classes)
			s.classes = append(s.classes, searchClass{op: o, repeats: o.Action == Drain})
			if o.Action == Drain {
				s.classes[k].op = &Operation{Action: Dequeue, Return: Never}
			}
		}
		s.classes[k].calls = append(s.classes[k].calls, o.Call)
	}
	s.link()
	return s
}

func (s *searcher) addMoves(o *Operation) {
	if o.Action != Drain {
		s.moves = append(s.moves, searchMove{op: o, origin: o, drain: -1})
		return
	}
	last := len(s.moves) + len(o.Values)
	for _, v := range o.Values {
		take := &Operation{Action: Dequeue, Call: o.Call, Return: o.Return, Value: v, Yes: true}
		s.moves = append(s.moves, searchMove{op: take, origin: o, drain: last})
	}
	empty := &Operation{Action: Dequeue, Call: o.Call, Return: o.Return}
	s.moves = append(s.moves, searchMove{op: empty, origin: o, drain: -1, waits: len(o.Values)})
}

// link builds both chains. A call precedes a return at the same time.
func (s *searcher) link() {
	returns := make([]timedIndex, len(s.moves))
	for i := range s.moves {
		returns[i] = timedIndex{s.moves[i].op.Return, i}
	}
	sortByTime(returns)
	s.events = newSearchChain(2 * len(s.moves))
	called := 0
	for _, r := range returns {
		for ; called < len(s.moves) && s.moves[called].op.Call <= r.time; called++ {
			s.events.push(2 * called)
		}
		s.events.push(2*r.index + 1)
	}
	if len(returns) > 0 {
		s.furthest = returns[0].index
	}
	s.unused = newSearchChain(len(s.classes))
	for k := range s.classes {
		s.unused.push(k)
	}
}

// run reports whether an order exists. It returns an error if it reaches a bound first.
func (s *searcher) run() (legal bool, err error) {
	if s.events.empty() {
		return true, nil
	}
	path := []searchFrame{s.enter("")}
	for len(path) > 0 {
		if err := s.exhausted(len(path)); err != nil {
			return false, err
		}
		f := &path[len(path)-1]
		if !s.advance(f) {
			path = path[:len(path)-1]
			if len(path) > 0 {
				s.undo(path[len(path)-1].tried)
			}
			continue
		}
		next, fits := s.try(f.tried, f.state)
		if !fits {
			continue
		}
		s.take(f.tried)
		if s.events.empty() {
			return true, nil
		}
		path = append(path, s.enter(next))
	}
	return false, nil
}

// unexplained returns, after a failed search, the first operation whose return no order gets past.
func (s *searcher) unexplained() *Operation { return s.moves[s.furthest].origin }

func (s *searcher) spend(steps int) {
	s.steps += int64(steps)
	s.budget.Spend(int64(steps))
}

func (s *searcher) exhausted(depth int) error {
	switch {
	case s.budget.Err() != nil:
		return s.budget.Err()
	case s.steps > s.limits.steps:
		return budget.ErrSteps
	case s.memory+int64(depth)*searchEntryBytes > s.limits.memory:
		return budget.ErrMemory
	}
	return nil
}

// enter returns the frame for the current configuration. If a read fits, the frame offers only that
// read. If the configuration was visited before, the frame offers nothing.
func (s *searcher) enter(state string) searchFrame {
	s.key = s.key[:0]
	event := s.events.first()
	for ; event%2 == 0; event = s.events.after(event) {
		move := event / 2
		if readOnly(s.moves[move].op) && s.budget.Err() == nil {
			if _, fits := s.try(move, state); fits {
				return searchFrame{state: state, first: move, tried: -1, last: true}
			}
		}
		s.key = binary.AppendUvarint(s.key, uint64(move))
	}
	f := searchFrame{first: event / 2, tried: -1}
	horizon := s.moves[f.first].op.Return
	if horizon > s.moves[s.furthest].op.Return {
		s.furthest = f.first
	}
	for k := s.unused.first(); k != s.unused.end() && s.classes[k].calls[0] <= horizon; k = s.unused.after(k) {
		s.key = binary.AppendUvarint(s.key, uint64(len(s.moves)+k))
		s.key = binary.AppendUvarint(s.key, uint64(s.classes[k].used))
	}
	s.spend(1 + len(s.key)/16 + len(state)/searchStepBytes)
	// The length at the end separates the moves from the state.
	length := len(s.key)
	s.key = binary.LittleEndian.AppendUint32(append(s.key, state...), uint32(length))
	hash := maphash.Bytes(s.seed, s.key)
	if s.visited[hash] == string(s.key) {
		f.tried, f.last = f.first, true
		return f
	}
	key := string(s.key)
	s.visited[hash] = key
	s.memory += int64(len(key) + searchEntryBytes)
	f.state = key[length:][:len(state)] // shares the memory of the key
	return f
}

// readOnly reports whether an answered operation leaves every state that it fits unchanged.
func readOnly(o *Operation) bool {
	if o.Action == Dequeue || o.Action == Acquire {
		return !o.Yes
	}
	return observes(o.Action)
}

// advance sets f.tried to the next move to try, and reports whether there is one. The move that
// returns first comes first, then the other answered moves, and then the unknown operations.
func (s *searcher) advance(f *searchFrame) bool {
	if f.tried < 0 {
		f.tried = f.first
		return true
	}
	if f.last {
		return false
	}
	k := s.unused.first()
	if f.tried < len(s.moves) {
		event := s.events.first()
		if f.tried != f.first {
			event = s.events.after(2 * f.tried)
		}
		for ; event%2 == 0; event = s.events.after(event) {
			if move := event / 2; move != f.first && !readOnly(s.moves[move].op) {
				f.tried = move
				return true
			}
		}
	} else {
		k = s.unused.after(f.tried - len(s.moves))
	}
	horizon := s.moves[f.first].op.Return
	for ; k != s.unused.end() && s.classes[k].calls[0] <= horizon; k = s.unused.after(k) {
		if c := &s.classes[k]; c.calls[c.used] <= horizon {
			f.tried = len(s.moves) + k
			return true
		}
	}
	return false
}

// try returns the state after a move, and whether the move is possible and useful.
func (s *searcher) try(move int, state string) (next string, fits bool) {
	s.spend(1 + len(state)/searchStepBytes)
	if move >= len(s.moves) {
		next, _ = apply(s.model, state, s.classes[move-len(s.moves)].op)
		return next, next != state
	}
	m := &s.moves[move]
	if m.waits > 0 {
		return state, false
	}
	s.spend(len(m.op.Values) + len(m.op.Value)/searchStepBytes)
	return apply(s.model, state, m.op)
}

func (s *searcher) take(move int) {
	if k := move - len(s.moves); k >= 0 {
		if c := &s.classes[k]; !c.repeats {
			c.used++
			if c.used == len(c.calls) {
				s.unused.remove(k)
			}
		}
		return
	}
	s.events.remove(2 * move)
	s.events.remove(2*move + 1)
	if drain := s.moves[move].drain; drain >= 0 {
		s.moves[drain].waits--
	}
}

// undo reverts the latest take.
func (s *searcher) undo(move int) {
	if k := move - len(s.moves); k >= 0 {
		if c := &s.classes[k]; !c.repeats {
			if c.used == len(c.calls) {
				s.unused.restore(k)
			}
			c.used--
		}
		return
	}
	s.events.restore(2*move + 1)
	s.events.restore(2 * move)
	if drain := s.moves[move].drain; drain >= 0 {
		s.moves[drain].waits++
	}
}

// searchChain is a doubly linked list of small integers. Removed elements can be restored in the
// reverse order of their removal. The last element of the slice is the sentinel.
type searchChain []struct{ prev, next int32 }

func newSearchChain(size int) searchChain {
	c := make(searchChain, size+1)
	c[size].prev, c[size].next = int32(size), int32(size)
	return c
}

func (c searchChain) end() int        { return len(c) - 1 }
func (c searchChain) after(i int) int { return int(c[i].next) }
func (c searchChain) first() int      { return c.after(c.end()) }
func (c searchChain) empty() bool     { return c.first() == c.end() }
func (c searchChain) remove(i int)    { c[c[i].prev].next, c[c[i].next].prev = c[i].next, c[i].prev }
func (c searchChain) restore(i int)   { c[c[i].prev].next, c[c[i].next].prev = int32(i), int32(i) }

func (c searchChain) push(i int) {
	c[i].prev, c[i].next = c[c.end()].prev, int32(c.end())
	c.restore(i)
}

// timedIndex is an index with the time to sort it by. Sorting these pairs is several times faster
// than sorting pointers to operations.
type timedIndex struct {
	time  int64
	index int
}

func sortByTime(list []timedIndex) {
	slices.SortFunc(list, func(a, b timedIndex) int {
		if a.time != b.time {
			return cmp.Compare(a.time, b.time)
		}
		return a.index - b.index
	})
}

// earliestFirst is a heap with the earliest time on top.
type earliestFirst []timedIndex

func (h earliestFirst) Len() int           { return len(h) }
func (h earliestFirst) Less(i, j int) bool { return h[i].time < h[j].time }
func (h earliestFirst) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *earliestFirst) Push(x any)        { *h = append(*h, x.(timedIndex)) }

func (h *earliestFirst) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
