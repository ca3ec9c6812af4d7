package txn_test

import (
	"math/rand/v2"
	"testing"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/stretchr/testify/require"
)

// anyShape draws a shape of transactions.
func anyShape(rng *rand.Rand, txns int) shape {
	s := shape{
		clients: 2 + rng.IntN(8), txns: txns, keys: 2 + rng.IntN(10), ops: 1 + rng.IntN(4),
		scans: rng.IntN(2) == 0, unknown: float64(rng.IntN(4)) / 10, failed: 0.1,
	}
	s.lists = rng.IntN(4) == 0
	s.deletes = !s.lists && rng.IntN(2) == 0
	s.repeated = !s.lists && rng.IntN(3) == 0
	s.unversioned = rng.IntN(3) == 0
	s.mixed = rng.IntN(2) == 0
	s.someLists = !s.repeated && rng.IntN(2) == 0
	return s
}

// Goal: SER-2 and SER-3, a correct store passes. Method: histories of all shapes, with unknown
// outcomes.
func TestStrictStorePasses(t *testing.T) {
	for seed := range uint64(1000) {
		rng := rand.New(rand.NewPCG(seed, 2))
		s := anyShape(rng, 5+rng.IntN(120))
		res := txn.Check(simulate(rng, s), txn.Options{})
		require.Empty(t, res.Findings, "seed %d: %+v", seed, s)
		require.Empty(t, res.Undecided, "seed %d: %+v", seed, s)
	}
}

// stores are the simulated stores by the level that they provide, with the anomalies that show that
// they provide no more.
var stores = []struct {
	isolation isolation
	provides  consistency.Level
	anomalies []string
}{
	{none, "", []string{"G0"}},
	{readUncommitted, consistency.ReadUncommitted, []string{"G1a", "G1b", "G1c"}},
	{readCommitted, consistency.ReadCommitted, []string{"G-single", "lost-update", "internal"}},
	{snapshots, consistency.SnapshotIsolation, []string{"G2"}},
	{staleSnapshots, consistency.Serializable, []string{"G-single with real time"}},
	{strict, consistency.StrictSerializable, nil},
}

// Goal: SER-1, SER-2 and SER-3, a store passes at the level that it provides and at all weaker
// levels. Method: histories of all shapes, with unknown outcomes.
func TestStoresPassAtTheirLevel(t *testing.T) {
	for i, store := range stores[1:] {
		for seed := range *histories / 15 {
			rng := rand.New(rand.NewPCG(seed, 6))
			s := anyShape(rng, 5+rng.IntN(120))
			s.isolation, s.blind = store.isolation, store.isolation <= snapshots && seed%2 == 0
			h := simulate(rng, s)
			for _, level := range consistency.Isolation()[:i+1] {
				res := txn.Check(h, txn.Options{Consistency: level})
				require.Empty(t, res.Findings, "%s, seed %d: %+v", level, seed, s)
				require.Empty(t, res.Undecided, "%s, seed %d: %+v", level, seed, s)
			}
		}
	}
}

// Goal: SER-6 and SER-8, a store fails at the levels above its own, which is named as the strongest
// level that holds, and its anomalies have the right names. Method: a store for each level.
func TestStoresFailAboveTheirLevel(t *testing.T) {
	for i, store := range stores {
		seen := map[string]bool{}
		for seed := range uint64(12) {
			s := shape{
				isolation: store.isolation, clients: 5, txns: 400, keys: 6, ops: 4, failed: 0.05,
				lists: seed%3 == 0, scans: seed%2 == 0, unversioned: seed%3 == 1 && store.isolation != none,
			}
			h := simulate(rand.New(rand.NewPCG(seed, 3)), s)
			for _, level := range consistency.Isolation()[i:] {
				res := txn.Check(h, txn.Options{Consistency: level, MaxFindings: 100})
				require.NotEmpty(t, res.Findings, "%s, seed %d: %+v", level, seed, s)
				require.Equal(t, store.provides, res.Satisfies, "%s, seed %d: %+v", level, seed, s)
				require.True(t, fits(res), "%s, seed %d: %+v", level, seed, res)
				for _, f := range res.Findings {
					seen[f.Name()] = true
				}
			}
		}
		for _, name := range store.anomalies {
			require.True(t, seen[name], "the store for %q never showed %s, but %v", store.provides, name, seen)
		}
	}
}

// Goal: SER-1, knowing less never turns a pass into a violation. Method: remove responses and
// outcomes from the histories of a correct store.
func TestRemovingResponsesNeverMakesAViolation(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 4))
		h := simulate(rng, anyShape(rng, 30))
		for range 6 {
			x := &h.Transactions[rng.IntN(len(h.Transactions))]
			if i := rng.IntN(max(1, len(x.Ops))); len(x.Ops) > 0 && x.Outcome == history.OK && x.Ops[i].Kind == history.Get && rng.IntN(2) == 0 {
				x.Ops = append(x.Ops[:i:i], x.Ops[i+1:]...)
			} else if x.Outcome == history.OK {
				for j := range x.Ops {
					x.Ops[j] = history.TxnOp{Kind: x.Ops[j].Kind, Key: x.Ops[j].Key, Value: x.Ops[j].Value}
					if !x.Ops[j].Kind.CarriesValue() {
						x.Ops[j].Value = ""
					}
				}
				x.Outcome, x.Return = history.Unknown, history.Never
			}
		}
		require.NoError(t, h.Validate())
		require.Empty(t, txn.Check(h, txn.Options{}).Findings, "seed %d", seed)
	}
}
