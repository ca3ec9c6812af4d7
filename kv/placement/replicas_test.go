package placement

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func (r *rig) setReplicas(n int) {
	r.do(r.d.SetReplicas(r.state(), ReplicaChange{Replicas: n, Force: true}))
}

// Goal: a change that loses copies, or cannot be completed, needs force.
func TestSetReplicasRejectsMistakes(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4)
	for n, why := range map[int]string{0: "must be 1 to", MaxReplicas + 1: "must be 1 to", 1: "deletes copies", 5: "add nodes first"} {
		_, err := r.d.SetReplicas(r.state(), ReplicaChange{Replicas: n})
		require.ErrorIs(t, err, ErrRejected)
		require.ErrorContains(t, err, why)
	}
	txn, err := r.d.SetReplicas(r.state(), ReplicaChange{Replicas: 3})
	require.NoError(t, err)
	require.True(t, txn.Empty())
	r.do(r.d.SetReplicas(r.state(), ReplicaChange{Replicas: 4}))
	require.Equal(t, 4, r.state().Cluster.Replicas)

	r = newRig(t, Cluster{Partitions: 1, Replicas: 3, Level: levelFewerReplicas - 1}, 1, 2, 3)
	_, err = r.d.SetReplicas(r.state(), ReplicaChange{Replicas: 1, Force: true})
	require.ErrorContains(t, err, "holdfast cluster upgrade")
	r.setReplicas(5)
}

// Goal: PLACE-15, a late request does not undo a later one, although the number is as it expects.
// Other changes of the table do not matter, unless a new driver cannot tell what they were.
func TestLateRequestForReplicasIsRejected(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3)
	r.step()
	first := ReplicaChange{Replicas: 1, Force: true, Seen: r.state().Version}
	r.do(SetWeight(r.state(), 1, 50))
	r.do(r.d.SetReplicas(r.state(), first))
	r.do(r.d.SetReplicas(r.state(), first))
	r.setReplicas(3)
	for _, d := range []*Driver{r.d, New(testConfig(), r.now)} {
		_, err := d.SetReplicas(r.state(), first)
		require.ErrorContains(t, err, "may have changed")
	}
}

// Goal: PLACE-14, a partition shrinks only if what it keeps works. Method: five replicas become
// three, while each node in turn is silent or lagging.
func TestShrinkingKeepsNoSilentReplica(t *testing.T) {
	all := []uint64{1, 2, 3, 4, 5}
	for _, silent := range []bool{true, false} {
		waited := 0
		for _, bad := range all[1:] {
			r := newRig(t, Cluster{Partitions: 1, Replicas: 5}, all...)
			r.put(1, 1, all...)
			members := voters(all...)
			r.leads(1, 1, 2, 1, members)
			r.step()
			if silent {
				r.pass(5, without(all, []uint64{bad})...)
			} else {
				members[bad-1].CaughtUp = false
				r.pass(5, all...)
			}
			r.setReplicas(3)
			next := r.step()[1]
			require.NotContains(t, next, bad)
			waited += count(next == nil)

			members[bad-1].CaughtUp = true
			r.pass(1, all...)
			require.Len(t, r.step()[1], 3)
		}
		require.GreaterOrEqual(t, waited, 2)
	}
}

// Goal: PLACE-14, the steps towards a goal stay spread over zones, or wait.
func TestStepsStaySpreadOverZones(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4, 5, 6, 7, 8)
	for i, zone := range []string{"a", "b", "c", "a", "b", "b", "c", "a"} {
		r.do(SetZone(r.state(), uint64(i+1), zone))
	}
	r.report(1, 2, 3, 4, 5, 6, 7, 8)
	type list = []uint64
	for _, x := range []struct{ target, goal list }{
		{list{3, 1, 4, 2, 5}, list{8, 6, 7}},
		{list{1, 2, 3}, list{4, 8, 5, 6, 7}},
		{list{1, 2, 3}, list{1, 4, 5, 6, 7}},
		{list{1, 4, 2, 5}, list{8, 6, 7}},
	} {
		for at := x.target; !sameSet(at, x.goal); {
			at = r.next(at, at, x.goal)
			require.NotNil(t, at, x)
			require.False(t, r.observe().crowded(at), "%v on the way of %v", at, x)
		}
	}
	r.pass(4, 1, 2, 3, 4, 5, 7, 8)
	require.Nil(t, r.next(list{1, 2, 3}, list{1, 2, 3}, list{1, 6, 7}), "node 7 must not replace node 2")
}

// Goal: each move is explained.
func TestMovesNameTheirReason(t *testing.T) {
	r := fourNodes(t)
	r.complainFor(1, nil)
	notes := func() []string { return r.d.Step(r.now, r.state()).Notes }
	r.setReplicas(4)
	require.Regexp(t, `^partition 1 moves from nodes \[1 2 3\] to \[.*4.*\]: it has too few replicas$`, notes()[0])
	r.setReplicas(1)
	require.Contains(t, notes()[0], "it has too many replicas")
	r.setReplicas(3)
	r.do(Drain(r.state(), 2, false))
	require.Contains(t, notes()[0], "node 2 is being drained")
	r.pass(10, 1, 2, 4)
	require.Contains(t, notes()[0], "node 3 is dead")
}
