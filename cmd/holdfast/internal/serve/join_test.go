package serve

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server"
)

// working is the status of a member of cluster c, whose members are nodes 1 and 2 and the given
// ones.
func working(more ...uint64) *kvpb.NodeStatus {
	group := &kvpb.GroupStatus{Group: 1, Term: 2, Commit: 9}
	for _, id := range append([]uint64{1, 2}, more...) {
		group.Configuration = append(group.Configuration, &kvpb.GroupMember{Node: id})
	}
	return &kvpb.NodeStatus{
		Node: 1, Cluster: server.ClusterID("c"), ClusterName: "c", Groups: []*kvpb.GroupStatus{group},
		Members: []*kvpb.Member{{Node: 1}, {Node: 2}},
	}
}

// joining are the options of node 7 that joins with an empty directory.
func joining(t *testing.T, at ...string) options {
	o := oneNode(t)
	o.id, o.peers, o.join = 7, nil, at
	return o
}

// SERVE-3: a node joins only a cluster with its name that responds and does not have it as a
// member, and --rejoin requires that it is a member. All others are rejected with the remedy, and
// nothing is created.
func TestJoiningIsRejectedIfItCannotSucceed(t *testing.T) {
	other := working()
	other.Cluster, other.ClusterName = server.ClusterID("theirs"), "theirs"
	waiting := &kvpb.NodeStatus{Node: 5, Cluster: server.ClusterID("c"), ClusterName: "c"}
	twin := working()
	twin.Node = 7
	for name, test := range map[string]struct {
		status    *kvpb.NodeStatus
		rejoin    bool
		say, next string
	}{
		"another cluster":     {other, false, `belongs to cluster "theirs", this node to cluster "c"`, "--cluster"},
		"a member already":    {working(7), false, "node 7 is already a member", "--rejoin"},
		"itself":              {twin, false, "is node 7 itself", "--id"},
		"no cluster yet":      {waiting, false, "none of the nodes at --join is a member", "--join"},
		"rejoin, a stranger":  {working(), true, "node 7 is not a member", "holdfast cluster add"},
		"rejoin, other names": {other, true, `belongs to cluster "theirs"`, "--cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			o := joining(t, testnode.Stub(t, test.status, nil))
			o.rejoin = test.rejoin
			err := run(t.Context(), streams(&bytes.Buffer{}), o)
			require.ErrorContains(t, err, test.say)
			require.Contains(t, exit.Text(err), test.next)
			require.Equal(t, exit.Failure, exit.Code(err))
			require.NoDirExists(t, o.data)
		})
	}
	nobody := testport.Address(t)
	o := joining(t, nobody)
	err := run(t.Context(), streams(&bytes.Buffer{}), o)
	require.ErrorContains(t, err, "no node responds at --join ("+nobody+": ")
	require.Equal(t, exit.NotApplied, exit.Code(err))
}

// A joining node learns the addresses of all members and starts. It starts again even if nobody
// answers.
func TestJoiningNodeLearnsTheAddresses(t *testing.T) {
	nobody, second, status := testport.Address(t), testport.Address(t), working()
	status.Members[1].PeerAddress = second
	at := testnode.Stub(t, status, nil)
	o := joining(t, nobody, at)
	cfg := configOf(t, &o)
	require.NoError(t, o.askCluster(t.Context(), &cfg))
	require.True(t, cfg.Join)
	require.Equal(t, map[env.NodeID]string{1: at, 2: second, 7: o.listen}, cfg.Members)

	cfg.New, cfg.Logger = false, nil
	s, err := server.Start(cfg)
	require.NoError(t, err)
	require.NoError(t, stop(s))
	o.join = []string{nobody}
	require.NoError(t, startAndStop(t, o))
	o.join = nil
	require.NoError(t, startAndStop(t, o), "neither --peers nor --join is needed any more")
}

// Contradictory and impossible flags are usage errors that name the remedy.
func TestMistakesOfJoiningNodesAreUsageErrors(t *testing.T) {
	for want, spoil := range map[string]func(*options){
		"--new cannot be combined":     func(o *options) { o.fresh = freshYes },
		"--join: ":                     func(o *options) { o.join = []string{"nowhere"} },
		"0.0.0.0:7 is not a reachable": func(o *options) { o.listen = "0.0.0.0:7" },
		"[::]:7 is not a reachable":    func(o *options) { o.listen = "[::]:7" },
		"--listen is not set":          func(o *options) { o.listen = "" },
		"needs the address of another": func(o *options) { o.join, o.rejoin = nil, true },
		"at least 64KiB, got 1KiB":     func(o *options) { o.compact = "1KiB" },
		`--compact-size "much"`:        func(o *options) { o.compact = "much" },
		"0 to 500000, got -1":          func(o *options) { o.drift = -1 },
		"0 to 500000, got 500001":      func(o *options) { o.drift = 500_001 },
	} {
		o := joining(t, "127.0.0.1:1")
		spoil(&o)
		requireUsageError(t, o, want)
	}
	o := joining(t, "127.0.0.1:1")
	o.compact, o.lease, o.drift = "8MiB", true, 300
	cfg := configOf(t, &o)
	require.Equal(t, 8<<20, cfg.CompactBytes)
	require.True(t, cfg.LeaseReads)
	require.Equal(t, 300, cfg.MaxClockDrift)
}
