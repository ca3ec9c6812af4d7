package recovery

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// config is a configuration with these nodes as voters, and learners after them.
func config(epoch uint64, voters []uint64, learners ...uint64) []byte {
	c := confchange.Config{Epoch: epoch}
	for _, n := range voters {
		c.Members = append(c.Members, confchange.Member{ID: n, Voter: true})
	}
	for _, n := range learners {
		c.Members = append(c.Members, confchange.Member{ID: n, Learner: true})
	}
	return c.Sorted().Append(nil)
}

// copyOf is a replica of generation 0.
func copyOf(group, node, term, index uint64, config []byte) Replica {
	return Replica{Group: group, ID: uint64(raft.MakeReplicaID(node, 0)), Term: term, Index: index, Config: config}
}

func unsharded(node uint64, replicas ...Replica) Inspection {
	return Inspection{Version: Version, Node: node, Cluster: "old", Store: 100 * node, Address: "host:1", Replicas: replicas}
}

// options draws 1, 2, 3...
func options() Options {
	n := uint64(0)
	return Options{Cluster: "new", Draw: func() uint64 { n++; return n }}
}

// Goal: RECO-4, the replica with the newest log is chosen, as by an election: the last term counts
// before the index. Goal: a majority is recognized, also of a joint configuration. Method: an
// unsharded cluster of five.
func TestNewestLogIsChosen(t *testing.T) {
	five := config(0, []uint64{1, 2, 3, 4, 5})
	for name, x := range map[string]struct {
		nodes []Inspection
		node  uint64
		index uint64
	}{
		"one":                 {[]Inspection{unsharded(2, copyOf(1, 2, 3, 9, five))}, 2, 9},
		"longer":              {[]Inspection{unsharded(1, copyOf(1, 1, 3, 9, five)), unsharded(5, copyOf(1, 5, 3, 10, five))}, 5, 10},
		"newer, though short": {[]Inspection{unsharded(1, copyOf(1, 1, 4, 7, five)), unsharded(5, copyOf(1, 5, 3, 10, five))}, 1, 7},
		"equal":               {[]Inspection{unsharded(5, copyOf(1, 5, 3, 9, five)), unsharded(4, copyOf(1, 4, 3, 9, five))}, 4, 9},
		"one without data":    {[]Inspection{unsharded(1), unsharded(3, copyOf(1, 3, 1, 1, five))}, 3, 1},
		"only a learner":      {[]Inspection{unsharded(6, copyOf(1, 6, 1, 1, config(0, []uint64{1}, 6)))}, 6, 1},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Decide(x.nodes, options())
			require.NoError(t, err)
			g := p.Groups[0]
			require.Equal(t, []uint64{x.node, x.index}, []uint64{g.Node, g.Index})
			require.False(t, g.Complete)
			require.Equal(t, []Node{{ID: x.node, Address: "host:1", OldStore: 100 * x.node, Store: 2}}, p.Nodes)
			require.EqualValues(t, 1, p.ID)
			require.Equal(t, []string{"old", "new"}, []string{p.From, p.Cluster})
			slices.Reverse(x.nodes)
			again, err := Decide(x.nodes, options())
			require.NoError(t, err)
			require.Equal(t, p, again)
		})
	}
}

// Goal: RECO-5, what needs no recovery is rejected, and nothing else. Method: sets of nodes of
// which some have a majority; in a joint configuration of 1, 2, 3 and 3, 4, 5 both halves count.
func TestMajorityNeedsNoRecovery(t *testing.T) {
	joint := confchange.Config{}
	for n := range uint64(5) {
		joint.Members = append(joint.Members, confchange.Member{ID: n + 1, Voter: n >= 2, Outgoing: n <= 2})
	}
	for _, x := range []struct {
		config  []byte
		nodes   []uint64
		enough  bool
		replica uint32
	}{
		{config(0, []uint64{1, 2, 3}), []uint64{1, 3}, true, 0},
		{config(0, []uint64{1, 2, 3}), []uint64{1}, false, 0},
		{config(0, []uint64{1, 2, 3}, 4), []uint64{1, 4}, false, 0},
		{config(0, []uint64{1, 2, 3}), []uint64{1, 3}, false, 1}, // other replicas than the voters
		{joint.Append(nil), []uint64{1, 2, 4}, false, 0},
		{joint.Append(nil), []uint64{1, 2, 4, 5}, true, 0},
		{joint.Append(nil), []uint64{1, 3, 4}, true, 0},
	} {
		var nodes []Inspection
		for _, n := range x.nodes {
			r := copyOf(1, n, 1, 5, x.config)
			r.ID = uint64(raft.MakeReplicaID(n, x.replica))
			nodes = append(nodes, unsharded(n, r))
		}
		_, err := Decide(nodes, options())
		if x.enough {
			require.ErrorIs(t, err, ErrNotNeeded, "%v", x.nodes)
		} else {
			require.NoError(t, err, "%v", x.nodes)
		}
	}
}

// oldTable returns a table of four partitions on nodes 1 to 5, of which node 5 is drained and node
// 9 was removed.
func oldTable(version uint64) *placement.State {
	s := &placement.State{Index: version, Version: version, Cluster: placement.Cluster{
		Name: "old", Partitions: 4, Replicas: 3, Seed: 77, VirtualNodes: 64, Level: feature.LevelFirst, Version: version,
	}}
	for _, n := range []uint64{1, 2, 3, 4, 5, 9} {
		x := placement.Node{ID: n, Address: "table:1", Store: 100 * n, Weight: uint32(10 * n), Zone: "z", State: placement.Up, Version: 1}
		switch n {
		case 5:
			x.State = placement.Draining
		case 9:
			x.State, x.Address = placement.Removed, ""
		}
		s.Nodes = append(s.Nodes, x)
	}
	for _, g := range []uint64{1, 2, 3, 4, placement.MetaGroup} {
		s.Partitions = append(s.Partitions, placement.Partition{
			Group: g, Epoch: 2, Replicas: []uint64{1, 2, 3}, Initial: []placement.Replica{{Node: 1, Store: 100}}, Version: 1,
		})
	}
	return s
}

func sharded(node uint64, table *placement.State, replicas ...Replica) Inspection {
	x := unsharded(node, replicas...)
	x.Sharded = true
	if table != nil {
		x.Table = placement.AppendTable(nil, table)
	}
	return x
}

// Goal: with partitions each group continues with its newest replica, equal ones are spread over
// the nodes, and the new table is valid, has a new id and the old seed, and names exactly the nodes
// that continue. Method: nodes 1 and 5 of five are left; the older table is on the first one.
func TestPlanWithPartitions(t *testing.T) {
	c123, c145, c125 := config(7, []uint64{1, 2, 3}), config(1, []uint64{1, 4, 5}), config(3, []uint64{1, 2, 5})
	older := oldTable(8)
	older.Nodes[0].Weight = 1
	nodes := []Inspection{
		sharded(5, oldTable(9), copyOf(2, 5, 2, 20, c145), copyOf(3, 5, 2, 20, c125)),
		sharded(1, older, copyOf(1, 1, 2, 20, c123), copyOf(2, 1, 2, 20, c145), copyOf(3, 1, 3, 5, c125), copyOf(placement.MetaGroup, 1, 1, 9, c123)),
	}
	o := options()
	_, err := Decide(nodes, o)
	require.ErrorIs(t, err, ErrEmpty)
	require.ErrorContains(t, err, "no node has any data of partition 4: all of their data is lost")
	o.AcceptEmpty = true
	p, err := Decide(nodes, o)
	require.NoError(t, err)
	var chosen [][]uint64
	var complete []uint64
	for _, g := range p.Groups {
		chosen = append(chosen, []uint64{g.Group, g.Node, g.Index, g.Epoch})
		if g.Complete {
			complete = append(complete, g.Group)
		}
	}
	require.Equal(t, [][]uint64{{1, 1, 20, 8}, {2, 5, 20, 2}, {3, 1, 5, 4}, {4, 5, 0, 1}}, chosen)
	require.Equal(t, []uint64{2, 3}, complete)
	require.Equal(t, []uint64{2, 3, 4}, p.Removed)

	s, err := placement.DecodeTable(p.Table)
	require.NoError(t, err)
	require.Equal(t, "new", s.Cluster.Name)
	require.EqualValues(t, 77, s.Cluster.Seed)
	require.Equal(t, p.ID, s.Cluster.ID())
	require.EqualValues(t, feature.MaxLevel, s.Cluster.Level)
	for _, n := range s.Nodes {
		at := slices.IndexFunc(p.Nodes, func(x Node) bool { return x.ID == n.ID })
		require.Equal(t, n.ID == 1 || n.ID == 5, at >= 0)
		if at < 0 {
			require.Equal(t, placement.Removed, n.State)
			continue
		}
		require.Equal(t, placement.Up, n.State)
		require.Equal(t, p.Nodes[at].Store, n.Store)
		require.EqualValues(t, 10*n.ID, n.Weight, "that of the newest table")
	}
	for _, g := range p.Groups {
		require.Equal(t, []uint64{g.Node}, s.Partition(g.Group).Replicas)
		require.Equal(t, []placement.Replica{{Node: g.Node, Store: s.Node(g.Node).Store}}, s.Partition(g.Group).Initial)
	}
	require.Equal(t, []uint64{p.Metadata}, s.Partition(placement.MetaGroup).Replicas)
}

// Goal: a node that the newest known table lacks continues, too.
func TestNodeWithoutARecordContinues(t *testing.T) {
	c := config(1, []uint64{6, 7, 8})
	var replicas []Replica
	for g := range uint64(4) {
		replicas = append(replicas, copyOf(g+1, 6, 1, 1, c))
	}
	p, err := Decide([]Inspection{sharded(6, oldTable(3), replicas...)}, options())
	require.NoError(t, err)
	s, err := placement.DecodeTable(p.Table)
	require.NoError(t, err)
	require.Equal(t, "host:1", s.Node(6).Address)
}

// Goal: inspections that do not belong together, and impossible names, are rejected with a next
// step.
func TestPlanRefusals(t *testing.T) {
	c := config(0, []uint64{1, 2, 3})
	one, other := unsharded(1, copyOf(1, 1, 1, 1, c)), unsharded(2, copyOf(1, 2, 1, 1, c))
	other.Cluster = "another"
	newer := unsharded(2)
	newer.Version++
	for because, x := range map[string]struct {
		nodes []Inspection
		name  string
	}{
		"there are no inspections":                 {nil, "new"},
		"node 1 was inspected twice":               {[]Inspection{one, one}, "new"},
		`node 2 to cluster "another"`:              {[]Inspection{one, other}, "new"},
		"version 2, this program knows 1":          {[]Inspection{one, newer}, "new"},
		"the new cluster needs a name":             {[]Inspection{one}, ""},
		`must not be named "old" like the old one`: {[]Inspection{one}, "old"},
		"is invalid": {[]Inspection{one}, "\xff"},
		"none of the nodes has the partition table": {[]Inspection{sharded(1, nil, copyOf(1, 1, 1, 1, c))}, "new"},
		"there is nothing to recover":               {[]Inspection{sharded(1, oldTable(1))}, "new"},
	} {
		o := options()
		o.Cluster, o.AcceptEmpty = x.name, true
		_, err := Decide(x.nodes, o)
		var refused *Error
		require.ErrorAs(t, err, &refused, because)
		require.ErrorContains(t, err, because)
		require.NotEmpty(t, refused.Next)
	}
}

// Goal: a recovered cluster has the users of the old one. Without them every user could use all
// keys.
func TestUsersAreRecovered(t *testing.T) {
	old := oldTable(9)
	old.Cluster.Level, old.UsersVersion = feature.MaxLevel, 7
	old.Users = &users.List{Key: string(make([]byte, users.KeyBytes)), Restricted: true, Users: []users.User{{Role: users.RoleUser, Name: "app"}}}
	o := options()
	o.AcceptEmpty = true
	p, err := Decide([]Inspection{sharded(1, old, copyOf(1, 1, 2, 20, config(7, []uint64{1, 2, 3})))}, o)
	require.NoError(t, err)
	table, err := placement.DecodeTable(p.Table)
	require.NoError(t, err)
	var records []placement.Pair
	for _, op := range table.Rewrite()[0].Ops {
		records = append(records, placement.Pair{Key: op.Key, Value: op.Value, Version: 2})
	}
	written, err := placement.Decode(records, 2)
	require.NoError(t, err)
	require.Equal(t, old.Users, written.Users)
}

// Goal: RECO-5, old copies are no majority. Method: three nodes, of which the last has seen newer
// logs of first one and then both of the others.
func TestOldCopiesAreNoMajority(t *testing.T) {
	var nodes []Inspection
	for id := uint64(1); id <= 3; id++ {
		x := unsharded(id, copyOf(1, id, 2, 10*id, config(0, []uint64{1, 2, 3})))
		x.NextRun = datadir.Run{History: id, Number: 2, Durable: 50}
		nodes = append(nodes, x)
	}
	newest := &nodes[2]
	newest.PeerRuns = []datadir.PeerRun{{Node: 1, Store: 100, History: 1, Number: 1, ID: 7, Durable: 60}}
	_, err := Decide(nodes, options())
	require.ErrorIs(t, err, ErrNotNeeded)

	newest.PeerRuns = append(newest.PeerRuns, datadir.PeerRun{Node: 2, Store: 200, History: 2, Number: 1, ID: 8, Durable: 60})
	p, err := Decide(nodes, options())
	require.NoError(t, err)
	require.False(t, p.Groups[0].Complete)
	require.EqualValues(t, 3, p.Groups[0].Node)
}
