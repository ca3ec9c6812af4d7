package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// metaRig is a cluster whose metadata group is on the nodes at; all nodes report.
func metaRig(t *testing.T, at []uint64, ids ...uint64) *rig {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, ids...)
	r.put(MetaGroup, 2, at...)
	r.leads(at[0], MetaGroup, 2, 2, voters(at...))
	r.report(ids...)
	return r
}

func (r *rig) metaGoal() []uint64 {
	r.step()
	return r.observe().metaGoal(r.state().Partition(MetaGroup))
}

// Goal: the metadata group has 1, 3 or 5 voters, by the number of nodes that are up.
func TestMetadataGroupGrowsWithTheCluster(t *testing.T) {
	ids := []uint64{1, 2, 3, 4, 5, 6, 7}
	for n, want := range []int{1, 1, 3, 3, 5, 5, 5} {
		r := metaRig(t, []uint64{1}, ids[:n+1]...)
		require.Len(t, r.metaGoal(), want, "%d nodes", n+1)
		require.Equal(t, uint64(1), r.metaGoal()[0])
	}
	r := metaRig(t, []uint64{1}, 1, 2, 3)
	require.Contains(t, r.write(), uint64(1), "the partition is created first")
	require.Equal(t, map[uint64][]uint64{MetaGroup: {1, 2, 3}}, r.write())
}

// Goal: live members stay; others are replaced if possible; the number stays odd.
func TestMetadataGroupKeepsThoseThatLive(t *testing.T) {
	r := metaRig(t, []uint64{4, 2, 3}, 1, 2, 3, 4)
	require.Equal(t, []uint64{4, 2, 3}, r.metaGoal())
	r.do(Drain(r.state(), 2, false))
	require.Equal(t, []uint64{4, 3, 1}, r.metaGoal())
	r.do(Drain(r.state(), 3, false))
	require.Equal(t, []uint64{4, 1, 2}, r.metaGoal(), "two are up, and 2 has no other place")
	r.do(Drain(r.state(), 2, true))
	require.Equal(t, []uint64{4, 1, 3}, r.metaGoal())
	r.do(Drain(r.state(), 3, true))
	require.Equal(t, []uint64{4, 1}, r.metaGoal(), "as many as are up")

	r = metaRig(t, []uint64{1, 2, 3}, 1, 2, 3)
	r.pass(10, 1, 2)
	require.Equal(t, []uint64{1, 2, 3}, r.metaGoal())

	r = metaRig(t, []uint64{1}, 1, 2, 3)
	r.pass(10, 1, 2)
	require.Equal(t, []uint64{1}, r.metaGoal(), "2 alone would only be one more that must not fail")

	r = metaRig(t, []uint64{1, 2, 3, 4, 5}, 1, 2, 3, 4, 5)
	r.pass(10, 1, 3, 5)
	require.Equal(t, []uint64{1, 3, 5}, r.metaGoal())
}

// Goal: the metadata group does not shrink while expected initial members may be late.
func TestMetadataGroupWaitsForNodesThatAreExpected(t *testing.T) {
	r := metaRig(t, []uint64{1, 2, 3}, 1, 2, 3)
	r.d.cfg.Expect, r.d.cfg.ExpectFor = 3, 30*time.Second
	r.do(Drain(r.state(), 3, false))
	r.pass(29, 1, 2)
	require.Equal(t, []uint64{1, 2, 3}, r.metaGoal())
	r.pass(1, 1, 2)
	require.Equal(t, []uint64{1, 2, 3}, r.metaGoal(), "3 has no other place")
	r.do(Drain(r.state(), 3, true))
	require.Equal(t, []uint64{1, 2}, r.metaGoal())
}

// Goal: the metadata group is spread over zones, also over later ones, and then stays.
func TestMetadataGroupIsSpreadOverZones(t *testing.T) {
	r := metaRig(t, []uint64{1, 2, 3}, 1, 2, 3, 4)
	require.Equal(t, []uint64{1, 2, 3}, r.metaGoal())
	for id, zone := range map[uint64]string{1: "a", 2: "a", 3: "a", 4: "b"} {
		r.do(SetZone(r.state(), id, zone))
	}
	require.Equal(t, []uint64{1, 2, 4}, r.metaGoal())
	r.do(SetZone(r.state(), 3, "c"))
	require.Equal(t, []uint64{1, 3, 4}, r.metaGoal())
	r.put(MetaGroup, 3, 1, 3, 4)
	require.Equal(t, []uint64{1, 3, 4}, r.metaGoal())
}
