package txn_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
)

// isolation is what a simulated store guarantees.
type isolation int

const (
	strict isolation = iota
	// staleSnapshots: transactions that only read may see an old state.
	staleSnapshots
	// snapshots: reads see the state when the transaction began; of two that wrote the same key,
	// one fails.
	snapshots
	// readCommitted: each operation sees the newest committed state.
	readCommitted
	// readUncommitted: each write is visible at once, and is undone if the transaction fails. A
	// transaction that writes a key that another running transaction has written fails.
	readUncommitted
	// none: each write is visible at once, and stays if the transaction fails.
	none
)

// shape says what transactions of a simulated store are like.
type shape struct {
	isolation isolation
	clients   int
	txns      int
	keys      int
	ops       int // at most, of a transaction
	lists     bool
	// someLists: the keys with odd numbers are lists.
	someLists bool
	scans     bool
	deletes   bool
	// blind: deletes do not report whether they found their key.
	blind bool
	// unversioned: no response reports a version; mixed: half of them do.
	unversioned, mixed bool
	// repeated: values are not unique.
	repeated bool
	// unknown and failed are shares of the outcomes.
	unknown, failed float64
	// initial is the value of each key at first.
	initial *string
}

type cell struct {
	found   bool
	value   string
	list    []string
	version uint64
	commit  int
}

// client has a transaction under way.
type client struct {
	id    history.OpID
	ops   []history.TxnOp // as requested, and later with results
	next  int
	begin int // the number of commits when it began
	wrote map[string]cell
	fails bool
}

type simulation struct {
	shape
	rng *rand.Rand
	r   *history.Recorder
	// cells has the committed versions of each key, the oldest first, and commits counts the
	// commits.
	cells   map[string][]cell
	commits int
	running []client
	values  int
	version uint64
}

// simulate runs clients against a store, with one step of a random client at a time.
func simulate(rng *rand.Rand, s shape) *history.History {
	sim := &simulation{shape: s, rng: rng, r: history.NewRecorder(), cells: map[string][]cell{}}
	for k := 0; s.initial != nil && k < s.keys; k++ {
		sim.cells[fmt.Sprint("k", k)] = []cell{{found: true, value: *s.initial}}
	}
	clients := make([]client, s.clients)
	sim.running = clients
	for begun, busy := 0, 0; begun < s.txns || busy > 0; {
		c := &clients[rng.IntN(len(clients))]
		switch {
		case c.ops == nil && begun < s.txns:
			begun++
			busy++
			sim.begin(c)
		case c.ops == nil:
		case c.next < len(c.ops) && s.isolation >= readCommitted:
			sim.step(c)
		default:
			sim.end(c)
			busy--
		}
	}
	return sim.r.History(history.Header{})
}

func (s *simulation) begin(c *client) {
	*c = client{begin: s.commits, wrote: map[string]cell{}}
	for range 1 + s.rng.IntN(s.ops) {
		key := s.rng.IntN(s.keys)
		op := history.TxnOp{Kind: history.Get, Key: fmt.Sprint("k", key)}
		switch n := s.rng.IntN(8); {
		case n < 4 && (s.lists || s.someLists && key%2 == 1):
			op.Kind = history.Append
		case n < 3:
			op.Kind = history.Put
		case n < 4 && s.deletes:
			op.Kind = history.Erase
		case n < 5 && s.scans:
			op.Kind, op.Key = history.Scan, "k"
		}
		if op.Kind.CarriesValue() {
			s.values++
			op.Value = fmt.Sprint(s.values)
			if s.repeated {
				op.Value = fmt.Sprint(s.rng.IntN(2))
			}
		}
		c.ops = append(c.ops, op)
	}
	c.fails = s.rng.Float64() < s.failed
	c.id = s.r.InvokeTxn(0, c.ops, 0)
}

// view returns the state of a key as some reader sees it.
type view func(key string) cell

// after returns the view of the state after a number of commits.
func (s *simulation) after(commits int) view {
	return func(key string) cell {
		for _, c := range slices.Backward(s.cells[key]) {
			if c.commit <= commits {
				return c
			}
		}
		return cell{}
	}
}

func (s *simulation) newest(key string) cell { return s.after(s.commits)(key) }

// dirty is the view that includes the writes of running transactions.
func (s *simulation) dirty(key string) cell {
	for i := range s.running {
		if c, ok := s.running[i].wrote[key]; ok {
			return c
		}
	}
	return s.newest(key)
}

// commit makes writes visible.
func (s *simulation) commit(wrote map[string]cell) {
	s.commits++
	for k, v := range wrote {
		v.version, v.commit = s.version, s.commits
		s.cells[k] = append(s.cells[k], v)
	}
}

// step executes the next operation by itself.
func (s *simulation) step(c *client) {
	s.rebase(c)
	op := &c.ops[c.next]
	c.next++
	if s.isolation != readUncommitted {
		s.execute(op, s.newest, c.wrote)
	} else if op.Kind != history.Get && slices.ContainsFunc(s.running, func(other client) bool {
		_, locked := other.wrote[op.Key]
		return locked && other.id != c.id
	}) {
		c.fails = true
	} else {
		s.execute(op, s.dirty, c.wrote)
	}
	if s.isolation == none && len(c.wrote) > 0 {
		s.version++
		s.commit(c.wrote)
		op.Version = s.version
		clear(c.wrote)
	}
}

// rebase moves the elements that a transaction has appended to the ends of the newest lists.
func (s *simulation) rebase(c *client) {
	for key, own := range c.wrote {
		if s.isolation != readCommitted || own.list == nil {
			continue
		}
		list := slices.Clone(s.newest(key).list)
		for _, op := range c.ops[:c.next] {
			if op.Kind == history.Append && op.Key == key {
				list = append(list, op.Value)
			}
		}
		c.wrote[key] = cell{found: true, list: list}
	}
}

// end executes what is left, and commits.
func (s *simulation) end(c *client) {
	view := view(s.newest)
	writes := slices.ContainsFunc(c.ops, func(op history.TxnOp) bool { return op.Kind != history.Get && op.Kind != history.Scan })
	switch {
	case s.isolation == snapshots:
		view = s.after(c.begin)
	case s.isolation == staleSnapshots && !writes:
		view = s.after(max(0, s.commits-s.rng.IntN(2*s.clients)))
	}
	s.version++
	for ; c.next < len(c.ops); c.next++ {
		s.execute(&c.ops[c.next], view, c.wrote)
	}
	if s.isolation == snapshots {
		for k := range c.wrote {
			c.fails = c.fails || s.newest(k).commit > c.begin
		}
	}
	s.rebase(c)
	unknown := s.rng.Float64() < s.unknown
	if !c.fails && !(unknown && s.rng.IntN(2) == 0) {
		s.commit(c.wrote)
	}
	outcome := history.OK
	if unknown {
		outcome = history.Unknown
	} else if c.fails {
		outcome = history.Failed
	}
	s.reportVersions(c.ops)
	s.r.CompleteTxn(c.id, outcome, c.ops, "", 0)
	c.ops, c.wrote = nil, nil
}

// reportVersions puts the versions of writes into the results, and removes those that are not
// reported.
func (s *simulation) reportVersions(ops []history.TxnOp) {
	unversioned := s.unversioned || s.mixed && s.rng.IntN(2) == 0 // of what it wrote
	for i := range ops {
		op := &ops[i]
		if s.isolation != none && (op.Kind.CarriesValue() || op.Kind == history.Erase && op.Found) {
			op.Version = s.version
		}
		if op.Kind == history.Erase && s.blind {
			op.Found, op.FoundUnknown, op.Version = false, true, 0
		}
		read := op.Kind == history.Get || op.Kind == history.Scan
		if unversioned || read && s.mixed && s.rng.IntN(2) == 0 {
			op.Version = 0
			for j := range op.Pairs {
				op.Pairs[j].Version = 0
			}
		}
	}
}

// execute computes an operation's result from a state and from its transaction's earlier writes.
func (s *simulation) execute(op *history.TxnOp, state view, wrote map[string]cell) {
	if op.Kind == history.Scan {
		for i := range s.keys {
			k := fmt.Sprint("k", i)
			v, own := wrote[k]
			if !own {
				v = state(k)
			}
			if v.found && strings.HasPrefix(k, op.Key) {
				op.Pairs = append(op.Pairs, history.Pair{Key: k, Value: v.value, List: v.list, Version: v.version})
			}
		}
		return
	}
	old, own := wrote[op.Key]
	if !own {
		old = state(op.Key)
	}
	version := s.version
	if s.isolation == readCommitted || s.isolation == readUncommitted {
		version = 0 // it gets one when the transaction ends
	}
	now := cell{found: true, value: op.Value, version: version}
	switch op.Kind {
	case history.Get:
		op.Found = old.found
		if old.found {
			op.Value, op.List, op.Version = old.value, old.list, old.version
		}
		return
	case history.Append:
		now.value, now.list = "", append(slices.Clone(old.list), op.Value)
	case history.Erase:
		op.Found = old.found
		if !old.found {
			return
		}
		now = cell{version: version}
	}
	wrote[op.Key] = now
}
