package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// measuredNode returns the status of a healthy node with 1,000 keys in each of its partitions.
func measuredNode(id uint64, partitions ...uint64) *kvpb.NodeStatus {
	s := &kvpb.NodeStatus{
		Node: id, Version: "v2", TableVersion: 1, Disk: &kvpb.DiskUsage{Used: 1 << 20, Free: (50 - id) << 30, Size: 100 << 30},
		Security: &kvpb.Security{Tls: true, CertificateExpires: time.Now().AddDate(1, 0, 0).Unix()},
	}
	for _, p := range partitions {
		s.Groups = append(s.Groups, &kvpb.GroupStatus{
			Group: p, Replica: id, Configuration: []*kvpb.GroupMember{{Replica: id, Role: kvpb.MemberRole_VOTER}},
			KeyCount: &kvpb.KeyCount{Keys: 1000, Expiring: 1, Bytes: 2048},
		})
	}
	return s
}

// overviewOf returns the overview of a healthy placement with two nodes and two partitions.
func overviewOf(statuses ...*kvpb.NodeStatus) (o *Overview, totals []string) {
	both := []uint64{1, 2}
	p := &Placement{Driver: 1, Partitions: 2, Replicas: 2}
	for _, id := range both {
		p.Nodes = append(p.Nodes, PlacedNode{Node: id, State: stateUp})
		p.Groups = append(p.Groups, PlacedGroup{Group: id, Wanted: both, Holds: both, Leader: id, Phase: phaseOK})
	}
	var reports []nodestatus.Report
	for _, s := range statuses {
		reports = append(reports, nodestatus.Report{Status: s})
	}
	o = overview(p, summarize(p, reports))
	o.addResources(p, reports, time.Now())
	for _, x := range o.Totals {
		totals = append(totals, x.Text+" | "+x.Note)
	}
	return o, totals
}

func TestTotalsCountEachPartitionOnce(t *testing.T) {
	o, totals := overviewOf(measuredNode(1, 1, 2), measuredNode(2, 1, 2))
	require.Equal(t, []string{
		"2,000 | 2 with a TTL or lease", "4.0 KiB | keys and values, one replica", "2.0 MiB | all replicas and logs", "48.0 GiB | 48% of the disk of node 2",
	}, totals)
	require.Equal(t, "1,000 keys, 2.0 KiB", o.Groups[0].Contents)
	require.Empty(t, o.Problems)
	require.NotEmpty(t, o.Health)
}

// CLUS-10: what older or dead nodes do not report is unknown.
func TestUnreportedResourcesAreUnknown(t *testing.T) {
	old := &kvpb.NodeStatus{Node: 2, Version: "v1", TableVersion: 1}
	o, totals := overviewOf(measuredNode(1, 1), old)
	require.Equal(t, []string{"≥ 1,000 | unknown for 1 of 2 partitions", "≥ 2.0 KiB | unknown for 1 of 2 partitions", "≥ 1.0 MiB | unknown for 1 of 2 nodes"}, totals[:3])
	require.Equal(t, []string{"the nodes run different versions: v1 on node 2; v2 on node 1"}, texts(o.Problems))
	require.Equal(t, "size unknown", o.Groups[1].Contents)

	o, _ = overviewOf(old, nil)
	for _, x := range o.Totals {
		require.Equal(t, unknown, x.Text, x.Name)
	}
	missing := Reading{unknown, LevelOK}
	require.Equal(t, Resources{missing, missing, missing, missing}, o.Nodes[0].Resources)
	require.Equal(t, Resources{Reading{"v1", LevelOK}, missing, missing, Reading{"no TLS", LevelOK}}, o.Nodes[1].Resources)
}

// CLUS-10: a full disk and an expiring certificate are problems. A certificate is first a warning.
func TestFullDisksAndExpiringCertificatesAreProblems(t *testing.T) {
	one, two := measuredNode(1), measuredNode(2)
	one.Disk.Free = 4 << 30
	two.Disk.Free, two.Disk.Size = 900<<20, 2<<30
	one.Security.CertificateExpires = time.Now().Add(45 * 24 * time.Hour).Unix()
	two.Security.CertificateExpires = time.Now().Add(84 * time.Hour).Unix()
	o, _ := overviewOf(one, two)
	require.Len(t, o.Problems, 3)
	require.Equal(t, "the disk of node 1 is nearly full: 4.0 GiB of 100.0 GiB free", o.Problems[0].Text)
	require.Contains(t, o.Problems[1].Text, "node 2 is nearly full")
	require.Regexp(t, `expires soon: [-\d]+ \(in 3 days\) on node 2$`, o.Problems[2].Text)
	require.Len(t, o.Warnings, 2)
	require.Contains(t, o.Warnings[0], "node 1")
	require.Contains(t, o.Warnings[1], "2 replicas")
	require.Equal(t, []Level{LevelWarning, LevelBad}, []Level{o.Nodes[0].Certificate.Level, o.Nodes[1].Certificate.Level})
	require.Empty(t, o.Health)
}

func TestReplicasHaveRoles(t *testing.T) {
	p := &Placement{Nodes: []PlacedNode{{Node: 1}, {Node: 2}, {Node: 3, Dead: true}, {Node: 4}, {Node: 5}}}
	g := &PlacedGroup{Holds: []uint64{5, 3, 2, 1}, Wanted: []uint64{4, 2, 1}, Behind: []uint64{5}, Leader: 2}
	require.Equal(t, []ReplicaCell{{1, "follower"}, {2, "leader"}, {3, "behind"}, {4, "planned"}, {5, "behind"}}, p.replicaCells(g))
	require.Equal(t, []ReplicaCell{{1, "follower"}, {3, "behind"}}, p.replicaCells(&PlacedGroup{Wanted: []uint64{1, 3}}), "without the driver")
}

// CLUS-9: the samples of a node outlive the node and its restart, once each and for an hour.
func TestHistoryOutlivesANode(t *testing.T) {
	var h History
	start := time.Now()
	merge := func(at time.Duration, responds bool, agesMS ...uint64) (ages []uint64) {
		var fresh *kvpb.RecentResponse
		if responds {
			fresh = &kvpb.RecentResponse{}
			for _, age := range agesMS {
				fresh.Samples = append(fresh.Samples, &kvpb.Sample{AgeMs: age, LengthMs: 10_000})
			}
		}
		for _, s := range h.merge(1, fresh, start.Add(at)).GetSamples() {
			ages = append(ages, s.AgeMs)
		}
		return ages
	}
	require.Empty(t, merge(0, false))
	require.Equal(t, []uint64{10_000, 0}, merge(0, true, 10_000, 0))
	require.Equal(t, []uint64{19_700, 9_700}, merge(10*time.Second, true, 19_700, 9_700), "a slow response duplicates nothing")
	require.Equal(t, []uint64{69_700, 59_700}, merge(time.Minute, false))
	require.Equal(t, []uint64{69_700, 59_700}, merge(time.Minute, true), "restarted")
	require.Equal(t, []uint64{79_700, 69_700, 0}, merge(70*time.Second, true, 0))
	require.Equal(t, []uint64{3_590_000}, merge(61*time.Minute, false))
	h.keepOnly(nil)
	require.Empty(t, merge(61*time.Minute, false))
}
