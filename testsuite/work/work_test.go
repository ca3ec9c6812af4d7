package work_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/work"
)

const (
	// With four times baseSize, a command has as many writes as the limit allows.
	baseSize = 256
	// Four times the size takes 4 times the work if that is linear, 5 times with a logarithm, and up
	// to 16 times if it is quadratic.
	maxGrowth = 6.0
)

func TestWorkGrowsLinearly(t *testing.T) {
	testsize.Require(t, testsize.Full)
	requireLinear(t, 60, map[string]func(*run){
		"keyspace": onMachine(keyspaceEntries), "native": onMachine(nativeEntries), "client": onMachine(clientTransaction),
		"paged list": onMachine(keyspaceList),
	})
}

// requireLinear runs each scenario with several seeds, and each seed at two sizes.
func requireLinear(t *testing.T, seeds uint64, scenarios map[string]func(*run)) {
	if testsize.AtLeast(testsize.Long) {
		seeds *= 34
	}
	if os.Getenv(instrumentedVariable) == "" {
		runInstrumented(t)
		return
	}
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			worst := 0.0
			for seed := range seeds {
				small := measure(t, scenario, seed, baseSize)
				large := measure(t, scenario, seed, 4*baseSize)
				growth := float64(large.steps) / float64(small.steps)
				require.Less(t, growth, maxGrowth, "seed %d, %q: from %d to %d steps", seed, large.drawn, small.steps, large.steps)
				worst = max(worst, growth)
			}
			t.Logf("the work grew by a factor of at most %.1f", worst)
		})
	}
}

// run is one scenario at one size. What it draws must not depend on the size, and what it touches
// must be proportional to the size.
type run struct {
	*rand.Rand
	t       *testing.T
	n       int
	machine *machine.Machine
	// batch has the entries that are not applied yet.
	batch []raft.Entry
	drawn []string
	steps int64
}

func measure(t *testing.T, scenario func(*run), seed uint64, n int) *run {
	r := &run{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, n: n}
	scenario(r)
	require.Positive(t, r.steps)
	return r
}

// onMachine gives a scenario a state machine, and applies the entries that it has added.
func onMachine(scenario func(*run)) func(*run) {
	return func(r *run) {
		engine, err := memory.Open(storage.Files(vfs.NewMem()), "engine", memory.Options{})
		require.NoError(r.t, err)
		r.machine, err = machine.Open(1, 1<<32|1, countingEngine{engine}, machine.DefaultLimits())
		require.NoError(r.t, err)
		r.add(machine.Command{Kind: machine.CmdRaiseLevel, Seq: feature.MaxLevel, Session: 1})
		scenario(r)
		r.apply()
		r.steps = work.Steps.Load()
	}
}

// countingEngine counts the copying of values as work.
type countingEngine struct{ env.Engine }

func (e countingEngine) Get(key []byte) ([]byte, bool, error) {
	value, found, err := e.Engine.Get(key)
	work.Steps.Add(int64(len(value) / 64))
	return value, found, err
}

// add adds an entry to the batch, and returns its index.
func (r *run) add(c machine.Command) uint64 {
	applied, _ := r.machine.Applied()
	index := applied + uint64(len(r.batch)) + 1
	r.batch = append(r.batch, raft.Entry{Index: index, Term: 1, Data: machine.AppendCommand(nil, &c)})
	return index
}

// apply applies the batch. Its entries must succeed, since a rejection would take no work.
func (r *run) apply() []machine.Result {
	results, err := r.machine.Apply(r.batch, nil)
	require.NoError(r.t, err)
	for i := range results {
		require.True(r.t, results[i].Status == machine.StatusOK, "%q: %v", r.drawn, results[i].Status)
	}
	r.batch = nil
	return results
}

// startCounting ends the preparation of a scenario.
func (r *run) startCounting() {
	r.apply()
	work.Steps.Store(0)
}

// draw picks one of the choices, and notes it for the report.
func (r *run) draw(choices ...string) string {
	choice := choices[r.IntN(len(choices))]
	r.drawn = append(r.drawn, choice)
	return choice
}

func key(prefix string, i int) []byte { return fmt.Appendf(nil, "%s%06d", prefix, i) }
