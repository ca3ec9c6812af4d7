package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Peers are parsed, and each mistake is named.
func TestPeersAreRead(t *testing.T) {
	got, err := parsePeers([]string{"1=a:1", " 2=[::1]:2"})
	require.NoError(t, err)
	require.Equal(t, map[env.NodeID]string{1: "a:1", 2: "[::1]:2"}, got)
	for pair, reason := range map[string]string{
		"a:1": "ID=HOST:PORT", "0=a:1": "ID from 1", "x=a:1": "ID=HOST:PORT", "3=a": "HOST:PORT",
		"3=a:0": "port from 1", "3=:5": "a host", "1=b:2": "duplicate node 1", "3=a:1": "the same address",
	} {
		_, err := parsePeers([]string{"1=a:1", pair})
		require.ErrorContains(t, err, reason, pair)
		require.Equal(t, exit.Usage, exit.Code(err))
	}
}

// SERVE-2: a member's response rules out an empty directory exactly if this node may have taken
// part, or is not one of the first members.
func TestEvidenceThatANodeIsNotNew(t *testing.T) {
	status := func(term, commit, match uint64, members ...*kvpb.GroupMember) *kvpb.NodeStatus {
		return &kvpb.NodeStatus{Node: 1, Groups: []*kvpb.GroupStatus{{
			Term: term, Commit: commit, Peers: []*kvpb.PeerProgress{{Node: 2, Match: 50}, {Node: 3, Match: match}}, Configuration: members,
		}}}
	}
	none := func(s *kvpb.NodeStatus, why string) {
		evidence, next := evidenceIn(&nodeReport{status: s}, 3, true)
		require.Empty(t, evidence, why)
		require.Empty(t, next)
	}
	some := func(s *kvpb.NodeStatus, say, doNext string) {
		evidence, next := evidenceIn(&nodeReport{status: s}, 3, true)
		require.Contains(t, evidence, say)
		require.Contains(t, next, doNext)
	}
	none(status(0, 0, 0), "nothing happened")
	none(status(5, 0, 0), "elections before anything was committed")
	none(status(2, 100, 0), "the first leader never heard of it")
	none(status(2, 100, 0, &kvpb.GroupMember{Node: 1}, &kvpb.GroupMember{Node: 3}), "it is a member from the beginning on")
	some(status(2, 100, 1), "acknowledge entries up to 1", "--rejoin")
	some(status(3, 100, 0), "in term 3 with 100 entries", "--rejoin")
	some(status(2, 9, 0, &kvpb.GroupMember{Node: 3, Generation: 2}), "added in generation 2", "--rejoin")
	some(status(2, 9, 0, &kvpb.GroupMember{Node: 1}), "not a member", "--join")
}

// mute is a reachable node that does not report what it knows.
type mute struct {
	kvpb.UnimplementedClusterServer
}

// SERVE-2: only an unreachable node counts as silent. A reachable node that does not respond
// prevents a node with an empty directory from starting as a new one.
func TestOnlyUnreachableNodesAreSilent(t *testing.T) {
	testsize.Require(t, testsize.Full)
	patience := askTimeout
	askTimeout = 0
	t.Cleanup(func() { askTimeout = patience })
	l := testport.Listen(t)
	address := l.Addr().String()
	o := oneNode(t)
	o.peers = append(o.peers, "2="+address)
	cfg := configOf(t, &o)
	fresh := func() error {
		_, err := o.mayBeEmpty(t.Context(), &cfg)
		return err
	}
	require.ErrorContains(t, fresh(), "the node at "+address+" is reachable", "it accepts connections")

	stop := grpctest.Serve(t, l, func(s *grpc.Server) { kvpb.RegisterClusterServer(s, mute{}) })
	err := fresh()
	stop()
	require.ErrorContains(t, err, "the node at "+address+" is reachable")
	require.Contains(t, exit.Text(err), "--new")
	require.NoError(t, fresh(), "nobody is there any more")
}

// oneNode has the options of a cluster of one node on a free port.
func oneNode(t *testing.T) options {
	t.Helper()
	testos.RequireServers(t)
	address := testport.Address(t)
	return options{
		id: 1, listen: address, peers: []string{"1=" + address}, compact: "0", data: filepath.Join(t.TempDir(), "d"), cluster: "c", fresh: freshAuto,
		logLevel: "error", logFormat: "text", gcPercent: 100, memory: "0", cache: autoSize,
	}
}

func streams(talk *bytes.Buffer) *style.Streams { return &style.Streams{Out: talk, Err: talk} }

// configOf returns the configuration of a node with valid options.
func configOf(t *testing.T, o *options) server.Config {
	t.Helper()
	cfg, err := o.serverConfig(streams(&bytes.Buffer{}))
	require.NoError(t, err)
	return cfg
}

// requireUsageError checks that the options are rejected with a reason and a remedy.
func requireUsageError(t *testing.T, o options, reason string) {
	t.Helper()
	_, err := o.serverConfig(streams(&bytes.Buffer{}))
	require.ErrorContains(t, err, reason)
	require.Equal(t, exit.Usage, exit.Code(err), reason)
	require.Contains(t, exit.Text(err), "next: ")
}

// startAndStop runs a node whose context has already ended, as after SIGTERM.
func startAndStop(t *testing.T, o options) error {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return run(ctx, &style.Streams{Out: t.Output(), Err: t.Output()}, o)
}

// SERVE-1: when its context ends (SIGTERM) a node stops gracefully and successfully, and it starts
// again on its data.
func TestSignalEndsANodeInOrder(t *testing.T) {
	o := oneNode(t)
	require.NoError(t, startAndStop(t, o))
	o.fresh = freshNo
	require.NoError(t, startAndStop(t, o))
	names, err := os.ReadDir(o.data)
	require.NoError(t, err)
	require.NotEmpty(t, names)
}

// Whatever prevents a node from starting is reported with the next step, and changes nothing: a
// used port, a wrongly empty directory, a directory of another node or cluster. Other peers do not
// matter.
func TestStartFailuresAreExplained(t *testing.T) {
	o := oneNode(t)
	l, err := net.Listen("tcp", o.listen)
	require.NoError(t, err)
	err = startAndStop(t, o)
	require.ErrorIs(t, err, server.ErrAddressInUse)
	require.Equal(t, exit.Failure, exit.Code(err))
	require.NoError(t, l.Close())

	o.fresh = freshNo
	err = startAndStop(t, o)
	require.ErrorIs(t, err, datadir.ErrEmpty)
	require.Contains(t, exit.Text(err), "--new")
	require.Contains(t, exit.Text(err), "--rejoin")

	alone := o
	alone.fresh, alone.peers = freshAuto, nil
	err = startAndStop(t, alone)
	require.ErrorContains(t, err, "neither --peers nor --join names its cluster", "a member without its disk must not begin a cluster of its own")
	for _, way := range []string{"--peers", "--join", "--rejoin", "--new"} {
		require.Contains(t, exit.Text(err), way)
	}
	require.NoDirExists(t, o.data)

	o.fresh = freshYes
	require.NoError(t, startAndStop(t, o))
	other := o
	other.cluster = "other"
	require.ErrorIs(t, startAndStop(t, other), datadir.ErrOtherCluster)
	other = o
	other.id = 2
	require.ErrorIs(t, startAndStop(t, other), datadir.ErrOtherNode)
	other = o
	other.peers = []string{"2=" + testport.Address(t)}
	require.NoError(t, startAndStop(t, other), "--peers only helps to find the others")
	require.NoError(t, startAndStop(t, o))
	alone.peers = nil
	require.NoError(t, startAndStop(t, alone), "its data says who the members are")

	o.fresh = "perhaps"
	require.Equal(t, exit.Usage, exit.Code(startAndStop(t, o)))
}

// A used port is reported with the hint. Other errors keep their text.
func TestExplainAddsTheHintOfTheCaller(t *testing.T) {
	err := Explain(fmt.Errorf("node 1: %w", &server.ListenError{Address: "a:1", Reason: server.ErrAddressInUse}), "use --port")
	require.Contains(t, exit.Text(err), "next: use --port")
	require.NotContains(t, exit.Text(Explain(errors.New("odd"), "use --port")), "use --port")
	require.NoError(t, Explain(nil, ""))
}

// An address for Redis clients that other machines reach is a mistake unless the node is open on
// purpose.
func TestRedisClientsAreServedOpenlyOnlyOnPurpose(t *testing.T) {
	o := options{redis: "0.0.0.0:6379"}
	require.Equal(t, exit.Usage, exit.Code(o.checkRedis()))
	o.insecure = true
	require.NoError(t, o.checkRedis())
	o = options{redis: "0.0.0.0:6379", tlsDir: "d"}
	require.NoError(t, o.checkRedis())
	o.tlsOptional = true
	require.NoError(t, o.checkRedis(), "existing clients must keep their access while a cluster is made secure")
	o.redis = "6379"
	require.Equal(t, exit.Usage, exit.Code(o.checkRedis()))
}

// systemd must try again if a name does not resolve yet.
func TestAnUnresolvedNameIsNoUsageError(t *testing.T) {
	unresolved := fmt.Errorf("invalid: %w", &net.DNSError{Err: "no such host", Name: "node1.test"})
	require.Equal(t, exit.Failure, exit.Code(clientAddressError(EtcdFlag, unresolved, "")))
	require.Equal(t, exit.Usage, exit.Code(clientAddressError(EtcdFlag, errors.New("exposed"), "")))
}
