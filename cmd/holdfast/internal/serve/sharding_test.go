package serve

import (
	"bytes"
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/server"
)

// sharded are the options of a node of a sharded cluster.
func sharded(t *testing.T) options {
	o := oneNode(t)
	o.partitions, o.replicas, o.weight, o.deadAfter = DefaultPartitions, 3, 100, 5*time.Minute
	return o
}

// Impossible sharding settings are usage errors that name the remedy. Possible ones reach the node.
// In an unsharded cluster they are ignored.
func TestSettingsOfPartitionsAreChecked(t *testing.T) {
	for want, spoil := range map[string]func(*options){
		"--partitions must be 0 to 1024, got -1":   func(o *options) { o.partitions = -1 },
		"--partitions must be 0 to 1024, got 1025": func(o *options) { o.partitions = 1025 },
		"--replicas must be 1 to":                  func(o *options) { o.replicas = 0 },
		"got 100":                                  func(o *options) { o.replicas = 100 },
		"--weight must be 1 to 1000, got 0":        func(o *options) { o.weight = 0 },
		"--weight must be 1 to 1000, got 1001":     func(o *options) { o.weight = 1001 },
		"the length of --zone":                     func(o *options) { o.zone = string(make([]byte, 65)) },
		"the length of --cluster":                  func(o *options) { o.cluster = string(make([]byte, 65)) },
		"--dead-after must be at least 4s, got 3s": func(o *options) { o.deadAfter = 3 * time.Second },
	} {
		o := sharded(t)
		spoil(&o)
		requireUsageError(t, o, want)
	}
	o := sharded(t)
	o.partitions, o.replicas, o.zone, o.weight, o.deadAfter = 1024, placement.MaxReplicas, "a", 1000, 4*time.Second
	cfg := configOf(t, &o)
	require.Equal(t, []any{1024, placement.MaxReplicas, "a", uint32(1000), 4 * time.Second}, []any{cfg.Partitions, cfg.Replicas, cfg.Zone, cfg.Weight, cfg.DeadAfter})
	o.partitions, o.replicas, o.deadAfter = 0, 0, 0
	configOf(t, &o)
}

// initialMember is the status of an initial member of the metadata group in a term, which knows
// that the others have these entries.
func initialMember(role string, term uint64, match map[uint64]uint64, nodes ...*kvpb.PlacedNode) nodeReport {
	g := &kvpb.GroupStatus{Group: placement.MetaGroup, Role: role, Term: term, Commit: 9, Voters: []uint64{1, 2, 3}}
	for _, id := range g.Voters {
		g.Configuration = append(g.Configuration, &kvpb.GroupMember{Node: id})
		if role == "leader" && id != 1 {
			g.Peers = append(g.Peers, &kvpb.PeerProgress{Node: id, Match: match[id]})
		}
	}
	other := &kvpb.GroupStatus{Group: 5, Role: "leader", Term: 7, Commit: 30, Configuration: []*kvpb.GroupMember{{Node: 1}, {Node: 2}}}
	s := &kvpb.NodeStatus{Node: 1, Sharded: true, Groups: []*kvpb.GroupStatus{other, g}}
	if nodes != nil {
		s.TableVersion = 5
	}
	return nodeReport{status: s, nodes: nodes}
}

// SERVE-2, sharded: an initial member that starts late is new, even if leaders have changed. A node
// is not new if the table knows it, if it was removed, or if it may have acknowledged what others
// lack. A node that the cluster was founded without joins.
func TestEvidenceThatANodeIsNotNewInAClusterWithPartitions(t *testing.T) {
	one, two := &kvpb.PlacedNode{Node: 1, State: "up"}, &kvpb.PlacedNode{Node: 2, State: "up"}
	all := map[uint64]uint64{2: 9}
	for name, x := range map[string]struct {
		reports   []nodeReport
		self      uint64
		say, next string
	}{
		"late, no table yet":                 {[]nodeReport{initialMember("follower", 3, nil), initialMember("leader", 3, all)}, 3, "", ""},
		"late":                               {[]nodeReport{initialMember("follower", 3, nil, one, two), initialMember("leader", 3, all, one, two)}, 3, "", ""},
		"first leader":                       {[]nodeReport{initialMember("leader", 2, nil, one, two)}, 3, "", ""},
		"another one lacks an entry":         {[]nodeReport{initialMember("leader", 3, map[uint64]uint64{2: 8}, one, two)}, 3, "in term 3 with 9 entries", "--rejoin"},
		"no leader":                          {[]nodeReport{initialMember("follower", 3, nil, one, two)}, 3, "in term 3 with 9 entries", "--rejoin"},
		"an old leader":                      {[]nodeReport{initialMember("leader", 3, all, one, two), initialMember("leader", 4, nil, one, two)}, 3, "in term", "--rejoin"},
		"it has acknowledged entries":        {[]nodeReport{initialMember("leader", 2, map[uint64]uint64{2: 9, 3: 4}, one, two)}, 3, "acknowledge entries up to 4", "--rejoin"},
		"the table knows it":                 {[]nodeReport{initialMember("leader", 2, all, one, two, &kvpb.PlacedNode{Node: 3, State: "up"})}, 3, "knows it with another data directory", "--rejoin"},
		"the table knows it, drained":        {[]nodeReport{initialMember("leader", 2, all, one, two, &kvpb.PlacedNode{Node: 3, State: "draining"})}, 3, "knows it with another data directory", "--rejoin"},
		"it was removed":                     {[]nodeReport{initialMember("leader", 2, all, one, &kvpb.PlacedNode{Node: 3, State: "removed"})}, 3, "was removed from it", "--id"},
		"founded without it":                 {[]nodeReport{initialMember("leader", 2, all, one, two)}, 4, "", ""},
		"no initialMember, other is waiting": {[]nodeReport{{status: &kvpb.NodeStatus{Node: 2, Sharded: true}}}, 4, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			evidence, next := "", ""
			for i := range x.reports {
				e, n := evidenceIn(&x.reports[i], env.NodeID(x.self), complete(x.reports, env.NodeID(x.self)))
				if e != "" {
					evidence, next = e, n
				}
			}
			require.Equal(t, name == "founded without it", x.reports[0].without(x.self))
			if x.say == "" {
				require.Empty(t, evidence)
				return
			}
			require.Contains(t, evidence, x.say)
			require.Contains(t, next, x.next)
			require.NotContains(t, next, "cluster add")
		})
	}
}

// SERVE-3, sharded: a node joins only a sharded cluster in which its id is free, and is not told to
// be added manually.
func TestJoiningAClusterWithPartitions(t *testing.T) {
	type told struct {
		status    *kvpb.NodeStatus
		placement *kvpb.PlacementResponse
	}
	with := func(nodes ...*kvpb.PlacedNode) told {
		return told{
			status:    &kvpb.NodeStatus{Node: 1, Cluster: server.ClusterID("c"), ClusterName: "c", Sharded: true, TableVersion: 5},
			placement: &kvpb.PlacementResponse{Code: kvpb.Code_OK, TableVersion: 5, Nodes: append(nodes, &kvpb.PlacedNode{Node: 1, State: "up"})},
		}
	}
	join := func(n told, change func(*options)) error {
		o := sharded(t)
		o.id, o.peers, o.join = 7, nil, []string{testnode.Stub(t, n.status, n.placement)}
		if change != nil {
			change(&o)
		}
		cfg := configOf(t, &o)
		return o.askCluster(t.Context(), &cfg)
	}
	require.NoError(t, join(with(), nil))
	rejoin := func(o *options) { o.rejoin = true }
	require.NoError(t, join(with(&kvpb.PlacedNode{Node: 7, State: "up"}), rejoin))
	mute := with()
	mute.placement, mute.status.Members = nil, []*kvpb.Member{{Node: 7}}
	young := told{status: &kvpb.NodeStatus{Node: 5, Cluster: server.ClusterID("c"), ClusterName: "c", Sharded: true}}
	for name, x := range map[string]struct {
		node      told
		change    func(*options)
		say, next string
	}{
		"taken":             {with(&kvpb.PlacedNode{Node: 7, State: "draining"}), nil, "node 7 is already a member", "--rejoin"},
		"taken, no table":   {mute, nil, "node 7 is already a member", "--rejoin"},
		"removed":           {with(&kvpb.PlacedNode{Node: 7, State: "removed"}), nil, "node 7 was removed", "--id"},
		"removed, rejoins":  {with(&kvpb.PlacedNode{Node: 7, State: "removed"}), rejoin, "node 7 was removed", "--id"},
		"rejoins, stranger": {with(), rejoin, "node 7 is not a member", "without --rejoin"},
		"of one group":      {with(), func(o *options) { o.partitions = 0 }, "is sharded", "without --partitions 0"},
		"it is of one":      {told{status: working()}, nil, "is unsharded", "--partitions 0"},
		"no cluster yet":    {young, nil, "none of the nodes at --join is a member", "--join"},
	} {
		t.Run(name, func(t *testing.T) {
			err := join(x.node, x.change)
			require.ErrorContains(t, err, x.say)
			require.Contains(t, exit.Text(err), x.next)
			require.NotContains(t, exit.Text(err), "cluster add")
			require.Equal(t, exit.Failure, exit.Code(err))
		})
	}
}

// SERVE-4: the admission of a node to the cluster is logged once per change, with the reason.
func TestAdmissionIsLogged(t *testing.T) {
	var text bytes.Buffer
	log := slog.New(slog.NewTextHandler(&text, nil))
	var a admission
	said := func(times int, st *kvpb.NodeStatus) string {
		text.Reset()
		for range times {
			a.note(st, log)
		}
		return text.String()
	}
	require.Empty(t, said(4, &kvpb.NodeStatus{}))
	require.Regexp(t, "^.*WARN.*waiting for other nodes.*\n$", said(9, &kvpb.NodeStatus{}))
	require.Regexp(t, "^.*INFO.*table=5\n$", said(2, &kvpb.NodeStatus{TableVersion: 5}))
	require.Regexp(t, "^.*WARN.*rejected by the cluster.*reason=\"node 4 was removed\"\n$", said(2, &kvpb.NodeStatus{TableVersion: 6, Refused: "refused: node 4 was removed"}))
	require.Regexp(t, "^.*INFO.*accepted by the cluster.*\n$", said(2, &kvpb.NodeStatus{TableVersion: 7}))
	require.Empty(t, said(2, &kvpb.NodeStatus{TableVersion: 8}))

	ctx, cancel := context.WithCancel(t.Context())
	watchStatus(ctx, statusFunc(func() *kvpb.NodeStatus { cancel(); return &kvpb.NodeStatus{Sharded: true, Refused: "why"} }), &manager{}, log)
	require.Contains(t, text.String(), "reason=why")
}

type statusFunc func() *kvpb.NodeStatus

func (f statusFunc) Status(context.Context) (*kvpb.NodeStatus, error) { return f(), nil }

// SERVE-1, sharded: a node that founds a cluster alone starts, stops gracefully, and starts again
// with the same command, also without --peers.
func TestANodeWithPartitionsStartsAgain(t *testing.T) {
	o := sharded(t)
	require.NoError(t, startAndStop(t, o))
	require.NoError(t, startAndStop(t, o))
	o.peers = nil
	require.NoError(t, startAndStop(t, o))
	o.partitions = 0
	require.ErrorContains(t, startAndStop(t, o), "another kind of cluster")
}
