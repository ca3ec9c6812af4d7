package placement

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Goal: Counts shows a partition without a leader after a few seconds, long before the driver acts
// on it, and each node once. Method: nodes fall silent, one after the other.
func TestCountsShowWhatIsMissing(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 2, Replicas: 2}, 1, 2, 3)
	counts := func() (groups map[Phase]int, nodes map[Health]int) {
		c := r.d.Counts(r.now, r.state())
		total := 0
		for _, n := range c.Groups {
			total += n
		}
		require.Equal(t, 3, total, "all partitions and the metadata group")
		maps.DeleteFunc(c.Groups, func(_ Phase, n int) bool { return n == 0 })
		maps.DeleteFunc(c.Nodes, func(_ Health, n int) bool { return n == 0 })
		return c.Groups, c.Nodes
	}
	// A leader that has applied its log is idle, and not stuck.
	idle := func(x *ReplicaReport) { x.Index = x.Members[0].Match }
	idle(r.leads(3, MetaGroup, 2, 1, voters(1, 2, 3)))
	r.report(1, 2, 3)
	groups, _ := counts()
	require.Equal(t, map[Phase]int{PhaseCreating: 2, PhaseOK: 1}, groups)
	r.put(1, 1, 1, 2)
	r.put(2, 1, 2, 1)
	idle(r.leads(1, 1, 2, 1, voters(1, 2)))
	waiting := r.leads(2, 2, 2, 1, voters(1, 2))
	r.pass(5, 1, 2, 3)
	groups, _ = counts()
	require.Equal(t, map[Phase]int{PhaseOK: 2, PhaseUnavailable: 1}, groups, "a leader is stuck")
	idle(waiting)
	r.pass(1, 1, 2, 3)
	groups, nodes := counts()
	require.Equal(t, map[Phase]int{PhaseOK: 3}, groups)
	require.Equal(t, map[Health]int{HealthUp: 3}, nodes)

	r.do(Drain(r.state(), 2, false))
	r.pass(4, 2, 3)
	groups, nodes = counts()
	require.Equal(t, 1, groups[PhaseUnavailable])
	require.Equal(t, map[Health]int{HealthUp: 1, HealthDraining: 1, HealthSilent: 1}, nodes)
	r.pass(int(r.d.cfg.DeadAfter/time.Second), 3)
	groups, nodes = counts()
	require.Equal(t, 2, groups[PhaseUnavailable])
	require.Equal(t, map[Health]int{HealthUp: 1, HealthDead: 2}, nodes)

	r.d = New(testConfig(), r.now)
	groups, nodes = counts()
	require.Zero(t, groups[PhaseUnavailable], "a new driver knows nothing yet")
	require.Zero(t, nodes[HealthSilent]+nodes[HealthDead])
}
