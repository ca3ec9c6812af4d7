package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// course executes the plan that suited makes of a kind and returns what describe says of the
// cluster, each text once, from the time of the fault on.
func course(t *testing.T, kind plan.FaultKind, describe func(*cluster.Cluster) string) string {
	p := suited(kind)
	var texts []string
	r := Execute(p, Options{LookEvery: 10 * time.Millisecond, Look: func(now time.Duration, c *cluster.Cluster) {
		text := describe(c)
		if now >= p.Faults[0].At-10*time.Millisecond && text != "" && (len(texts) == 0 || texts[len(texts)-1] != text) {
			texts = append(texts, text)
		}
	}})
	require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%v", r.Verdict.Reasons)
	return strings.Join(texts, " > ")
}

// members names the members of the group as its leader has them: voters, and learners with an l.
func members(c *cluster.Cluster) string {
	leader := c.Leader()
	if leader == 0 {
		return ""
	}
	config := c.Member(leader).Replica(node.TheGroup).Raft().CommittedConfiguration()
	if config.Joint() {
		return "joint"
	}
	out := ""
	for n := uint64(1); n <= uint64(c.Size()); n++ {
		m, ok := config.OnNode(n)
		switch {
		case ok && m.Voter:
			out += fmt.Sprint(n)
		case ok:
			out += fmt.Sprintf("%dl", n)
		}
	}
	return out
}

// Goal: each change of members has its effect on the configuration. Method: the leader's
// configurations during each, with three nodes and perhaps a spare one.
func TestChangesOfMembersTakeEffect(t *testing.T) {
	for kind, want := range map[plan.FaultKind]string{
		plan.AddNode:    "123 > 1234l > 1234",
		plan.RemoveNode: "123 > 12",
		plan.Promote:    "123 > 1234l > 1234",
		plan.Demote:     "123 > 123l",
		plan.Replace:    "123 > 1234l > 1234 > 124",
	} {
		got := course(t, kind, members)
		require.Equal(t, want, strings.ReplaceAll(got, " > joint", ""), "%s", kind)
	}
	leaders := course(t, plan.TransferLeader, func(c *cluster.Cluster) string { return strings.TrimPrefix(fmt.Sprint(c.Leader()), "0") })
	require.Contains(t, leaders, " > ", "the leadership goes to another node")
}

// Goal: each change of nodes has its effect on the table. Method: the target in node 1's table
// during each.
func TestChangesOfNodesTakeEffect(t *testing.T) {
	for kind, want := range map[plan.FaultKind]string{
		plan.Join:     "absent > up 100",
		plan.Drain:    "up 100 > draining 100 > up 100",
		plan.Retire:   "up 100 > draining 100 > removed 100",
		plan.Reweight: "up 100 > up 50",
		plan.Rezone:   "up 100 > up 100 z50",
	} {
		target := uint64(3)
		if kind == plan.Join {
			target = 4
		}
		require.Equal(t, want, course(t, kind, func(c *cluster.Cluster) string {
			m := c.Alive(1)
			if m == nil || m.Table() == nil {
				return ""
			}
			for _, n := range m.Table().Nodes {
				if n.ID == target {
					return strings.TrimSpace(fmt.Sprintf("%s %d %s", n.State, n.Weight, n.Zone))
				}
			}
			return "absent"
		}), "%s", kind)
	}
}

// Goal: a change of the number of replicas reaches the partitions. Method: the size of a target in
// node 1's table.
func TestChangeOfReplicasTakesEffect(t *testing.T) {
	require.Equal(t, "3 > 1", course(t, plan.SetReplicas, func(c *cluster.Cluster) string {
		m := c.Alive(1)
		if m == nil || m.Table() == nil || m.Table().Partition(1) == nil {
			return ""
		}
		return fmt.Sprint(len(m.Table().Partition(1).Replicas))
	}))
}

// Goal: no step of a move waits for a timer. Method: 32 partitions go from one replica to three,
// one at a time. With a report for each, that would take 32 report intervals.
func TestMovesDoNotWaitForReports(t *testing.T) {
	const every = 500 * time.Millisecond
	p := suited(plan.SetReplicas)
	h, f := p.Sharding, &p.Faults[0]
	h.Partitions, h.Replicas, h.MaxMoves, h.ReportEvery, h.ExpectFor = 32, 1, 1, every, 8*every
	f.At, f.Param, p.HealAt = 3*time.Second, 3, 20*time.Second
	var finished time.Duration
	r := Execute(p, Options{LookEvery: 10 * time.Millisecond, Look: func(now time.Duration, c *cluster.Cluster) {
		m := c.Alive(1)
		if m == nil || m.Table() == nil || slices.ContainsFunc(m.Table().Partitions, func(x placement.Partition) bool { return len(x.Replicas) < 3 }) {
			finished = now
		}
	}})
	require.Equal(t, verdict.Pass, outcomeOfFaults(&r.Verdict), "%v", r.Verdict.Reasons)
	require.Greater(t, finished, f.At)
	require.Less(t, finished-f.At, 8*every)
}
