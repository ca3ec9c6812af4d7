package placement

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// complainFor lets seconds pass in which all nodes report and some complain. The driver takes a
// step in each, which is not written.
func (r *rig) complainFor(seconds int, complaints map[uint64]Complaint) {
	for range seconds {
		for _, n := range r.state().Nodes {
			r.report(n.ID)
			c := complaints[n.ID]
			c.Store = n.Store
			r.d.HandleComplaint(r.now, n.ID, c)
		}
		r.step()
		r.after(time.Second)
	}
}

func accuses(ids ...uint64) Complaint { return Complaint{Unreachable: ids} }

// fourNodes has one partition on nodes 1, 2 and 3, and the empty node 4.
func fourNodes(t *testing.T) *rig {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4)
	r.put(1, 1, 1, 2, 3)
	r.leads(1, 1, 2, 1, voters(1, 2, 3))
	r.holds(2, 1, 0, 0)
	r.holds(3, 1, 0, 0)
	return r
}

// Goal: PLACE-13, a node with replicas is replaced after DeadAfter unless it is only full, and is
// on probation afterwards. Each judgment is an event.
func TestObstructedNodeIsReplacedAfterATimeout(t *testing.T) {
	for _, x := range []struct {
		complaints map[uint64]Complaint
		reason     string
		replaced   bool
	}{
		{map[uint64]Complaint{1: accuses(3)}, "other nodes cannot reach it at host3:7000", true},
		{map[uint64]Complaint{3: {Own: Stalled}}, "its disk hangs", true},
		{map[uint64]Complaint{3: {Own: Full}}, "its disk is full", false},
	} {
		r := fourNodes(t)
		r.complainFor(1, nil)
		r.d.Events()
		r.complainFor(9, x.complaints)
		require.Equal(t, []string{"node 3 gets no new replicas: " + x.reason}, r.d.Events())
		require.False(t, r.observe().nodes[3].eligible)
		require.False(t, r.observe().nodes[3].dead)

		r.complainFor(2, x.complaints)
		require.Equal(t, x.replaced, r.observe().nodes[3].dead, x.reason)
		require.True(t, r.d.Evidence(r.now, r.state(), 3).Answers, "another store must not take its place")
		if !x.replaced {
			continue
		}
		require.ElementsMatch(t, []uint64{1, 2, 4}, r.step()[1])
		r.complainFor(3, nil)
		require.Equal(t, []string{
			"node 3 is considered dead, and other nodes take its share where possible: " + x.reason,
			"node 3 is back, and gets no new replicas for 2s: it is on probation",
			"node 3 can get replicas again: it reports, and has no obstacle",
		}, r.d.Events())
	}
}

// Goal: PLACE-13, nothing waits for a node without replicas. Method: each obstacle, and a node that
// never receives the table.
func TestEmptyNodeWithAnObstacleIsLeftOutAtOnce(t *testing.T) {
	inRing := func(r *rig) bool { return len(r.d.goal.ring) == 4 }
	for _, complaints := range []map[uint64]Complaint{{1: accuses(4)}, {4: {Own: Stalled}}, {4: {Own: Full}}} {
		r := fourNodes(t)
		r.complainFor(1, complaints)
		r.complainFor(1, complaints)
		require.False(t, inRing(r))
		r.complainFor(1, nil)
		require.True(t, inRing(r))
		require.True(t, r.observe().nodes[4].eligible)
	}

	r := fourNodes(t)
	for range 7 {
		r.pass(1, 1, 2, 3)
		r.d.HandleReport(r.now, Report{Node: 4, Store: 400, Outdated: true})
		r.step()
		require.False(t, r.observe().nodes[4].eligible)
	}
	require.Equal(t, Unreachable, r.observe().nodes[4].obstacle)
	require.False(t, inRing(r))
}

// Goal: PLACE-13, as few nodes as possible are blamed, and a complaint expires with its sender.
func TestOnlyOneEndOfABrokenLinkIsBlamed(t *testing.T) {
	blamed := func(r *rig) (ids []uint64) {
		for id, x := range r.observe().nodes {
			if x.obstacle == Unreachable {
				ids = append(ids, id)
			}
		}
		slices.Sort(ids)
		return ids
	}
	r := fourNodes(t)
	r.complainFor(2, map[uint64]Complaint{1: accuses(2)})
	require.Equal(t, []uint64{2}, blamed(r))
	r.complainFor(1, map[uint64]Complaint{1: accuses(2), 2: accuses(1)})
	require.Equal(t, []uint64{2}, blamed(r), "the choice is stable")
	r.complainFor(1, map[uint64]Complaint{1: accuses(2, 3), 2: accuses(1)})
	require.Equal(t, []uint64{1}, blamed(r), "node 1 has two broken links")
	r.complainFor(1, map[uint64]Complaint{1: accuses(2, 3, 99)})
	require.Equal(t, []uint64{2, 3}, blamed(r), "nobody accuses node 1")
	r.pass(4, 2, 3, 4)
	r.step()
	require.Empty(t, blamed(r))
}

// Goal: PLACE-13, moves to a node that cannot take them leave the slots of their sender free.
func TestStuckMovesDoNotOccupyTheirSender(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 2, Replicas: 3}, 1, 2, 3, 4)
	for group := range uint64(2) {
		r.put(group+1, 2, 1, 2, 4)
		r.leads(1, group+1, 2, 2, append(voters(1, 2, 3), learner(4, 1)))
		r.holds(4, group+1, 1, 10)
	}
	r.complainFor(1, nil)
	require.False(t, r.observe().currentMoves().free(1))
	r.complainFor(1, map[uint64]Complaint{1: accuses(4)})
	require.True(t, r.observe().currentMoves().free(1))
	r.complainFor(1, nil)
	r.pass(4, 1, 2, 3)
	require.True(t, r.observe().currentMoves().free(1), "node 4 is silent")
}

// Goal: a repair does not wait for the probation of an empty node.
func TestRepairsDoNotWaitForAProbation(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 4, Replicas: 3}, 1, 2, 3, 4, 5)
	r.d.cfg.FlapDamping, r.d.cfg.MaxMoves, r.d.cfg.MaxMovesPerNode = time.Hour, 4, 4
	for group := range uint64(4) {
		r.put(group+1, 1, 1, 2, 3)
		r.leads(1, group+1, 2, 1, voters(1, 2, 3))
	}
	r.step()
	r.pass(10, 1, 2, 4) // 3 and 5 are dead
	r.report(5)
	moved := r.step()
	for group := range uint64(4) {
		require.ElementsMatch(t, []uint64{1, 2, 4}, moved[group+1])
	}
}
