package cluster

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server/usage"
)

// keyspaceNode returns the status of a node that leads a partition with one keyspace. A port is
// written as NAME=PORT, followed by ! if it is confirmed, or by ? if it refuses its clients.
func keyspaceNode(id uint64, k *kvpb.KeyspaceUsage, ports string) *kvpb.NodeStatus {
	s := &kvpb.NodeStatus{Node: id, Cluster: 7, ClusterName: "mine", Level: feature.MaxLevel, MaxLevel: feature.MaxLevel}
	s.Groups = []*kvpb.GroupStatus{{
		Group: 1, Role: "leader", LeaderNode: id, Replica: id, Configuration: []*kvpb.GroupMember{{Node: id, Replica: id}},
		Keyspaces: &kvpb.KeyspaceList{All: []*kvpb.KeyspaceUsage{k}},
	}}
	for text := range strings.FieldsSeq(ports) {
		name, number, _ := strings.Cut(strings.TrimRight(text, "!?"), "=")
		port := &kvpb.EtcdPort{Keyspace: name, Url: "http://127.0.0.1:" + number, Confirmed: strings.HasSuffix(text, "!")}
		if strings.HasSuffix(text, "?") {
			port.Refusal = "why"
		}
		s.EtcdPorts = append(s.EtcdPorts, port)
	}
	return s
}

// CLUS-11: ports are a problem only if they refuse clients, or contradict each other unconfirmed.
func TestPortsOfKeyspacesAreCompared(t *testing.T) {
	const none, partly = "^$", "^keyspace pg is served only by node 1:"
	for _, test := range []struct{ first, second, problem, warning string }{
		{"pg=1", "pg=1", none, none},
		{"pg=1", "pg=2", none, none},
		{"", "", none, none},
		{"pg=1 k8s=1", "k8s=1 pg=1", none, none},
		{"pg=1", "", none, partly},
		{"pg=1", "gp=1!", none, partly},
		{"pg=1", "gp=1", `^port 1 serves different keyspaces \(gp on node 2; pg on node 1\).*$`, partly},
		{"pg=1 k8s=2", "pg=2 k8s=1", "^port 1 .*\nport 2 .*$", none},
		{"pg=1", "gp=1?", "^node 2 refuses the clients of keyspace gp at http://127.0.0.1:1: why$", partly},
	} {
		pg := &kvpb.KeyspaceUsage{Name: "pg"}
		s := surveyKeyspaces([]nodestatus.Report{
			{Status: keyspaceNode(1, pg, test.first)},
			{Status: keyspaceNode(2, pg, test.second)},
			{Status: &kvpb.NodeStatus{Node: 3, MaxLevel: feature.LevelKeyspaces}}, // too old to report ports
			{}, // down
		}, 1)
		require.Regexp(t, test.problem, strings.Join(texts(s.problems()), "\n"), test)
		require.Regexp(t, test.warning, strings.Join(s.warnings(), "\n"), test)
	}
}

// CLUS-11: a keyspace fails the check only while it rejects requests.
func TestCheckReportsTheStateOfAKeyspace(t *testing.T) {
	for _, test := range []struct {
		keyspace *kvpb.KeyspaceUsage
		code     int
		want     string
	}{
		{&kvpb.KeyspaceUsage{Name: "pg", Bytes: 79, HistoryBytes: 20, Quota: 100}, 0, "OK: cluster mine: 1 member; 1 keyspace\n"},
		{&kvpb.KeyspaceUsage{Name: "pg", Bytes: 80, Quota: 100}, 0, "; warning: keyspace pg is nearly full (80 B of 100 B)"},
		{&kvpb.KeyspaceUsage{Name: "pg", Bytes: 100, Quota: 100, Full: true}, exit.Violation, "keyspace pg is full"},
		{&kvpb.KeyspaceUsage{Name: "pg", Loading: true}, exit.Violation, "keyspace pg is closed"},
	} {
		c := newFakeCluster(t, 1)
		c.nodes[1].status = func() *kvpb.NodeStatus { return keyspaceNode(1, test.keyspace, "pg=1") }
		code, out := checked(testContext(t), style.Text, c.addresses(1)...)
		require.Equal(t, test.code, code, out)
		require.Contains(t, out, test.want)
	}
}

// CLUS-10: the totals have the newest figures of each keyspace once, and say what they lack.
func TestTotalsIncludeKeyspaces(t *testing.T) {
	newest := keyspaceNode(2, &kvpb.KeyspaceUsage{Name: "pg", Keys: 20, Bytes: 300}, "")
	newest.Groups[0].Keyspaces.Index = 9
	reports := []nodestatus.Report{{Status: keyspaceNode(1, &kvpb.KeyspaceUsage{Name: "pg", Keys: 5}, "")}, {Status: newest}}
	s := surveyKeyspaces(reports, 1)
	totals := keyTotals(usage.Totals{Keys: 1, Bytes: 10}, &s, 1)
	require.Equal(t, "21", totals[0].Text)
	require.Equal(t, "310 B", totals[1].Text)

	s = surveyKeyspaces(reports, 2)
	require.Equal(t, "≥ 21", keyTotals(usage.Totals{Keys: 1}, &s, 2)[0].Text)
	require.Equal(t, "pg (20 keys, 300 B), unknown for 1 partition", s.line())
}
