package txn_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/stretchr/testify/require"
)

// register is one key of a correct store.
type register struct {
	cell
	newest uint64
}

// apply executes a single operation.
func (r *register) apply(in history.Input) history.Result {
	seen := history.Result{Found: r.found, Value: r.value, Version: r.version}
	switch {
	case in.Kind == history.Erase:
		r.cell = cell{}
		r.newest += 10 // room for writes that report no version
		return history.Result{Found: seen.Found}
	case in.Kind == history.Put, in.Kind == history.PutIfAbsent && !r.found,
		in.Kind == history.CASValue && r.found && r.value == in.ExpectValue,
		in.Kind == history.CASVersion && r.found && r.version == in.ExpectVersion:
		r.newest += 10
		r.cell = cell{found: true, value: in.Value, version: r.newest}
		return history.Result{Swapped: in.Kind.Conditional(), Version: r.newest}
	}
	return seen
}

// singles records single operations of all kinds on one key. Each takes effect when it ends.
func singles(rng *rand.Rand, n int) *history.History {
	rec, reg := history.NewRecorder(), register{}
	type call struct {
		id history.OpID
		in history.Input
	}
	var open []call
	for begun := 0; begun < n || len(open) > 0; {
		if begun < n && (len(open) == 0 || rng.IntN(2) == 0) {
			begun++
			in := history.Input{Kind: history.Kind(1 + rng.IntN(6)), Key: "k"}
			if in.Kind.CarriesValue() {
				in.Value = fmt.Sprint(begun)
			}
			if in.Kind == history.CASValue {
				in.ExpectValue = fmt.Sprint(1 + rng.IntN(begun))
			}
			if in.Kind == history.CASVersion {
				in.ExpectVersion = uint64(10 + 10*rng.IntN(begun))
			}
			open = append(open, call{rec.Invoke(1, in, 0), in})
			continue
		}
		i := rng.IntN(len(open))
		c := open[i]
		open = append(open[:i], open[i+1:]...)
		outcome := history.OK
		if rng.IntN(6) == 0 {
			outcome = history.Unknown
		}
		var res history.Result
		if outcome == history.OK || rng.IntN(2) == 0 {
			res = reg.apply(c.in)
		}
		rec.Complete(c.id, outcome, res, "", 0)
	}
	return rec.History(history.Header{})
}

// Goal: a single operation is a transaction of one. Method: random histories of one key, half of
// them with changed responses, must get the same verdict as from the linearizability checker.
func TestSingleOperationsGetTheSameVerdictAsFromLinear(t *testing.T) {
	refused := 0
	for seed := range uint64(4_000) {
		rng := rand.New(rand.NewPCG(seed, 5))
		h := singles(rng, 2+rng.IntN(7))
		for range 4 * (seed % 2) {
			a, b := &h.Operations[rng.IntN(len(h.Operations))], &h.Operations[rng.IntN(len(h.Operations))]
			if a.Outcome != history.OK || b.Outcome != history.OK || a.Kind != history.Get {
				continue
			}
			if value, found := b.Observed(); found || b.Kind == history.Put {
				a.Result = history.Result{Found: true, Value: value + b.Value, Version: b.Result.Version}
			}
		}
		want := linear.Check(h, linear.Options{})
		got := txn.Check(h, txn.Options{})
		require.Empty(t, got.Undecided, "seed %d", seed)
		require.Equal(t, len(want.Findings) > 0, len(got.Findings) > 0, "seed %d: %+v\n%+v\n%+v", seed, want.Findings, got.Findings, h.Operations)
		if len(got.Findings) > 0 {
			require.Equal(t, got.Strongest(), txn.Classify(t.Context(), h, nil).Strongest(), "seed %d", seed)
		}
		refused += min(1, len(got.Findings))
	}
	require.Greater(t, refused, 100)
}
