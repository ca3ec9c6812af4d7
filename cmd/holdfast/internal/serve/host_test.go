package serve

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/certs"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// Goal: the disk is measured in the data directory, or above it if it does not exist yet, and
// nothing stays behind.
func TestMeasuringTheDiskLeavesNothing(t *testing.T) {
	testos.RequireServers(t)
	dir := t.TempDir()
	at, err := existing(filepath.Join(dir, "not", "there"))
	require.NoError(t, err)
	require.Equal(t, dir, at)
	times, err := timeSyncs(osio.RealFS(), at)
	require.NoError(t, err)
	require.Len(t, times, syncs)
	names, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, names)

	file := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	all := checkDisk(t.Context(), &hostNeeds{Dir: filepath.Join(file, "data")})
	require.Equal(t, verdict.Violated, outcomeOf(all))
	require.Len(t, all, 1)
}

// The disk check uses the 99th percentile, so rare slow writes do not count.
func TestSlowDisksAreAProblem(t *testing.T) {
	times := make([]time.Duration, syncs)
	for i := range times {
		times[i] = time.Millisecond
	}
	times[7] = time.Minute
	require.Equal(t, verdict.Pass, checkSyncs(times, 200*time.Millisecond).Outcome)
	times[8], times[9] = time.Minute, time.Minute
	slow := checkSyncs(times, 200*time.Millisecond)
	require.Equal(t, verdict.Violated, slow.Outcome)
	require.Contains(t, slow.Next, "--election-timeout")
}

// Goal: what a node lacks is a problem with a remedy. What is not known is neither fine nor a
// problem.
func TestLimitsOfTheMachine(t *testing.T) {
	for _, test := range []struct {
		all  []finding
		want verdict.Outcome
	}{
		{volume{free: 2 << 30}.findings("d"), verdict.Pass},
		{volume{free: 1 << 29}.findings("d"), verdict.Violated},
		{volume{free: 2 << 30, kind: "NFS"}.findings("d"), verdict.Violated},
		{checkMemory(t.Context(), &hostNeeds{Memory: 1 << 30, Available: 2 << 30}), verdict.Pass},
		{checkMemory(t.Context(), &hostNeeds{Memory: 3 << 30, Available: 2 << 30}), verdict.Violated},
		{checkMemory(t.Context(), &hostNeeds{Memory: 3 << 30}), verdict.Unknown},
		{checkFiles(t.Context(), &hostNeeds{MaxFiles: 65536}), verdict.Pass},
		{checkFiles(t.Context(), &hostNeeds{MaxFiles: 1024}), verdict.Violated},
		{checkFiles(t.Context(), &hostNeeds{}), verdict.Unknown},
	} {
		require.Equal(t, test.want, outcomeOf(test.all), test.all)
		for _, f := range test.all {
			require.Equal(t, f.Outcome == verdict.Violated, f.Next != "", f)
		}
	}
	require.Equal(t, verdict.Violated, outcomeOf([]finding{unknown(""), problem("", ""), unknown(""), fine("")}))
}

// Goal: other nodes are fine if they are members of the cluster, or not started yet. Strangers,
// and nodes with another id, are mistakes in the settings.
func TestOtherNodesAreLookedFor(t *testing.T) {
	testos.RequireServers(t)
	nobody := testport.Address(t)
	n := &hostNeeds{ID: 1, Cluster: 7, ClusterName: "mine"}
	for want, test := range map[string]struct {
		id      env.NodeID
		address string
		outcome verdict.Outcome
	}{
		"answers":                      {2, testnode.Stub(t, &kvpb.NodeStatus{Node: 2, Cluster: 7}, nil), verdict.Pass},
		"its machine responds":         {2, nobody, verdict.Pass},
		"is node 3":                    {2, testnode.Stub(t, &kvpb.NodeStatus{Node: 3, Cluster: 7}, nil), verdict.Violated},
		"has the id of this node":      {0, testnode.Stub(t, &kvpb.NodeStatus{Node: 1, Cluster: 7}, nil), verdict.Violated},
		`belongs to cluster "theirs"`:  {0, testnode.Stub(t, &kvpb.NodeStatus{Node: 2, Cluster: 8, ClusterName: "theirs"}, nil), verdict.Violated},
		"cannot be reached: dial tcp:": {2, "127.0.0.1:70000", verdict.Violated},
	} {
		if test.id == 0 {
			n.Others, n.Seeds = nil, []string{test.address}
		} else {
			n.Others, n.Seeds = map[env.NodeID]string{test.id: test.address}, nil
		}
		all := checkOthers(t.Context(), n)
		require.Len(t, all, 1)
		require.Equal(t, test.outcome, all[0].Outcome, all)
		require.Contains(t, all[0].Text, want)
	}
}

// A port is free, or the node itself uses it. Any other user is a problem.
func TestPortsOfTheNode(t *testing.T) {
	testos.RequireServers(t)
	own := testnode.Stub(t, &kvpb.NodeStatus{Node: 1, Cluster: 7}, nil)
	_, port, err := net.SplitHostPort(own)
	require.NoError(t, err)
	n := &hostNeeds{ID: 1, Cluster: 7}
	for address, want := range map[string]verdict.Outcome{
		"127.0.0.1:0": verdict.Pass, own: verdict.Pass, "127.0.0.1:x": verdict.Violated,
		testnode.Stub(t, &kvpb.NodeStatus{Node: 2, Cluster: 7}, nil): verdict.Violated,
	} {
		n.Listen = map[string]string{"--listen": address}
		require.Equal(t, want, outcomeOf(checkAddresses(t.Context(), n)), address)
	}
	require.Equal(t, verdict.Pass, n.usedPort(t.Context(), "--listen", fmt.Sprint("0.0.0.0:", port)).Outcome)
}

// Goal: a node has its own certificate, and one that lasts; without any it is open.
func TestCertificateOfTheNode(t *testing.T) {
	testos.RequireUnix(t, "file modes")
	dir := t.TempDir()
	make := func(name string, since time.Duration) string {
		made, _, err := certs.Create(certs.Options{Cluster: "mine", Nodes: []string{"1=10.0.0.1"}, Dir: filepath.Join(dir, name), CADir: filepath.Join(dir, name, "ca")}, time.Now().Add(-since))
		require.NoError(t, err)
		return made[0].Directory
	}
	readable := make("readable", 0)
	require.NoError(t, os.Chmod(filepath.Join(readable, "tls.key"), 0o644))
	for _, c := range []struct {
		node hostNeeds
		want verdict.Outcome
		text string
	}{
		{hostNeeds{ID: 1, TLSDir: make("good", 0)}, verdict.Pass, "node 1, until "},
		{hostNeeds{ID: 2, TLSDir: make("other", 0)}, verdict.Violated, "it belongs to node 1"},
		{hostNeeds{ID: 1, TLSDir: make("old", 5*365*24*time.Hour-24*time.Hour)}, verdict.Violated, "it expires on "},
		{hostNeeds{ID: 1, TLSDir: readable}, verdict.Violated, "can read its key"},
		{hostNeeds{ID: 1, TLSDir: dir}, verdict.Violated, "has no file ca.crt"},
		{hostNeeds{ID: 1, Listen: map[string]string{"--listen": "127.0.0.1:7001"}}, verdict.Pass, "none"},
		{hostNeeds{ID: 1, Listen: map[string]string{"--listen": ":7001"}}, verdict.Violated, "there is no certificate"},
		{hostNeeds{ID: 1, Listen: map[string]string{"--listen": ":7001"}, Insecure: true}, verdict.Pass, "none"},
	} {
		c.node.ClusterName = "mine"
		all := checkCertificate(t.Context(), &c.node)
		require.Len(t, all, 1)
		require.Equal(t, c.want, all[0].Outcome, all[0].Text)
		require.Contains(t, all[0].Text, c.text)
		require.Equal(t, c.want == verdict.Violated, all[0].Next != "")
	}
}
