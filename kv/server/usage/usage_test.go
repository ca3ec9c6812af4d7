package usage

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// fakeNode is node 1. It leads partition 1 and the metadata group, and follows in partition 2. Each
// entry adds a key, and takes a byte of the disk.
type fakeNode struct {
	meter *Meter

	mu               sync.Mutex
	applied, replica uint64
	// spent is the total duration of all counts.
	spent time.Duration
}

// startNode starts a node whose counts and disk measurements take the given time.
func startNode(t *testing.T, cost time.Duration) *fakeNode {
	n := &fakeNode{applied: 1, replica: 1}
	wait := func() {
		select {
		case <-time.After(cost):
		case <-t.Context().Done():
		}
	}
	n.meter = New(Sources{
		CountKeys: func(context.Context, uint64) (machine.KeyCount, error) {
			defer wait()
			n.mu.Lock()
			defer n.mu.Unlock()
			n.spent += cost
			return machine.KeyCount{Owner: raft.ReplicaID(n.replica), Index: n.applied, Keys: n.applied}, nil
		},
		DirSize: func() (uint64, error) {
			wait()
			return 7, nil
		},
		DiskSpace: func() *kvpb.DiskUsage {
			n.mu.Lock()
			defer n.mu.Unlock()
			return &kvpb.DiskUsage{Free: 100 - n.applied}
		},
	})
	go n.meter.Run(t.Context())
	return n
}

// status applies some entries, and returns the status with its measurements.
func (n *fakeNode) status(t *testing.T, entries uint64) *kvpb.NodeStatus {
	n.mu.Lock()
	n.applied += entries
	s := &kvpb.NodeStatus{Node: 1, Groups: []*kvpb.GroupStatus{
		{Group: 1, LeaderNode: 1}, {Group: 2, LeaderNode: 2}, {Group: placement.MetaGroup, LeaderNode: 1},
	}}
	for _, g := range s.Groups {
		g.Applied, g.Replica = n.applied, n.replica
	}
	n.mu.Unlock()
	n.meter.Add(t.Context(), s)
	return s
}

func (n *fakeNode) timeSpent() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.spent
}

// USAGE-1, and USAGE-2 for a small node: its counts are current.
func TestOnlyChangedReplicasAreCountedOnDemand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, time.Millisecond)
		time.Sleep(time.Hour)
		require.Zero(t, n.timeSpent())
		for _, entries := range []uint64{0, 0, 5, 0} {
			s := n.status(t, entries)
			for _, g := range s.Groups[:2] {
				require.Equal(t, []uint64{g.Applied, 0}, []uint64{g.KeyCount.Keys, g.KeyCount.AgeMs})
			}
			require.Nil(t, s.Groups[2].KeyCount)
			require.EqualValues(t, 7, s.Disk.Used)
			require.Equal(t, 100-s.Groups[0].Applied, s.Disk.Free)
		}
		require.Equal(t, 4*time.Millisecond, n.timeSpent())
	})
}

// USAGE-2: a large node that is asked every second stays within its budget, and still renews its
// counts.
func TestCountingStaysWithinItsBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost = 2 * time.Second
		n, start := startNode(t, cost), time.Now()
		var s *kvpb.NodeStatus
		for time.Since(start) < time.Hour {
			s = n.status(t, 1)
			time.Sleep(time.Second)
		}
		require.LessOrEqual(t, n.timeSpent(), time.Hour/budgetShare+maxCredit+cost)
		require.Positive(t, s.Groups[0].KeyCount.AgeMs)
		require.LessOrEqual(t, time.Duration(s.Groups[0].KeyCount.AgeMs)*time.Millisecond, (budgetShare+5)*cost)

		n.mu.Lock()
		n.replica += 1 << 32
		n.mu.Unlock()
		require.Nil(t, n.status(t, 0).Groups[0].KeyCount, "a new replica has no count yet")
		time.Sleep(10 * cost)
		require.NotNil(t, n.status(t, 0).Groups[0].KeyCount, "its first count does not wait for the budget")
	})
}

// USAGE-3.
func TestAHangingDiskDoesNotBlockTheStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, time.Hour)
		for range 3 {
			start := time.Now()
			s := n.status(t, 1)
			require.LessOrEqual(t, time.Since(start), maxWait)
			require.Nil(t, s.Disk)
			require.Nil(t, s.Groups[0].KeyCount)
		}
	})
}

// USAGE-4.
func TestSumTakesTheNewestCountOfEachPartition(t *testing.T) {
	replica := func(partition, index, keys uint64, role kvpb.MemberRole) *kvpb.GroupStatus {
		return &kvpb.GroupStatus{
			Group: partition, Replica: 1, Configuration: []*kvpb.GroupMember{{Replica: 1, Role: role}},
			KeyCount: &kvpb.KeyCount{Index: index, Keys: keys, Expiring: 1, Bytes: 10 * keys, AgeMs: index},
		}
	}
	const voter, learner = kvpb.MemberRole_VOTER, kvpb.MemberRole_LEARNER
	statuses := []*kvpb.NodeStatus{
		{Groups: []*kvpb.GroupStatus{replica(1, 5, 100, voter), replica(2, 9, 20, voter), replica(placement.MetaGroup, 1, 1000, voter)}},
		nil,
		{Groups: []*kvpb.GroupStatus{replica(1, 6, 3, voter), replica(2, 8, 100, voter), replica(3, 0, 0, learner), {Group: 4}}},
	}
	require.Equal(t, Totals{Keys: 23, Expiring: 2, Bytes: 230, Missing: 2, Age: 9 * time.Millisecond}, Sum(statuses, 4))
}

func TestDirSizeIncludesSubdirectories(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "a", "b"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "one"), make([]byte, 100), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a", "b", "two"), make([]byte, 23), 0o600))
	size, err := DirSize(osio.RealFS(), dir)
	require.NoError(t, err)
	require.EqualValues(t, 123, size)
}
