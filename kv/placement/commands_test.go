package placement

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
)

func requireRefused(t *testing.T, err error, because string) {
	t.Helper()
	require.ErrorIs(t, err, ErrRejected)
	require.ErrorContains(t, err, because)
}

func requireNothing(t *testing.T, txn Txn, err error) {
	t.Helper()
	require.NoError(t, err)
	require.True(t, txn.Empty())
}

// Goal: a cluster is bootstrapped once, and repeating the command is harmless.
func TestBootstrapHappensOnce(t *testing.T) {
	l := newLedger(t)
	c := Cluster{Partitions: 4, Replicas: 3, Seed: 1, Name: "c"}
	first, err := Bootstrap(l.state(), c, plains(1, 2, 3))
	require.NoError(t, err)
	second, err := Bootstrap(l.state(), c, plains(2, 3, 4))
	require.NoError(t, err)
	require.True(t, l.commit(first))
	require.False(t, l.commit(second))
	txn, err := Bootstrap(l.state(), c, plains(1, 2, 3))
	requireNothing(t, txn, err)
	c.Partitions = 5
	_, err = Bootstrap(l.state(), c, plains(1, 2, 3))
	requireRefused(t, err, "the cluster exists")

	s := l.state()
	require.Equal(t, Partition{
		Group: MetaGroup, Epoch: 1, Replicas: []uint64{1, 2, 3}, Initial: []Replica{{1, 100}, {2, 200}, {3, 300}}, Version: s.Version,
	}, s.Partitions[0])
	require.Equal(t, Node{ID: 2, Address: "host2:7000", Store: 200, Weight: 100, State: Up, Version: s.Version}, s.Nodes[1])
}

// Goal: an invalid cluster is rejected. Method: one fault at a time.
func TestImpossibleClustersAreRefused(t *testing.T) {
	s := newLedger(t).state()
	good := Cluster{Partitions: 4, Replicas: 3}
	_, err := Bootstrap(s, Cluster{Partitions: 4}, plains(1))
	requireRefused(t, err, "0 replicas")
	_, err = Bootstrap(s, good, nil)
	requireRefused(t, err, "0 initial members")
	_, err = Bootstrap(s, good, plains(1, 2, 1))
	requireRefused(t, err, "listed twice")
	_, err = Bootstrap(s, good, []Node{{ID: 1, Store: 1}})
	requireRefused(t, err, "address")
	_, err = Join(s, plain(1), false, Evidence{})
	requireRefused(t, err, "not bootstrapped")
	_, err = Drain(s, 1, false)
	requireRefused(t, err, "not bootstrapped")
}

// Goal: joining again changes only the address.
func TestJoinIsIdempotent(t *testing.T) {
	l := bootstrapped(t, Cluster{Partitions: 4, Replicas: 3}, 1, 2, 3)
	txn, err := Join(l.state(), plain(2), false, Evidence{})
	requireNothing(t, txn, err)
	moved := plain(2)
	moved.Address, moved.Weight, moved.Zone = "elsewhere:1", 500, "z"
	l.do(Join(l.state(), moved, false, Evidence{}))
	require.Equal(t, "elsewhere:1", l.state().Node(2).Address)
	require.Equal(t, uint32(100), l.state().Node(2).Weight)
	require.Empty(t, l.state().Node(2).Zone)
	heavy := plain(4)
	heavy.Weight = 500
	l.do(Join(l.state(), heavy, false, Evidence{}))
	require.Equal(t, uint32(500), l.state().Node(4).Weight)
}

// Goal: another store is accepted only with rejoin, while the known one is silent, and never if it
// belongs to another node.
func TestRejoinNeedsTheFlagAndASilentStore(t *testing.T) {
	l := bootstrapped(t, Cluster{Partitions: 4, Replicas: 3}, 1, 2, 3)
	wiped := withStore(2, 201)
	_, err := Join(l.state(), wiped, false, Evidence{})
	requireRefused(t, err, "ask it to rejoin")
	_, err = Join(l.state(), wiped, true, Evidence{Answers: true})
	requireRefused(t, err, "still answers")
	l.do(Join(l.state(), wiped, true, Evidence{}))
	require.Equal(t, uint64(201), l.state().Node(2).Store)
	_, err = Join(l.state(), withStore(4, 300), true, Evidence{})
	requireRefused(t, err, "belongs to node 3")
}

// Goal: the number of nodes is limited.
func TestNodesAreBounded(t *testing.T) {
	l := bootstrapped(t, Cluster{Partitions: 4, Replicas: 3}, 1)
	for id := uint64(2); id <= MaxNodes; id++ {
		l.do(Join(l.state(), plain(id), false, Evidence{}))
	}
	_, err := Join(l.state(), plain(MaxNodes+1), false, Evidence{})
	requireRefused(t, err, "256 nodes")
}

// Goal: weight, zone and draining can be changed, idempotently, for existing nodes.
func TestNodesCanBeChanged(t *testing.T) {
	l := bootstrapped(t, Cluster{Partitions: 4, Replicas: 3}, 1, 2)
	ask := map[string]func() (Txn, error){
		"weight":  func() (Txn, error) { return SetWeight(l.state(), 2, 7) },
		"zone":    func() (Txn, error) { return SetZone(l.state(), 2, "z") },
		"drain":   func() (Txn, error) { return Drain(l.state(), 2, false) },
		"undrain": func() (Txn, error) { return Undrain(l.state(), 2) },
	}
	for _, name := range []string{"weight", "zone", "drain"} {
		l.do(ask[name]())
		txn, err := ask[name]()
		requireNothing(t, txn, err)
	}
	n := l.state().Node(2)
	require.Equal(t, []any{uint32(7), "z", Draining}, []any{n.Weight, n.Zone, n.State})
	_, err := Drain(l.state(), 1, false)
	requireRefused(t, err, "the only one")
	l.do(ask["undrain"]())
	require.Equal(t, Up, l.state().Node(2).State)
	_, err = SetWeight(l.state(), 2, 0)
	requireRefused(t, err, "weight 0")
	_, err = Undrain(l.state(), 9)
	requireRefused(t, err, "no node 9")
}

// Goal: a node is removed only if it is drained and empty, or dead, and no group needs it. Its id
// and store are never used again.
func TestRemovalIsRefusedUntilItIsSafe(t *testing.T) {
	l := bootstrapped(t, Cluster{Partitions: 4, Replicas: 3}, 1, 2, 3)
	remove := func(id uint64, force bool, about Evidence) error {
		_, err := Remove(l.state(), id, force, about)
		return err
	}
	requireRefused(t, remove(3, false, Evidence{}), "drain it first")
	requireRefused(t, remove(3, true, Evidence{}), "is still alive")
	requireRefused(t, remove(3, true, Evidence{Dead: true, Needed: []uint64{2, MetaGroup}}), "partition 2, the metadata group")
	l.do(Drain(l.state(), 3, false))
	requireRefused(t, remove(3, false, Evidence{}), "still holds the metadata group")
	l.putPartition(l.state().Partition(MetaGroup).with([]uint64{1, 2}))
	requireRefused(t, remove(3, false, Evidence{Member: []uint64{1}}), "still holds partition 1")
	requireRefused(t, remove(3, false, Evidence{Unknown: []uint64{4}}), "has no leader")
	l.do(Remove(l.state(), 3, false, Evidence{}))
	again, err := Remove(l.state(), 3, false, Evidence{})
	requireNothing(t, again, err)

	_, err = Join(l.state(), plain(3), true, Evidence{})
	requireRefused(t, err, "never used again")
	_, err = Join(l.state(), withStore(4, 300), false, Evidence{})
	requireRefused(t, err, "belongs to node 3")
	_, err = SetZone(l.state(), 3, "a")
	requireRefused(t, err, "was removed")

	l.do(Remove(l.state(), 2, true, Evidence{Dead: true}))
	requireRefused(t, remove(1, true, Evidence{Dead: true}), "the only one")
	require.Equal(t, []NodeState{Up, Removed, Removed}, slices.Collect(func(yield func(NodeState) bool) {
		for _, n := range l.state().Nodes {
			yield(n.State)
		}
	}))
}

// Goal: at the first feature level the cluster record is encoded as in older programs. At higher
// levels they reject it.
func TestFirstLevelRecordMatchesOlderPrograms(t *testing.T) {
	c := Cluster{Name: "old", Partitions: 16, Replicas: 3, Seed: 300, VirtualNodes: 64, Level: feature.LevelFirst}
	released := []byte{1, 16, 3, 64, 0xac, 2, 3, 'o', 'l', 'd'}
	require.Equal(t, released, AppendCluster(nil, &c))
	got, err := DecodeCluster(released)
	require.NoError(t, err)
	require.Equal(t, c, got)
	c.Level = 2
	require.Equal(t, []byte{2, 16, 3, 64, 0xac, 2, 3, 'o', 'l', 'd', 2, 0}, AppendCluster(nil, &c))
	require.EqualValues(t, 300, c.ID())
	c.Recovered = 5
	require.Equal(t, []byte{2, 16, 3, 64, 0xac, 2, 3, 'o', 'l', 'd', 2, 2, 5}, AppendCluster(nil, &c))
	require.EqualValues(t, 5, c.ID())
}

// Goal: all records can be written to an empty metadata group. Method: more than fit one
// transaction; then compare them, but for their versions.
func TestRecordsCanBeWrittenAgain(t *testing.T) {
	old := bootstrapped(t, Cluster{Partitions: 300, Replicas: 3}, 1, 2, 3, 4).state()
	for g := range uint64(300) {
		old.Partitions = append(old.Partitions, Partition{Group: g + 1, Epoch: g + 1, Replicas: []uint64{1 + g%4}, Initial: []Replica{{1, 100}}, Version: 1})
	}
	slices.SortFunc(old.Partitions, func(a, b Partition) int { return cmp.Compare(a.Group, b.Group) })
	l := newLedger(t)
	for _, txn := range old.Rewrite() {
		require.True(t, l.commit(txn))
	}
	got := l.state()
	require.Greater(t, got.Version, got.Partitions[0].Version)
	for _, s := range []*State{old, got} {
		s.Index, s.Version, s.Cluster.Version = 0, 0, 0
		for i := range s.Nodes {
			s.Nodes[i].Version = 0
		}
		for i := range s.Partitions {
			s.Partitions[i].Version = 0
		}
	}
	require.Equal(t, old, got)
}

// Goal: NODE-17, the level rises only when every node in service is ready, and never falls.
func TestLevelRisesWhenAllNodesAreReady(t *testing.T) {
	l := bootstrapped(t, Cluster{Partitions: 4, Replicas: 3, Level: feature.LevelFirst}, 1, 2, 3, 4)
	l.do(Remove(l.state(), 4, true, Evidence{Dead: true}))
	ready := map[uint64]bool{}
	is := func(node, _ uint64) bool { return ready[node] }
	for id := uint64(1); id <= 3; id++ {
		_, err := RaiseLevel(l.state(), feature.MaxLevel, is)
		require.ErrorIs(t, err, ErrRejected)
		require.EqualValues(t, feature.LevelFirst, l.state().Cluster.Level)
		ready[id] = true
	}
	l.do(RaiseLevel(l.state(), feature.MaxLevel, is))
	require.EqualValues(t, feature.MaxLevel, l.state().Cluster.Level)
	txn, err := RaiseLevel(l.state(), feature.LevelFirst, is)
	require.NoError(t, err)
	require.True(t, txn.Empty())
	_, err = RaiseLevel(l.state(), feature.MaxLevel+1, is)
	require.ErrorIs(t, err, ErrRejected)

	table := l.state()
	got, err := DecodeTable(AppendTable(nil, table))
	require.NoError(t, err)
	require.Equal(t, table.Cluster, got.Cluster)
}

// Goal: a forced drain is recorded until Undrain, also if a plain one follows; not at the first
// level.
func TestForcedDrainIsRecorded(t *testing.T) {
	l := bootstrapped(t, Cluster{Partitions: 4, Replicas: 3, Level: feature.LevelFirst}, 1, 2, 3)
	_, err := Drain(l.state(), 3, true)
	requireRefused(t, err, "holdfast cluster upgrade")
	l.do(RaiseLevel(l.state(), feature.MaxLevel, func(_, _ uint64) bool { return true }))
	l.do(Drain(l.state(), 3, true))
	txn, err := Drain(l.state(), 3, false)
	requireNothing(t, txn, err)
	require.True(t, l.state().Node(3).Forced)
	l.do(Undrain(l.state(), 3))
	require.False(t, l.state().Node(3).Forced)
}
