package txn_test

import (
	"compress/gzip"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/stretchr/testify/require"
)

// pigeonhole returns a history in which one more transaction deletes the key than writes it.
// Refuting that takes exponential time.
func pigeonhole(t *testing.T) *history.History {
	return scene(t, strings.Repeat("w x 1\n", 14)+strings.Repeat("e x\n", 15))
}

// Goal: SER-3, a search that reaches its step limit is undecided and says why. Method: a hard
// history.
func TestStepLimitLeavesHistoryUndecided(t *testing.T) {
	var progress budget.Progress
	res := txn.Check(pigeonhole(t), txn.Options{MaxSteps: 100_000, Progress: &progress})
	require.Empty(t, res.Findings)
	require.Len(t, res.Undecided, 1)
	require.ErrorIs(t, res.Stopped, budget.ErrSteps)
	done, total, steps := progress.Counts()
	require.Equal(t, [2]int64{29, 29}, [2]int64{done, total})
	require.Less(t, steps, int64(1_000_000))
}

// cancelAfter is a context that ends once a check has taken a number of steps.
type cancelAfter struct {
	context.Context
	cancel   context.CancelCauseFunc
	progress *budget.Progress
	steps    int64
}

var errInterrupted = errors.New("interrupted")

func (c cancelAfter) Err() error {
	if _, _, steps := c.progress.Counts(); steps >= c.steps {
		c.cancel(errInterrupted)
	}
	return c.Context.Err()
}

// Goal: SER-3, a cancelled check ends at once, as undecided. Method: cancel before the check and in
// the middle of a hard search, at each level that needs the search.
func TestCancellationEndsTheCheck(t *testing.T) {
	for _, level := range consistency.Isolation()[2:] {
		for _, after := range []int64{0, 50_000} {
			var progress budget.Progress
			ctx, cancel := context.WithCancelCause(t.Context())
			res := txn.CheckContext(cancelAfter{ctx, cancel, &progress, after}, pigeonhole(t), txn.Options{Consistency: level, Progress: &progress})
			require.Empty(t, res.Findings)
			require.ErrorIs(t, res.Stopped, errInterrupted)
			_, _, steps := progress.Counts()
			require.Less(t, steps, after+20_000)
		}
	}
}

// Goal: SER-8, a level that could not be decided is not claimed either way. Method: a stale read in
// addition to a hard history.
func TestUndecidedLevelsAreNamedAsSuch(t *testing.T) {
	h := scene(t, "w y 1\n\n r y -\n"+strings.Repeat("w x 1\n", 14)+strings.Repeat("e x\n", 15))
	res := txn.Check(h, txn.Options{MaxSteps: 50_000})
	require.NotEmpty(t, res.Findings)
	require.Equal(t, "This history satisfies read-committed and violates strict-serializable. The levels between them could not be decided.", res.Strongest())
}

// Goal: SER-1 and SER-2, a read is explained by an old write with an unknown outcome, although the
// search tries only the newest ones at first. Method: the newer ones contradict another read.
func TestOldUnknownWritesAreConsidered(t *testing.T) {
	newer := strings.Repeat("unknown: w x 1, w y 1\n\n", 20) + "r x 1, r y -"
	require.Equal(t, consistency.ReadCommitted, txn.Check(scene(t, newer), txn.Options{}).Satisfies)
	res := txn.Check(scene(t, "unknown: w x 1\n\n"+newer), txn.Options{})
	require.Empty(t, res.Findings)
	require.Empty(t, res.Undecided)
}

// Goal: the search stays close to linear where many reads are ambiguous. Method: count the steps
// for stores with deletions, few distinct values, no versions and many unknown outcomes.
func TestAmbiguousHistoriesTakeFewSteps(t *testing.T) {
	for _, store := range stores[2:] {
		s := shape{isolation: store.isolation, clients: 6, txns: 3000, keys: 6, ops: 3, deletes: true, repeated: true, unversioned: true, unknown: 0.2}
		res := txn.Check(simulate(rand.New(rand.NewPCG(1, 7)), s), txn.Options{Consistency: store.provides, MaxSteps: 1000 * int64(s.txns)})
		require.Empty(t, res.Findings, store.provides)
		require.Empty(t, res.Undecided, store.provides)
	}
}

// Goal: a level that is not for transactions never passes.
func TestEventualIsRejected(t *testing.T) {
	res := txn.Check(scene(t, "w x 1"), txn.Options{Consistency: consistency.Eventual})
	require.Len(t, res.Undecided, 1)
	require.Contains(t, res.Undecided[0], "is not an isolation level")
}

// Goal: transactions with an unknown outcome that could explain a missing key, but whose appends no
// read saw, are ruled out quickly. Method: a history of the simulation, in which a third of the
// outcomes are unknown.
func TestUnseenAppendsTakeFewSteps(t *testing.T) {
	file, err := os.Open("testdata/unknown-appends.jsonl.gz")
	require.NoError(t, err)
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	require.NoError(t, err)
	h, err := history.Read(unpacked)
	require.NoError(t, err)
	res := txn.Check(h, txn.Options{MaxSteps: 100_000})
	require.Empty(t, res.Findings)
	require.Empty(t, res.Undecided)
}
