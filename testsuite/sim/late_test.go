package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Goal: old messages and slow reads of the log occur, deterministically, and a correct cluster
// survives them (CLU-3). Method: a leader is killed, so that there is an election and a replica
// that must catch up from the disk.
func TestLateMessagesAndReadsTakeEffect(t *testing.T) {
	for quirk, quirks := range map[cluster.Quirk]plan.Quirks{
		cluster.Echo: {Echo: 0.2}, cluster.Straggler: {Straggler: 0.5}, cluster.SlowFetch: {SlowFetch: 0.5},
	} {
		p := quiet(plan.Fault{Kind: plan.Kill, Leader: true, Targets: []int{1}, At: 500 * time.Millisecond, For: 300 * time.Millisecond})
		p.Settings.MaxCacheBytes = 1
		without := Execute(p, Options{})
		p.Quirks = quirks
		require.NoError(t, p.Validate())
		r := Execute(p, Options{})
		require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%s: %v", quirk, r.Verdict.Reasons)
		require.Zero(t, without.Verdict.Evidence.Count(quirk.Counter()), "%s", quirk)
		require.Positive(t, r.Verdict.Evidence.Count(quirk.Counter()), "%s", quirk)
		require.NotEqual(t, without.TraceHash, r.TraceHash, "%s", quirk)
		require.Equal(t, r.TraceHash, Execute(p, Options{}).TraceHash, "%s", quirk)
	}
}
