package linear_test

import (
	"compress/gzip"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/zone"
	"github.com/holdfastdb/holdfast/internal/race"
)

// guess is a state of the register for plain: a version that is not known is at least floor.
type guess struct {
	value         string
	exists, exact bool
	floor         uint64
	// responses is the number of operations with a response that are still to come.
	responses int
}

// is reports whether the version can be this one, and what is then known.
func (g guess) is(version uint64) (guess, bool) {
	if version < g.floor || g.exact && version != g.floor {
		return g, false
	}
	g.floor, g.exact = version, true
	return g, true
}

// after returns the state that an operation leads to, if its response agrees. An operation of
// unknown outcome that took no effect comes after all responses.
func (g guess) after(op *history.Operation) (guess, bool) {
	if g.responses == 0 {
		return g, true
	}
	open, r := op.Outcome == history.Unknown, op.Result
	if !open {
		g.responses--
	}
	before, holds := g, true
	switch op.Kind {
	case history.Get:
		return g.shows(&r)
	case history.Erase:
		if !g.exists || !open && !r.FoundUnknown && !r.Found {
			return g, open || r.FoundUnknown || r.Found == g.exists
		}
	case history.PutIfAbsent:
		holds = !g.exists
	case history.CASValue:
		holds = g.exists && g.value == op.ExpectValue
	case history.CASVersion:
		before, holds = g.is(op.ExpectVersion)
		if !g.exists {
			holds = false
		}
	}
	if op.Kind.Conditional() && !open && !r.Swapped {
		after, agrees := g.shows(&r)
		return after, agrees && !(holds && (op.Kind != history.CASVersion || r.Version == op.ExpectVersion))
	}
	if !holds {
		return g, open
	}
	next := guess{value: op.Value, exists: op.Kind != history.Erase, floor: before.floor + 1, responses: g.responses}
	if open || r.Version == 0 {
		return next, true
	}
	return next.is(r.Version)
}

func (g guess) shows(r *history.Result) (guess, bool) {
	if r.Found != g.exists || r.Found && r.Value != g.value {
		return g, false
	}
	if r.Version == 0 {
		return g, true
	}
	return g.is(r.Version)
}

// plain asks porcupine alone: nothing is inferred, and only reads without a response are left out.
func plain(ops []history.Operation) bool {
	var list []porcupine.Operation
	responses := 0
	for i := range ops {
		op := &ops[i]
		if op.Outcome == history.OK {
			responses++
		}
		if op.Outcome != history.Failed && (op.Outcome != history.Unknown || op.Kind != history.Get) {
			list = append(list, porcupine.Operation{ClientId: i, Input: op, Call: op.Call, Return: op.Return})
		}
	}
	return porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return guess{responses: responses} },
		Step: func(state, input, _ any) (bool, any) {
			after, ok := state.(guess).after(input.(*history.Operation))
			return ok, after
		},
	}, list)
}

// Goal: the reductions of the lazy search lose no order and invent none. Method: compare with
// porcupine, without any reduction, on histories of up to 11 operations. Many outcomes are
// unknown, values are unique or repeated, and most histories have changed responses.
func TestLazySearchAgreesWithPlainPorcupine(t *testing.T) {
	race.SkipSequential(t)
	var legal, illegal, unknown, operations int
	for seed := range uint64(10_000) {
		rng := rand.New(rand.NewPCG(seed, 9))
		n, clients, lossy := 4+rng.IntN(8), 2+rng.IntN(6), 0.1+0.1*float64(rng.IntN(5))
		h := simulate(seed, n, clients, float64(rng.IntN(3))/2, lossy)
		if seed%5 == 0 {
			h = register(rng, n, clients, 2+rng.IntN(3), lossy)
		}
		if seed%4 != 0 {
			scramble(rng, h)
		}
		if h.Validate() != nil {
			continue
		}
		want := plain(h.Operations)
		got, decided := linear.Lazily(h.Operations)
		require.True(t, decided)
		require.Equal(t, want, got, "seed %d\n%s", seed, checkertest.Listing(h))
		if want {
			legal++
		} else {
			illegal++
		}
		for i := range h.Operations {
			operations++
			if h.Operations[i].Outcome == history.Unknown {
				unknown++
			}
		}
	}
	require.Greater(t, legal, 1000)
	require.Greater(t, illegal, 1000)
	require.Greater(t, unknown, operations/10)
}

// Goal: the same for long histories. Method: hundreds of operations, valid and with changed
// responses, against checker/zone, which shares no code with the search.
func TestLazySearchAgreesWithZones(t *testing.T) {
	race.SkipSequential(t)
	var legal, illegal int
	for seed := range uint64(600) {
		rng := rand.New(rand.NewPCG(seed, 10))
		h := simulate(seed, 100+rng.IntN(200), 2+rng.IntN(30), float64(rng.IntN(2)), 0.1+0.1*float64(rng.IntN(4)))
		if seed%3 != 0 {
			scramble(rng, h)
		}
		if h.Validate() != nil {
			continue
		}
		want := zone.Decide(linear.Pointers(h.Operations), history.Never, budget.New(t.Context(), math.MaxInt64, 0, nil)).Answer
		got, decided := linear.Lazily(h.Operations)
		require.True(t, decided, "seed %d", seed)
		if want == zone.Undecided {
			continue
		}
		require.Equal(t, want == zone.Accept, got, "seed %d\n%s", seed, checkertest.Listing(h))
		if got {
			legal++
		} else {
			illegal++
		}
	}
	require.Greater(t, legal, 50)
	require.Greater(t, illegal, 50)
}

// Goal: the history of a simulated run that neither the zones nor porcupine decide is decided in a
// few steps, and so is a wrong variant of it. Method: the history is linearizable as it is,
// without its log positions, and if the key is then found absent after a write once for each
// delete of unknown outcome. With one such read more, the last of these reads is the finding.
func TestRecordedHistoryIsDecided(t *testing.T) {
	quick := linear.Options{MaxSteps: 200_000}
	accepted := func(h *history.History) {
		require.NoError(t, h.Validate())
		res := linear.Check(h, quick)
		require.Empty(t, res.Undecided)
		require.Empty(t, res.Findings)
		legal, decided := linear.Lazily(h.Operations)
		require.True(t, legal && decided)
	}
	h := recorded(t)
	accepted(h)
	deletions := 0
	for i := range h.Operations {
		op := &h.Operations[i]
		op.Result.Partition, op.Result.Index = 0, 0
		if op.Kind == history.Erase && op.Outcome == history.Unknown {
			deletions++
		}
	}
	accepted(h)
	last := history.OpID(1000)
	for range deletions + 1 {
		at := next(h)
		write, read := put(at, at+1, fmt.Sprint("end", at), uint64(1000+at)), absent(at+2, at+3)
		write.Key, read.Key = "k1", "k1"
		write.ID, read.ID = last+1, last+2
		last += 2
		h.Operations = append(h.Operations, write, read)
		if last < 1000+2*history.OpID(deletions+1) {
			accepted(h)
		}
	}
	res := linear.Check(h, quick)
	require.Empty(t, res.Undecided)
	require.Len(t, res.Findings, 1)
	require.Equal(t, last, res.Findings[0].Operation)
	require.Contains(t, res.Findings[0].Message, "no linear order")
	_, err := res.WriteVisualization(t.TempDir())
	require.NoError(t, err)
}

// Goal: with 10 to 40 percent of unknown outcomes a key is decided in few steps. Method: 400
// operations of up to 100 clients, with all versions reported, valid and with changed responses.
func TestManyUnknownOutcomesTakeFewSteps(t *testing.T) {
	rejected := 0
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 11))
		h := simulate(seed, 400, []int{8, 30, 100}[seed%3], 0, 0.1+0.1*float64(rng.IntN(4)))
		for _, broken := range []bool{false, true} {
			if broken {
				scramble(rng, h)
			}
			res := linear.Check(h, linear.Options{MaxSteps: 2_000_000})
			require.Empty(t, res.Undecided, "seed %d", seed)
			require.True(t, broken || len(res.Findings) == 0, "seed %d", seed)
			rejected += len(res.Findings)
			_, decided := linear.Lazily(h.Operations)
			require.True(t, decided, "seed %d", seed)
		}
	}
	require.Greater(t, rejected, 10)
}

// recorded is the history of a key from a simulated run: 59 of 280 outcomes are unknown, and a
// hundred operations overlap.
func recorded(t *testing.T) *history.History {
	f, err := os.Open("testdata/unknown-outcomes.jsonl.gz")
	require.NoError(t, err)
	defer f.Close()
	text, err := gzip.NewReader(f)
	require.NoError(t, err)
	h, err := history.Read(text)
	require.NoError(t, err)
	return h
}
