package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Goal: the loss and the delay of single kinds of messages hit those kinds, and no others. Method:
// look at each message while the fault is active, and afterwards.
func TestFaultsOfMessageKindsHitOnlyThose(t *testing.T) {
	for _, kind := range []plan.FaultKind{plan.LoseMessages, plan.DelayMessages} {
		p := suited(kind)
		f, hit := p.Faults[0], 0
		mustPass(t, p, Options{Sent: func(now time.Duration, m *netsim.Message) {
			if !m.Drop && m.Delay == 0 {
				return
			}
			hit++
			require.Equal(t, kind == plan.LoseMessages, m.Drop)
			require.Equal(t, envelope.KindReport, envelope.KindOf(m.Payload))
			require.True(t, now >= f.At && now <= f.At+f.For, "at %v", now)
			require.True(t, kind != plan.LoseMessages || m.From == 3 || m.To == 3)
		}})
		require.Positive(t, hit, kind.Name)
	}
}

// Goal: a replayed message reaches its receiver. Method: the driver responds to each report, so it
// sends more responses than there were reports.
func TestReplayedMessagesArriveAgain(t *testing.T) {
	p := suited(plan.ReplayMessages)
	sent := map[envelope.Kind]int{}
	mustPass(t, p, Options{Sent: func(now time.Duration, m *netsim.Message) {
		if m.To < netsim.FirstClient && m.From < netsim.FirstClient && now >= p.Faults[0].At {
			sent[envelope.KindOf(m.Payload)]++
		}
	}})
	require.Greater(t, sent[envelope.KindReportResponse], sent[envelope.KindReport]+2)
}

// Goal: the messages of an unknown and of a removed node reach the rules about them, and the table
// has secrets to keep (NODE-19, NODE-30). Method: remove one of four nodes, and read the evidence.
func TestOutsidersChangeAndLearnNothing(t *testing.T) {
	p := suited(plan.Outsider)
	p.Nodes, p.Spares, p.HealAt = 4, 0, 5*time.Second
	p.Faults[0].Param, p.Faults[0].For = 1, p.HealAt
	p.Faults = append(p.Faults, plan.Fault{At: p.Faults[0].At, For: time.Second, Kind: plan.Retire, Targets: []int{4}})
	evidence := mustPass(t, p, Options{}).Verdict.Evidence
	for _, what := range []string{"messages of unknown nodes", "messages of removed nodes", "secrets", "targets", "configurations", "stored tables"} {
		require.Positive(t, evidence.Count("rules: "+what+" checked"), what)
	}
}

// Goal: the power fails between the write of a table and the creation of the replicas that it
// assigns, and the node creates them when it restarts (NODE-5). Method: a slow log, and an engine
// that syncs each write.
func TestCrashOnTableComesBeforeTheReplica(t *testing.T) {
	p := suited(plan.CrashOnTable)
	p.Faults[0].At, p.Faults[0].For = 0, 2*time.Second
	p.Settings.FlushEvery, p.Disk.FsyncBase = 1, 20*time.Millisecond
	interrupted := false
	mustPass(t, p, Options{LookEvery: 5 * time.Millisecond, Look: func(_ time.Duration, c *cluster.Cluster) {
		if m := c.Member(3); !c.Process(3).Alive() && m.Creating(1) {
			stored, err := c.DurableTable(3)
			require.NoError(t, err)
			interrupted = stored.Partition(1) != nil
		}
	}})
	require.True(t, interrupted)
}

// Goal: the rules of the control plane are wired into a run. Method: stop a replica while its node
// responds to an unknown node.
func TestRulesNoticeWhatAnOutsiderCauses(t *testing.T) {
	p := suited(plan.Outsider)
	var target *cluster.Member
	r := Execute(p, Options{
		LookEvery: time.Second, Look: func(_ time.Duration, c *cluster.Cluster) { target = c.Member(3) },
		Sent: func(_ time.Duration, m *netsim.Message) {
			if m.To > env.NodeID(p.Machines()) && m.To < netsim.FirstClient {
				target.Replica(1).Stop()
			}
		},
	})
	require.Equal(t, verdict.Violated, r.Verdict.Outcome)
	require.Equal(t, "rules/unauthorized-replica-change", r.Verdict.Violations[0].Fingerprint)
}
