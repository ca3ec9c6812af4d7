package objects_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
)

var referenceScale = flag.Int("reference-scale", 1, "multiplies the cases that queues, locks and the search are compared on")

// referenceLegal decides a small history of a queue or a lock by trying all orders. It shares no
// code with the package. Values and owners are single bytes. A drain dequeues one value at a time.
func referenceLegal(ops []objects.Operation) bool {
	type configuration struct {
		done  uint32
		state string
		// drained has a bit for each value that each drain has taken.
		drained [16]uint16
	}
	failed := map[configuration]bool{}
	var legal func(c configuration) bool
	legal = func(c configuration) bool {
		horizon := objects.Never
		for i := range ops {
			if c.done&(1<<i) == 0 {
				horizon = min(horizon, ops[i].Return)
			}
		}
		if horizon == objects.Never || failed[c] {
			return horizon == objects.Never
		}
		failed[c] = true
		for i := range ops {
			o, next := &ops[i], c
			if c.done&(1<<i) != 0 || o.Call > horizon {
				continue
			}
			unknown, empty := o.Return == objects.Never, c.state == ""
			next.done |= 1 << i
			switch {
			case o.Action == objects.Enqueue, o.Action == objects.Acquire && empty && (unknown || o.Yes):
				next.state += o.Value
			case o.Action == objects.Acquire && !empty && !o.Yes, o.Action == objects.Dequeue && empty && !o.Yes:
			case o.Action == objects.Release && c.state == o.Value:
				next.state = ""
			case o.Action == objects.Dequeue && !empty && (unknown || o.Yes && o.Value == c.state[:1]):
				next.state = c.state[1:]
			case o.Action == objects.Drain && !empty && unknown:
				next.done, next.state = c.done, c.state[1:]
			case o.Action == objects.Drain && !empty:
				k := untaken(o.Values, c.drained[i], c.state[:1])
				if k < 0 {
					continue
				}
				next.done, next.state, next.drained[i] = c.done, c.state[1:], c.drained[i]|1<<k
			case o.Action == objects.Drain && !unknown && c.drained[i] == 1<<len(o.Values)-1:
			default:
				continue
			}
			if legal(next) {
				return true
			}
		}
		return false
	}
	return legal(configuration{})
}

// untaken returns the index of a copy of value whose bit in taken is not set, or -1.
func untaken(values []string, taken uint16, value string) int {
	for k, v := range values {
		if v == value && taken&(1<<k) == 0 {
			return k
		}
	}
	return -1
}

// workload describes clients of an object whose operations are atomic.
type workload struct {
	clients, operations int
	// unknown is the share of operations whose outcome is unknown. Half of them take effect.
	unknown float64
	// call chooses a client's next operation, and execute fills in its answer. If execute returns
	// false, the operation has been refused, and does not appear in the history unless its outcome
	// is unknown.
	call    func(client, index int) objects.Operation
	execute func(o *objects.Operation, unknown bool) bool
	// blocked, if not nil, reports whether an operation has to wait.
	blocked func(o *objects.Operation) bool
}

// run interleaves the calls, effects and returns of the clients at random.
func (w workload) run(r *rand.Rand) []objects.Operation {
	type client struct {
		op, phase        int
		unknown, refused bool
	}
	clients, ops := make([]client, w.clients), make([]objects.Operation, 0, w.operations)
	for now, open := int64(1), 0; len(ops) < w.operations || open > 0; now++ {
		i := r.IntN(w.clients)
		switch c := &clients[i]; {
		case c.phase == 0 && len(ops) < w.operations:
			o := w.call(i, len(ops))
			o.Client, o.Call, o.Return = i, now, objects.Never
			*c = client{op: len(ops), phase: 1, unknown: r.Float64() < w.unknown}
			ops, open = append(ops, o), open+1
		case c.phase == 1 && w.blocked != nil && len(ops) < w.operations && w.blocked(&ops[c.op]):
		case c.phase == 1:
			c.phase = 2
			if !c.unknown || r.IntN(2) == 0 {
				c.refused = !w.execute(&ops[c.op], c.unknown)
			}
		case c.phase == 2:
			o := &ops[c.op]
			c.phase, open = 0, open-1
			switch {
			case c.unknown:
				o.Yes, o.Values = false, nil
				if o.Action == objects.Dequeue {
					o.Value = ""
				}
			case c.refused:
				o.Action = ""
			default:
				o.Return = now
			}
		}
	}
	return slices.DeleteFunc(ops, func(o objects.Operation) bool { return o.Action == "" })
}

// disturbTimes sometimes moves an operation, forgets its answer, drops it, or makes times collide.
func disturbTimes(r *rand.Rand, ops []objects.Operation) []objects.Operation {
	for len(ops) > 1 && r.IntN(2) == 0 {
		i := r.IntN(len(ops))
		switch o := &ops[i]; r.IntN(6) {
		case 0:
			ops = slices.Delete(ops, i, i+1)
		case 1:
			o.Return = objects.Never
		case 2:
			for k := range ops {
				ops[k].Call /= 3
				if ops[k].Return != objects.Never {
					ops[k].Return = max(ops[k].Return/3, ops[k].Call+1)
				}
			}
		default:
			o.Call = ops[r.IntN(len(ops))].Call + r.Int64N(5) - 2
			if o.Return != objects.Never {
				o.Return = o.Call + 1 + r.Int64N(1<<r.IntN(6))
			}
		}
	}
	return ops
}

// describeHistory lists operations with their intervals, for the message of a failed test.
type describeHistory []objects.Operation

func (h describeHistory) String() string {
	var b strings.Builder
	for i := range h {
		fmt.Fprintf(&b, "\n[%d, %d] %s %q", h[i].Call, h[i].Return, &h[i], h[i].Value)
	}
	return b.String()
}

// withoutSearch are options under which only the fast algorithms decide.
var withoutSearch = objects.Options{MaxMemory: 1}

// referenceTally counts the outcomes of a comparison.
type referenceTally struct{ legal, illegal, searched int }

// compare requires the fast algorithm, if it decides, and the search to agree with the reference.
func (n *referenceTally) compare(t *testing.T, m objects.Model, ops []objects.Operation) {
	legal := referenceLegal(ops)
	if legal {
		n.legal++
	} else {
		n.illegal++
	}
	r, err := objects.Check(m, ops, withoutSearch)
	require.NoError(t, err)
	// Minimizing a finding is slow, so only some cases that the fast algorithm decides are searched.
	if len(r.Undecided) > 0 || (n.legal+n.illegal)%8 == 0 {
		n.searched += len(r.Undecided)
		s := objects.CheckBySearch(t.Context(), m, ops, objects.Options{})
		require.True(t, len(s.Undecided) == 0 && legal == (len(s.Findings) == 0), "search: legal=%v %+v%v", legal, s, describeHistory(ops))
	}
	if len(r.Undecided) == 0 {
		require.Equal(t, legal, len(r.Findings) == 0, "%+v%v", r.Findings, describeHistory(ops))
	}
}
