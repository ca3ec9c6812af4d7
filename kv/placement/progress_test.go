package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (r *rig) progress(group uint64) GroupProgress {
	for _, g := range r.d.Progress(r.now, r.state()).Groups {
		if g.Group == group {
			return g
		}
	}
	return GroupProgress{}
}

// Goal: the phase follows a partition from its creation through a move to the last cleanup.
func TestPhasesFollowAMovement(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 2}, 1, 2, 3)
	phase := func() Phase { return r.progress(1).Phase }
	require.Equal(t, PhaseCreating, phase())
	r.put(1, 1, 1, 2)
	r.report(1, 2, 3)
	require.Equal(t, PhaseCreating, phase())
	r.holds(2, 1, 0, 1000)
	r.leads(1, 1, 2, 1, voters(1, 2))
	r.report(1, 2)
	require.Equal(t, PhaseOK, phase())

	r.do(Drain(r.state(), 2, false))
	r.step()
	require.Equal(t, PhaseWaiting, phase())
	require.Equal(t, []uint64{3}, without(r.progress(1).Goal, []uint64{1}))
	r.write()
	require.Equal(t, PhaseAdding, phase())
	r.leads(1, 1, 2, 2, append(voters(1, 2), learner(3, 1)))
	r.report(1)
	require.Equal(t, PhaseCatchingUp, phase())
	x := r.leads(1, 1, 2, 2, append(voters(1, 2), learner(3, 1)))
	x.Members[2].CaughtUp = true
	r.report(1)
	require.Equal(t, PhaseSwapping, phase())
	third := voter(3, 1)
	third.Store = 300
	r.leads(1, 1, 2, 2, append(voters(1), third))
	r.report(1, 2)
	require.Equal(t, PhaseCleaning, phase())
	r.says[2] = nil
	r.report(2)
	require.Equal(t, PhaseOK, phase())
	require.Equal(t, []uint64{1, 3}, r.progress(1).Voters)
	require.Equal(t, uint64(1), r.progress(1).Leader)

	r.pass(10, 1, 2)
	require.Equal(t, PhaseUnderReplicated, phase())
	require.Equal(t, 1, r.progress(1).Live)
	r.pass(10, 2)
	require.Equal(t, PhaseUnavailable, phase())
	r.d = New(testConfig(), r.now)
	require.Equal(t, PhaseUnknown, phase())
}

// Goal: a new driver does not take a partition that has lost its leader for one that is being
// created. Method: its only reachable replica has applied an entry.
func TestAPartitionWithEntriesIsNotBeingCreated(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 2}, 1, 2, 3)
	r.put(1, 1, 1, 2)
	r.holds(2, 1, 0, 0)
	r.report(2, 3)
	require.Equal(t, PhaseCreating, r.progress(1).Phase)

	r.says[2][0].Index = 1
	r.report(2, 3)
	require.Equal(t, PhaseUnknown, r.progress(1).Phase)
}

// Goal: the replicas of a lost disk or a removed node need no cleaning, and cleaning does not hide
// a voter that is behind. Method: node 3 reports a replica that has been removed, and then rejoins.
// Its next store reports one too, and the node is removed.
func TestCleaningWaitsOnlyForStoresThatExist(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 2}, 1, 2, 3)
	r.do(Drain(r.state(), 3, false))
	r.put(1, 1, 1, 2)
	r.holds(3, 1, 0, 1000)
	leader := r.leads(1, 1, 2, 1, voters(1, 2))
	r.report(1, 2, 3)
	require.Equal(t, PhaseCleaning, r.progress(1).Phase)

	leader.Members[1].CaughtUp = false
	r.report(1)
	require.Equal(t, PhaseUnderReplicated, r.progress(1).Phase)

	r.leads(1, 1, 2, 1, voters(1, 2))
	r.do(Join(r.state(), withStore(3, 301), true, Evidence{}))
	r.report(1)
	require.Equal(t, PhaseOK, r.progress(1).Phase)

	r.d.HandleReport(r.now, Report{Node: 3, Store: 301, Address: plain(3).Address, Replicas: r.says[3]})
	require.Equal(t, PhaseCleaning, r.progress(1).Phase)
	r.do(Remove(r.state(), 3, true, Evidence{Dead: true}))
	require.Equal(t, PhaseOK, r.progress(1).Phase)
}

// Goal: a group is swapping until its new voters are settled, even if it waits for further
// replicas. The status relies on that to say how many nodes can fail.
func TestUnsettledVotersAreSwapping(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 4}, 1, 2, 3, 4)
	r.put(1, 1, 1, 2, 3, 4)
	phase := func(settled bool, members []MemberReport) Phase {
		r.leads(1, 1, 2, 1, members).Settled = settled
		r.report(1, 2, 3, 4)
		return r.progress(1).Phase
	}
	require.Equal(t, PhaseAdding, phase(true, voters(1, 2)))
	require.Equal(t, PhaseAdding, phase(false, append(voters(1, 2), learner(3, 0))))
	require.Equal(t, PhaseSwapping, phase(false, voters(1, 2, 3)))
	require.Equal(t, PhaseAdding, phase(true, voters(1, 2, 3)))
}

// Goal: a voter is behind if it is inactive or lacks entries that were applied a report interval
// ago.
func TestLaggingReplicasAreNotHealthy(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3)
	r.put(1, 1, 1, 2, 3)
	says := func(index, match uint64, answers bool) GroupProgress {
		r.after(time.Second)
		x := r.leads(1, 1, 2, 1, voters(1, 2, 3))
		x.Index, x.Members[1].Match, x.Members[1].CaughtUp = index, match, answers
		r.report(1, 2, 3)
		return r.progress(1)
	}
	require.Equal(t, PhaseOK, says(100, 100, true).Phase)
	require.Equal(t, PhaseOK, says(9000, 100, true).Phase, "a busy group")
	require.Equal(t, PhaseOK, says(20000, 9000, true).Phase)
	late := says(30000, 19999, true)
	require.Equal(t, PhaseUnderReplicated, late.Phase)
	require.Equal(t, []uint64{2}, late.Behind)
	require.Equal(t, PhaseOK, says(30000, 30000, true).Phase)
	require.Equal(t, []uint64{2}, says(30000, 30000, false).Behind)
}

// Goal: bytes, rate and remaining time refer to the missing copies. Method: one grows by 50 bytes
// per second, another one waits.
func TestProgressEstimatesCopyTime(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 2, Replicas: 1}, 1, 2)
	r.put(1, 1, 1)
	r.put(2, 1, 1)
	r.leads(1, 1, 2, 1, voters(1))
	r.leads(1, 2, 2, 1, voters(1))
	r.report(1, 2)
	r.do(Drain(r.state(), 1, false))
	r.d.cfg.MaxMoves = 1
	r.write()
	r.leads(1, 1, 2, 2, append(voters(1), learner(2, 1)))
	r.holds(2, 1, 1, 0)
	for range 11 {
		r.report(2, 1)
		r.after(time.Second)
		r.says[2][0].Bytes += 50
	}
	p := r.d.Progress(r.now, r.state())
	require.Equal(t, 2, p.Copies)
	require.Equal(t, []uint64{2000, 500, 50}, []uint64{p.Bytes, p.Done, p.Rate})
	require.Equal(t, 30*time.Second, p.Left)
	require.Equal(t, 3, p.Nodes[1].Goal, "the metadata group comes, too")
	require.Equal(t, 2, p.Nodes[1].Wanted, "and the metadata group")
	require.Equal(t, 1, p.Nodes[1].Replicas)
	require.Equal(t, 2, p.Nodes[0].Leads)

	r.pass(15, 1)
	require.Equal(t, uint64(50), r.d.Progress(r.now, r.state()).Rate, "a pause says nothing about the pace")
}

// Goal: without a measured rate the remaining time is unknown; with nothing to copy it is 0.
func TestPaceIsNotInvented(t *testing.T) {
	p := copyRate{}
	require.Equal(t, time.Duration(0), p.left(0))
	require.Negative(t, p.left(1))
	p.rate = 4
	require.Equal(t, 1500*time.Millisecond, p.left(6))
}
