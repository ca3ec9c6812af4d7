package nodestatus

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestUnreachableNodeIsReportedWithTheCause(t *testing.T) {
	testos.RequireUnix(t, "the error ECONNREFUSED")
	require.Equal(t, []Node{{Endpoint: "127.0.0.1:1", Error: syscall.ECONNREFUSED.Error()}}, Collect(t.Context(), []string{"127.0.0.1:1"}))
}

// A node with two addresses is shown once.
func TestNodesAreShownOnce(t *testing.T) {
	node := func(id uint64, endpoint string) Report {
		return Report{Endpoint: endpoint, Status: &kvpb.NodeStatus{Node: id}}
	}
	down := Report{Endpoint: "d", Err: errors.New("down")}
	got := dropDuplicates([]Report{node(1, "a"), node(1, "b"), node(2, "c"), down, down})
	require.Equal(t, []Report{node(1, "a"), node(2, "c"), down, down}, got)
}

// A node with many groups has one line, which sums them up. JSON has all of them.
func TestStatusOfNodesWithPartitionsIsALineEach(t *testing.T) {
	node := func(id uint64, change func(*kvpb.NodeStatus)) Report {
		s := &kvpb.NodeStatus{Node: id, Sharded: true, TableVersion: 41, UptimeMs: 61_500, Groups: []*kvpb.GroupStatus{
			{Group: 1, Role: "leader"}, {Group: 2, Role: "follower"}, {Group: 7, Role: "leader"}, {Group: placement.MetaGroup, Role: "follower"},
		}}
		change(s)
		return Report{Endpoint: fmt.Sprintf("n%d:1", id), Status: s}
	}
	reports := []Report{
		node(1, func(*kvpb.NodeStatus) {}),
		node(2, func(s *kvpb.NodeStatus) { s.Groups = s.Groups[:2]; s.Failure = "no space left on device" }),
		node(3, func(s *kvpb.NodeStatus) { s.Groups = nil; s.TableVersion = 0 }),
		node(4, func(s *kvpb.NodeStatus) { s.Groups = nil; s.Refused = "refused: node 4 was removed" }),
		node(5, func(s *kvpb.NodeStatus) {
			s.Groups = nil
			s.Health, s.HealthReason = kvpb.Health_REJOINING, "the log is damaged"
		}),
		{Endpoint: "n6:1", Err: errors.New("connection refused")},
	}
	var out strings.Builder
	require.NoError(t, PrintTable(&out, Summaries(reports)))
	require.Equal(t, ""+
		"NODE  ENDPOINT  STATE      PARTITIONS    METADATA  TABLE  UPTIME  NOTE\n"+
		"1     n1:1      up         leads 2 of 3  follower  41     1m1s\n"+
		"2     n2:1      failed     leads 1 of 2  -         41     1m1s    no space left on device\n"+
		"3     n3:1      joining    leads 0 of 0  -         none   1m1s    waiting to hear from the other nodes of its cluster\n"+
		"4     n4:1      refused    leads 0 of 0  -         41     1m1s    node 4 was removed\n"+
		"5     n5:1      rejoining  leads 0 of 0  -         41     1m1s    the log is damaged\n"+
		"-     n6:1      no answer  -             -         -      -       connection refused\n", out.String())
	data, err := json.Marshal(reports[0].Summary())
	require.NoError(t, err)
	require.Contains(t, string(data), `"sharded":true,"table_version":41,"groups":[{"group":1,"role":"leader",`)
	require.Contains(t, string(data), `{"group":4294967296,"metadata":true,"role":"follower"`)
}
