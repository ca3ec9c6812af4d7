package sweep

import "slices"

// model makes the moves of one type of object. Its methods work on the current state of the search.
type model interface {
	// initial returns the value of the first state.
	initial() int64
	// admit deals with an operation that may now take effect: it linearizes or opens the operation.
	admit(s *search, i int32)
	// propose offers moves to the search. Tier 0 has the likely moves, and may offer other tiers,
	// which are only generated if the search gets to them. All tiers together must contain a move
	// towards a linearization, if there is one.
	propose(s *search, tier int32)
	// take makes a move. It returns false if the resulting state is a dead end.
	take(s *search, move int32) bool
	// doubt estimates how hard it will be to continue from the current state.
	doubt(s *search) int32
	// reconsider prepares the next attempt at a stage. The current state got furthest in the last
	// one.
	reconsider(s *search)
	// regrets reports whether the next attempt should start before the current version of the
	// trail.
	regrets() bool
	// change applies a change from the trail.
	change(key, delta int32)
}

// reward is the number of points that a state earns for each operation that it has dealt with. The
// costs of moves are relative to it. They were tuned on simulated histories, and only affect speed.
const reward = 40

// move is a way to leave a state. A negative id stands for the moves of the tier -id.
type move struct{ id, cost int32 }

// span is a range of one of the search's arrays.
type span struct{ from, to int32 }

// node is a state that the search has visited.
type node struct {
	value         int64
	hash          uint64
	next, version int32
	parent        int32
	// cost is the sum of the costs of the moves since the beginning of the stage.
	cost int32
	// doubt is the model's estimate of the costs that lie ahead. Unlike cost, it is not inherited.
	doubt int32
	// open is a range of search.entries. placed is the range of search.placed that holds the
	// operations that were linearized on the way from the parent.
	open, placed span
}

func (n *node) done() int32 { return n.next - (n.open.to - n.open.from) }

// search is a best-first search for an order of the operations.
type search struct {
	*problem
	*limits
	model model
	// state is the state that the model is working on.
	state
	trail trail
	// work counts the elementary operations that have not been charged yet, and steps what has.
	work  int
	steps int64
	// attempt is the number of times that the current stage has failed.
	attempt int32

	// These fields belong to the current stage.
	nodes   []node
	entries []entry
	placed  []int32
	moves   []move
	// subsets holds the operations of the moves that consist of several.
	subsets []int32
	queue   queue
	// table is a hash table of the nodes. A slot holds the index of a node plus one.
	table []int32
	// best is the node that has made the most progress.
	best int32

	// order and changes lead to the beginning of the current stage.
	order   []int32
	changes []change
}

// workPerStep is the number of elementary operations that make up a step of the budget.
const workPerStep = 128

// outcome is the reason why a stage ended.
type outcome int

const (
	reached    outcome = iota // a state has reached the goal
	exhausted                 // no state can reach the goal
	unfinished                // the stage has reached its step limit, or exhausted the budget
	full                      // the stage has used up its memory
)

func newSearch(p *problem, l *limits) *search {
	s := &search{problem: p, limits: l, model: p.kind.newModel(p)}
	s.trail.model = s.model
	return s
}

// begin returns the checkpoint at the beginning of the history.
func (s *search) begin() checkpoint {
	s.value = s.model.initial()
	s.advance()
	s.order = append(s.order, s.placed...)
	return s.checkpoint()
}

func (s *search) checkpoint() checkpoint {
	s.trail.restart()
	return checkpoint{state{open: slices.Clone(s.open), value: s.value, next: s.next}, len(s.order), len(s.changes)}
}

// run searches from a state until it has dealt with goal operations, or with all of them. It gives
// up after patience steps without progress.
func (s *search) run(from *state, goal int32, patience int64) outcome {
	goal = min(goal, int32(len(s.ops)))
	s.trail.seek(0)
	s.trail.restart()
	s.nodes, s.entries, s.placed, s.moves, s.queue = s.nodes[:0], s.entries[:0], s.placed[:0], s.moves[:0], s.queue[:0]
	s.table, s.subsets = append(s.table[:0], make([]int32, 64)...), s.subsets[:0]
	s.open, s.value, s.next, s.version, s.best = append(s.open[:0], from.open...), from.value, from.next, 0, 0
	s.visit(-1, 0, 0)
	for best, deadline := s.best, s.steps+patience; s.nodes[s.best].done() < goal; {
		if best != s.best {
			best, deadline = s.best, s.steps+patience
		}
		if len(s.queue) == 0 {
			return exhausted
		}
		s.work += workPerStep + 2*len(s.open)
		if !s.charge() || s.steps > deadline {
			return unfinished
		}
		if s.bytes() > s.memory {
			return full
		}
		s.step()
	}
	return reached
}

// charge pays for the work so far, and reports whether the search may continue.
func (s *search) charge() bool {
	s.work, s.trail.walked = s.work+s.trail.walked, 0
	steps := int64(s.work / workPerStep)
	s.steps, s.work = s.steps+steps, s.work%workPerStep
	return s.budget.Spend(steps)
}

// bytes estimates the memory of the stage, including the spare capacity of its arrays.
func (s *search) bytes() int64 {
	words := 14*len(s.nodes) + len(s.entries) + len(s.placed) + 2*len(s.moves) + len(s.subsets) + 4*len(s.queue) + len(s.table) + 6*len(s.trail.versions)
	return 6 * int64(words)
}

// step takes the most promising move.
func (s *search) step() {
	top := s.queue.pop()
	m := s.moves[top.moves.from]
	s.enqueue(top.node, span{top.moves.from + 1, top.moves.to})
	s.load(top.node)
	if m.id < 0 {
		s.expand(top.node, -m.id)
		return
	}
	placed := len(s.placed)
	if s.model.take(s, m.id) {
		s.advance()
		if s.visit(top.node, s.nodes[top.node].cost+m.cost, placed) {
			return
		}
	}
	s.placed = s.placed[:placed]
}

// load makes a node the current state.
func (s *search) load(i int32) {
	n := &s.nodes[i]
	s.open = append(s.open[:0], s.entries[n.open.from:n.open.to]...)
	s.value, s.next, s.version = n.value, n.next, n.version
	s.trail.seek(n.version)
}

// advance admits the operations that were called before the first open operation returns.
func (s *search) advance() {
	for ; int(s.next) < len(s.ops) && s.ops[s.next].Call <= s.horizon(); s.next++ {
		if s.ops[s.next].Return != Never {
			s.model.admit(s, s.next)
		}
	}
}

// horizon returns the time by which the next operation must take effect.
func (s *search) horizon() int64 {
	if len(s.open) == 0 {
		return Never
	}
	return s.ops[s.open[0].op()].Return
}

// insert opens an operation.
func (s *search) insert(i int32, marked bool) {
	e := entry(i << 1)
	if marked {
		e |= 1
	}
	at := len(s.open)
	s.open = append(s.open, e)
	for ; at > 0 && s.ops[s.open[at-1].op()].Return > s.ops[i].Return; at-- {
		s.open[at] = s.open[at-1]
	}
	s.open[at] = e
}

// place appends an operation to the order.
func (s *search) place(i int32) { s.placed = append(s.placed, i) }

// record changes one of the model's counts in the current state.
func (s *search) record(key, delta int32) { s.version = s.trail.record(key, delta) }

// offer adds a move from the current state.
func (s *search) offer(id, cost int32) { s.moves = append(s.moves, move{id, cost}) }

// visit turns the current state into a node. It returns false if the state already has a node.
func (s *search) visit(parent, cost int32, placed int) bool {
	hash := s.hash() + s.trail.versions[s.version].hash
	mask := uint64(len(s.table) - 1)
	slot := hash & mask
	for ; s.table[slot] != 0; slot = (slot + 1) & mask {
		n := &s.nodes[s.table[slot]-1]
		if n.hash == hash && n.next == s.next && n.value == s.value &&
			slices.Equal(s.entries[n.open.from:n.open.to], s.open) && s.trail.equal(n.version, s.version) {
			return false
		}
	}
	i := int32(len(s.nodes))
	s.nodes = append(s.nodes, node{
		value: s.value, hash: hash, next: s.next, version: s.version, parent: parent, cost: cost, doubt: s.model.doubt(s),
		open:   span{int32(len(s.entries)), int32(len(s.entries) + len(s.open))},
		placed: span{int32(placed), int32(len(s.placed))},
	})
	s.entries = append(s.entries, s.open...)
	s.table[slot] = i + 1
	if 2*len(s.nodes) > len(s.table) {
		s.growTable()
	}
	if s.done() > s.nodes[s.best].done() {
		s.best = i
	}
	if len(s.open) > 0 {
		s.expand(i, 0)
	}
	return true
}

func (s *search) growTable() {
	s.table = append(s.table[:0], make([]int32, 4*len(s.table))...)
	mask := uint64(len(s.table) - 1)
	for i := range s.nodes {
		slot := s.nodes[i].hash & mask
		for s.table[slot] != 0 {
			slot = (slot + 1) & mask
		}
		s.table[slot] = int32(i + 1)
	}
}

// expand queues a tier of the moves from the current state, whose node is i.
func (s *search) expand(i, tier int32) {
	from := len(s.moves)
	s.model.propose(s, tier)
	if s.attempt > 0 {
		// Noise in the costs keeps an attempt from repeating the mistakes of the previous ones.
		noise := 3 * min(s.attempt, 12)
		for k := from; k < len(s.moves); k++ {
			s.moves[k].cost += int32(mix(s.nodes[i].hash+uint64(s.attempt)<<32+uint64(k-from))%uint64(noise+1)) - noise/2
		}
	}
	slices.SortStableFunc(s.moves[from:], func(a, b move) int { return int(a.cost - b.cost) })
	s.work += len(s.moves) - from
	s.enqueue(i, span{int32(from), int32(len(s.moves))})
}

func (s *search) enqueue(i int32, moves span) {
	if moves.from < moves.to {
		n := &s.nodes[i]
		s.queue.push(choice{reward*(n.done()-s.nodes[0].done()) - n.cost - n.doubt - s.moves[moves.from].cost, i, moves})
	}
}
