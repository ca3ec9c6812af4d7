package objects_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/objects"
)

var storeRunScale = flag.Int("store-runs", 1, "multiplies the number of random histories of lists, strings, banks and comments")

// storeRun lets concurrent clients use a simulated store.
type storeRun struct {
	clients, operations int
	// unknown is the share of operations without an answer. Some of them take effect.
	unknown float64
	// request returns the n-th operation, without its times and its answer.
	request func(n int) objects.Operation
	// step advances an operation by its n-th step, and reports whether that was the last one.
	step func(o *objects.Operation, n int) (done bool)
}

func (s storeRun) history(r *rand.Rand) []objects.Operation {
	type client struct {
		op    *objects.Operation
		steps int
		done  bool
	}
	ops := make([]objects.Operation, 0, s.operations)
	clients := make([]client, s.clients)
	for now, running := int64(1), 0; len(ops) < s.operations || running > 0; now++ {
		i := r.IntN(len(clients))
		switch c := &clients[i]; {
		case c.op == nil && len(ops) < s.operations:
			o := s.request(len(ops))
			o.Client, o.Call, o.Return = i, now, objects.Never
			ops = append(ops, o)
			*c, running = client{op: &ops[len(ops)-1]}, running+1
		case c.op == nil:
		case c.steps == 0 && r.Float64() < s.unknown/2:
			c.op, running = nil, running-1
		case !c.done:
			c.done = s.step(c.op, c.steps)
			c.steps++
		default:
			if r.Float64() >= s.unknown/2 {
				c.op.Return = now
			}
			c.op, running = nil, running-1
		}
	}
	return ops
}

// storeLinearizable tries all orders of a few operations. apply is the sequential model.
func storeLinearizable(ops []objects.Operation, apply func(state string, o *objects.Operation) (next string, fits bool)) bool {
	type configuration struct {
		done  uint64
		state string
	}
	failed := map[configuration]bool{}
	var from func(c configuration) bool
	from = func(c configuration) bool {
		due := objects.Never
		for i := range ops {
			if c.done&(1<<i) == 0 {
				due = min(due, ops[i].Return)
			}
		}
		if due == objects.Never || failed[c] {
			return due == objects.Never
		}
		for i := range ops {
			if c.done&(1<<i) == 0 && ops[i].Call <= due {
				if next, fits := apply(c.state, &ops[i]); fits && from(configuration{c.done | 1<<i, next}) {
					return true
				}
			}
		}
		failed[c] = true
		return false
	}
	return from(configuration{})
}

// storeFinding checks one object, and returns its finding or nil. The object must be decided.
func storeFinding(t testing.TB, m objects.Model, ops []objects.Operation, o objects.Options) *objects.Finding {
	t.Helper()
	r, err := objects.Check(m, ops, o)
	require.NoError(t, err)
	require.Empty(t, r.Undecided)
	if len(r.Findings) == 0 {
		return nil
	}
	require.NotContains(t, r.Findings[0].Why, "%!")
	return &r.Findings[0]
}

// storeSequence runs operations one after the other, unless they have times already. Each gets its
// number as its :index.
func storeSequence(ops ...objects.Operation) []objects.Operation {
	for i := range ops {
		o := &ops[i]
		if o.Call == 0 {
			o.Call = int64(10*i + 10)
		}
		if o.Return == 0 {
			o.Return = o.Call + 5
		}
		o.Position = history.Position{Line: i + 1, Index: int64(i), Indexed: true}
	}
	return ops
}

// storeDuring sets the times of an operation.
func storeDuring(call, back int64, o objects.Operation) objects.Operation {
	o.Call, o.Return = call, back
	return o
}

// storeCase is a small history with the expected sentence, which is "" for a pass, and with the
// indexes of the finding's operations.
type storeCase struct {
	ops     []objects.Operation
	options objects.Options
	why     string
	core    []int64
}

func storeCases(t *testing.T, m objects.Model, cases map[string]storeCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			f := storeFinding(t, m, storeSequence(c.ops...), c.options)
			if c.why == "" {
				require.Nil(t, f)
				return
			}
			require.NotNil(t, f)
			require.Equal(t, c.why, f.Why)
			var core []int64
			for _, o := range f.Operations {
				core = append(core, o.Position.Index)
			}
			require.ElementsMatch(t, c.core, core)
		})
	}
}

// storeForget returns the history without the answers to all operations but those of a finding.
func storeForget(ops []objects.Operation, f *objects.Finding) []objects.Operation {
	ops = slices.Clone(ops)
	for i := range ops {
		if !slices.ContainsFunc(f.Operations, func(o objects.Operation) bool { return o.Call == ops[i].Call }) {
			ops[i].Return = objects.Never
		}
	}
	return ops
}

// storeBenchmark measures the check of a correct history in CPU seconds.
func storeBenchmark(b *testing.B, m objects.Model, ops []objects.Operation) {
	checkertest.BenchmarkCPU(b, func() { require.Nil(b, storeFinding(b, m, ops, objects.Options{})) })
}
