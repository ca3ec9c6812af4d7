package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// CLUS-1: each command repeats its request until it is done, and a repeated command is done at
// once. The leader needs three requests and is behind an endpoint that does not lead.
func TestCommandsRepeatUntilDone(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for _, x := range []struct{ line, request, done string }{
		{"remove 3", `{"remove":{"node":"3"}}`, "Node 3 is removed.\n"},
		{"promote 4", `{"promote":{"node":"4"}}`, "Node 4 is now a voter.\n"},
		{"demote 2", `{"demote":{"node":"2"}}`, "Node 2 is now a learner.\n"},
		{"priority 1 10", `{"setPriority":{"node":"1","priority":10}}`, "Priority of node 1 set to 10.\n"},
		{"priority 1 0", `{"setPriority":{"node":"1"}}`, "Priority of node 1 set to 0.\n"},
	} {
		c := newFakeCluster(t, 2)
		c.reply = func(n int) *kvpb.ChangeMembersResponse {
			return &kvpb.ChangeMembersResponse{Code: kvpb.Code_OK, Done: n >= 3}
		}
		out, talk := c.succeed(c.addresses(2), strings.Fields(x.line)...)
		require.Equal(t, x.done, out)
		require.Contains(t, talk, ": in progress\n")
		require.Equal(t, 1, strings.Count(talk, "\n"), "said once: %s", talk)
		require.Equal(t, 3, c.counted())
		got, err := protojson.Marshal(c.changes[0])
		require.NoError(t, err)
		require.JSONEq(t, x.request, string(got))

		out, talk = c.succeed(c.addresses(1), append([]string{"json"}, strings.Fields(x.line)...)...)
		require.JSONEq(t, `{"done":true}`, out)
		require.Empty(t, talk)
		require.Equal(t, 4, c.counted(), "done at once")
	}
}

// CLUS-3: a node is added with the log id that it reported itself.
func TestAddTakesTheStoreFromTheNode(t *testing.T) {
	c := newFakeCluster(t, 3)
	joining := c.start(4)
	for _, flags := range [][]string{{"--priority", "9"}, {"--learner"}} {
		c.changes, c.asks = nil, 0
		arg := "4=" + joining.address
		out, _ := c.succeed(c.addresses(1, 2, 3), append([]string{"add", arg}, flags...)...)
		add := c.changes[0].GetAdd()
		require.Equal(t, uint64(4), add.Node)
		require.Equal(t, joining.address, add.Address)
		require.Equal(t, uint64(104), add.Store)
		require.Equal(t, flags[0] == "--learner", add.AsLearner)
		if add.AsLearner {
			require.Equal(t, "Node 4 is now a learner.\n", out)
		} else {
			require.Equal(t, uint32(9), add.Priority)
			require.Equal(t, "Node 4 is now a voter.\n", out)
		}
		c.succeed(c.addresses(1), append([]string{"add", arg}, flags...)...)
		require.Equal(t, 2, c.counted())
	}
}

// CLUS-3: a node that does not respond, has another id or cluster, or has no log is not added, and
// the cluster gets no request.
func TestAddRejectsANodeThatDoesNotIdentifyItself(t *testing.T) {
	c := newFakeCluster(t, 1)
	joining := c.start(4)
	status := func(s *kvpb.NodeStatus) func() *kvpb.NodeStatus { return func() *kvpb.NodeStatus { return s } }
	arg := "4=" + joining.address
	for _, x := range []struct {
		arg       string
		status    func() *kvpb.NodeStatus
		endpoints []string
		code      int
		text      string
	}{
		{"4=" + testport.Address(t), nil, c.addresses(1), exit.NotApplied, "does not respond"},
		{arg, status(&kvpb.NodeStatus{Node: 5, Cluster: 7, Store: 1}), c.addresses(1), exit.Denied, "cannot add node 4 at " + joining.address + ": node 5 responds at this address"},
		{arg, status(&kvpb.NodeStatus{Node: 4, Cluster: 8, ClusterName: "other", Store: 1}), c.addresses(1), exit.Denied, `it belongs to cluster "other", the nodes at --endpoints to cluster "mine"`},
		{arg, status(&kvpb.NodeStatus{Node: 4, Cluster: 7}), c.addresses(1), exit.Denied, "the ID of its log"},
		{arg, nil, []string{testport.Address(t)}, exit.NotApplied, "none of the endpoints"},
	} {
		joining.status = x.status
		code, out, talk := c.run(testContext(t), x.endpoints, "add", x.arg)
		require.Equal(t, x.code, code, talk)
		require.Contains(t, talk, x.text)
		require.Empty(t, out)
		require.Zero(t, c.counted())
	}
}

// A request that breaks a rule ends at once with the rule and exit code 6.
func TestInvalidRequestsAreDenied(t *testing.T) {
	c := newFakeCluster(t, 1)
	c.reply = func(int) *kvpb.ChangeMembersResponse {
		return &kvpb.ChangeMembersResponse{Code: kvpb.Code_INVALID, Message: "node 9 is no member"}
	}
	c.fail(exit.Denied, "cannot remove node 9: node 9 is no member (nothing was changed)\nnext: `holdfast cluster status`",
		c.addresses(1), "remove", "9")
	require.Equal(t, 1, c.counted())
	c.transfer = func(uint64) *kvpb.TransferLeaderResponse {
		return &kvpb.TransferLeaderResponse{Code: kvpb.Code_INVALID, Message: "node 9 is no voter"}
	}
	c.fail(exit.Denied, "cannot transfer leadership: node 9 is no voter", c.addresses(1), "transfer-leader", "9")
}

// CLUS-2: after --wait or an interruption the exit code is 5, and the message says what to do.
func TestTimeIsUp(t *testing.T) { testnode.InVirtualTime(t, testTimeIsUp) }

func testTimeIsUp(t *testing.T, network testnode.Network) {
	c := newFakeClusterOn(t, 1, network)
	c.reply = func(int) *kvpb.ChangeMembersResponse {
		return &kvpb.ChangeMembersResponse{Code: kvpb.Code_OK, Message: "waiting until node 4 has caught up"}
	}
	code, out, talk := c.run(testContext(t), c.addresses(1), "promote", "4", "--wait", "300ms")
	require.Equal(t, exit.Unknown, code)
	require.Empty(t, out)
	require.Contains(t, talk, "promote node 4: waiting until node 4 has caught up\n")
	require.Contains(t, talk, "run the same command again")
	require.Contains(t, talk, "`holdfast cluster status`")
	ctx, cancel := context.WithCancel(testContext(t))
	c.reply = func(int) *kvpb.ChangeMembersResponse {
		cancel()
		return &kvpb.ChangeMembersResponse{Code: kvpb.Code_OK}
	}
	code, _, talk = c.run(ctx, c.addresses(1), "promote", "4")
	require.Equal(t, exit.Unknown, code)
	require.Contains(t, talk, "interrupted before it was confirmed")
}

// The leadership goes to the given node or to any other one. An abandoned transfer is repeated.
// Without a leader nothing is done.
func TestTransferLeader(t *testing.T) {
	t.Parallel()
	c := newFakeCluster(t, 3)
	out, _ := c.succeed(c.addresses(2), "transfer-leader", "2")
	require.Equal(t, "Node 2 is now the leader.\n", out)
	require.Equal(t, 1, c.counted())
	out, _ = c.succeed(c.addresses(2), "json", "transfer-leader", "2")
	require.JSONEq(t, `{"leader":2}`, out)
	require.Equal(t, 1, c.counted(), "it leads already")
	out, _ = c.succeed(c.addresses(1, 2, 3), "transfer-leader")
	require.Equal(t, "Node 3 is now the leader.\n", out)

	c.transfer = func(to uint64) *kvpb.TransferLeaderResponse {
		c.transfer = nil
		return &kvpb.TransferLeaderResponse{Code: kvpb.Code_UNAVAILABLE, Message: fmt.Sprintf("node %d did not take over", to)}
	}
	out, _ = c.succeed(c.addresses(3), "transfer-leader", "1")
	require.Equal(t, "Node 1 is now the leader.\n", out)

	c.leader = 0
	c.fail(exit.NotApplied, "the cluster has no leader", c.addresses(1, 2, 3), "transfer-leader")
}

// Mistakes on the command line are usage errors before anything is sent.
func TestMistakesAreUsageErrors(t *testing.T) {
	c := newFakeCluster(t, 1)
	for line, text := range map[string]string{
		"add 4":                                 "NODE=HOST:PORT",
		"add 4=nowhere":                         "NODE=HOST:PORT",
		"add 0=a:1":                             "NODE=HOST:PORT",
		"add":                                   "1 argument",
		"remove x":                              `invalid node ID "x"`,
		"remove 4294967296":                     "invalid node ID",
		"promote":                               "1 argument",
		"priority 1 256":                        "0 to 255",
		"priority 1":                            "2 arguments",
		"remove 1 --wait 0s":                    "must be positive",
		"remove 1 --endpoints nowhere":          `--endpoints: "nowhere"`,
		"status --timeout 0s":                   "must be positive",
		"status --endpoints nowhere":            `--endpoints: "nowhere"`,
		"transfer-leader none":                  "invalid node ID",
		"transfer-leader 1 --endpoints nowhere": `--endpoints: "nowhere"`,
	} {
		code, _, talk := c.run(testContext(t), c.addresses(1), strings.Fields(line)...)
		require.Equal(t, exit.Usage, code, "%s: %s", line, talk)
		require.Contains(t, talk, text, line)
	}
	require.Zero(t, c.counted())
}
