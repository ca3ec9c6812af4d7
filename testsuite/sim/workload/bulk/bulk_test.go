package bulk_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/bulk"
)

// calm returns a plan without faults that writes a value of the given size, and then makes calls.
func calm(size int, set limits.Set, calls ...bulk.Call) *plan.Plan {
	p := &plan.Plan{
		Version: plan.Version, Seed: 1, Nodes: 3, Clients: 1, Settings: plan.ServerSettings(), HealAt: 4 * time.Second, Limits: set,
		Network: plan.Network{DelayBase: time.Millisecond, FIFO: true}, Disk: plan.Disk{FsyncBase: time.Millisecond},
	}
	p.Settings.MaxApplyBytes, p.Settings.SessionWindow = 500, 16
	bulk.Workload.Add(p, bulk.Call{At: time.Second, Client: 1, Op: bulk.Put, Keys: []string{"bulk/1"}, Size: size})
	for _, c := range calls {
		c.At, c.Client, c.Keys = 2*time.Second, 1, slices.Repeat([]string{"bulk/1"}, max(len(c.Keys), 1))
		bulk.Workload.Add(p, c)
	}
	return p
}

func mustPass(t *testing.T, p *plan.Plan) *verdict.Evidence {
	t.Helper()
	require.NoError(t, p.Validate())
	v := sim.Execute(p, sim.Options{}).Verdict
	require.Equal(t, verdict.Pass, v.Outcome, v.Reasons)
	return &v.Evidence
}

func TestCallsReachTheirLimits(t *testing.T) {
	session := func(keys, count int, order string) bulk.Call {
		return bulk.Call{Op: bulk.Session, Keys: make([]string, keys), Count: count, Order: order, Then: bulk.Acknowledge}
	}
	for name, c := range map[limit.Name]struct {
		value int
		call  bulk.Call
	}{
		limit.SessionResultValues: {1, session(2, 3, "")},
		limit.GroupResultValues:   {3, session(2, 6, bulk.Descending)},
		limit.ResultBytes:         {8 << 10, bulk.Call{Op: bulk.Batch, Keys: make([]string, 6), Size: 100}},
		limit.SessionWindow:       {0, session(2, 1, bulk.BeyondWindow)},
		limit.ApplyResultBytes:    {0, session(2, 6, "")},
		limit.Leases:              {12, bulk.Call{Op: bulk.Leases, Count: 7, User: "ann", For: time.Second}},
		limit.Watches:             {48, bulk.Call{Op: bulk.Watches, Count: 70, For: 300 * time.Millisecond}},
		limit.ValueBytes:          {2 << 10, bulk.Call{Op: bulk.Oversize}},
	} {
		t.Run(string(name), func(t *testing.T) {
			set := limits.Set{limit.ValueBytes: 2 << 10}
			if c.value > 0 {
				set = set.With(name, c.value)
			}
			require.Zero(t, mustPass(t, calm(2<<10, set)).Count(limits.Counter(name)))
			require.Positive(t, mustPass(t, calm(2<<10, set, c.call)).Count(limits.Counter(name)))
		})
	}
}

// Goal: a result of several MiB, which is saved in pieces, reaches a retry intact.
func TestHugeResultsAreSavedAndCompared(t *testing.T) {
	e := mustPass(t, calm(400<<10, nil, bulk.Call{Op: bulk.Session, Keys: make([]string, 6), Count: 1, Then: bulk.Acknowledge}))
	require.EqualValues(t, 1, e.Count("bulk saved results compared"))
	require.Greater(t, e.Count("bulk bytes read"), int64(2*6*400<<10))
}

// Goal: a limit that a plan sets is in the evidence even if it was not reached, and the run passes.
func TestAnUnreachedLimitIsReportedAsZero(t *testing.T) {
	e := mustPass(t, calm(100, limits.Set{limit.Sweep: 2}))
	require.Contains(t, e.Counters(), verdict.Counter{Name: "limit sweep reached"})
}

func TestValidateRejectsCallsThatCannotRun(t *testing.T) {
	require.ErrorContains(t, calm(100, nil, bulk.Call{Op: "flood"}).Validate(), "must be one of put, ")
	require.ErrorContains(t, calm(1, nil).Validate(), "size is 1")
	require.ErrorContains(t, calm(100, limits.Set{"leeses": 12}).Validate(), "no limit named")
}

// Goal: drawn plans reach every limit, so that none is listed in vain.
func TestSeedsReachEveryLimit(t *testing.T) {
	testsize.Require(t, testsize.Long)
	var missing []string
	for _, l := range limits.Table {
		missing = append(missing, limits.Counter(l.Name))
	}
	for seed := uint64(1); seed <= 20_000 && len(missing) > 0; seed++ {
		p := plan.Swarm(seed, seed%3 != 0)
		if !slices.ContainsFunc(p.Limits.Names(), func(name limit.Name) bool { return slices.Contains(missing, limits.Counter(name)) }) {
			continue
		}
		v := sim.Execute(p, sim.Options{}).Verdict
		require.Empty(t, v.Violations, "seed %d, sharded: %t", seed, p.Sharded())
		missing = slices.DeleteFunc(missing, func(counter string) bool { return v.Evidence.Count(counter) > 0 })
	}
	require.Empty(t, strings.Join(missing, ", "))
}
