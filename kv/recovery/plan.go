package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/raft/quorum"
)

// Plan describes what becomes of each node and group.
type Plan struct {
	Version int `json:"version"`
	// From is the name of the old cluster, Cluster is the name of the new cluster, and ID is the
	// new cluster's random id.
	From    string `json:"from"`
	Cluster string `json:"cluster"`
	ID      uint64 `json:"id,string"`
	Sharded bool   `json:"sharded"`
	// Level is the feature level of the new cluster, which is the highest level of the program that
	// made the plan.
	Level uint64 `json:"level"`
	// Nodes become members of the new cluster, and Removed nodes do not.
	Nodes   []Node   `json:"nodes"`
	Removed []uint64 `json:"removed,omitempty"`
	// Groups are ascending. The metadata group is not among them, since it starts empty, on the
	// node Metadata.
	Groups   []Group `json:"groups"`
	Metadata uint64  `json:"metadata,omitempty"`
	// Table is the partition table that the new cluster begins with.
	Table []byte `json:"table,omitempty"`
}

// Check rejects a plan that this version of Decide cannot have made.
func (p *Plan) Check() error {
	const next = "make a new plan, and use the same version of holdfast for all steps"
	if p.Version != Version || p.Level < feature.LevelBounds || p.Level > feature.MaxLevel {
		return refused(next, "this program does not know such a plan")
	}
	continues := func(id uint64) bool { return slices.ContainsFunc(p.Nodes, func(x Node) bool { return x.ID == id }) }
	valid := p.ID != 0 && p.Cluster != "" && p.Cluster != p.From && len(p.Groups) > 0 && (!p.Sharded || continues(p.Metadata)) &&
		!slices.ContainsFunc(p.Nodes, func(x Node) bool { return x.Store == 0 })
	for i := range p.Groups {
		valid = valid && p.Groups[i].Group == uint64(i)+1 && continues(p.Groups[i].Node)
	}
	if !valid {
		return refused(next, "the plan is incomplete or was edited")
	}
	return nil
}

// Node is a node that becomes a member of the new cluster.
type Node struct {
	ID      uint64 `json:"node"`
	Address string `json:"address"`
	// OldStore and Store are the store ids of its old and its new log.
	OldStore uint64 `json:"old_store,string"`
	Store    uint64 `json:"store,string"`
}

// Group identifies the replica from which a group is recovered.
type Group struct {
	Group uint64 `json:"group"`
	Node  uint64 `json:"node"`
	// Index and Term identify the replica's last entry. They are 0 if the group starts empty.
	Index     uint64    `json:"index,omitempty"`
	Term      uint64    `json:"term,omitempty"`
	LastWrite time.Time `json:"last_write,omitzero"`
	Commit    uint64    `json:"commit,omitempty"`
	// Complete is set if a majority of the group's voters has survived, so that no acknowledged
	// write is missing. An old copy of a voter's data does not count.
	Complete bool `json:"complete"`
	// Voters are the nodes of the group's voters. Found are the inspected nodes that have a
	// replica.
	Voters []uint64 `json:"voters,omitempty"`
	Found  []uint64 `json:"found,omitempty"`
	// Epoch is the version of the group's membership from now on.
	Epoch uint64 `json:"epoch,omitempty"`
	// Keyspaces names the keyspaces of the replica.
	Keyspaces []string `json:"keyspaces,omitempty"`
}

// Empty reports whether no node has data for the group.
func (g *Group) Empty() bool { return g.Index == 0 }

// Options are what an operator decides.
type Options struct {
	// Cluster is the name of the new cluster, which no cluster had before.
	Cluster string
	// AcceptEmpty allows groups of which no node has a replica to start empty.
	AcceptEmpty bool
	// Draw returns random numbers other than 0.
	Draw func() uint64
}

// Error is the reason why a recovery step was rejected, with advice on what to do next.
type Error struct {
	Reason error
	Next   string
}

func (e *Error) Error() string { return e.Reason.Error() }
func (e *Error) Unwrap() error { return e.Reason }

func refused(next, format string, args ...any) error {
	return &Error{fmt.Errorf(format, args...), next}
}

var (
	// ErrNotNeeded is the Reason of an Error if the nodes only have to be started.
	ErrNotNeeded = errors.New("no recovery is needed: a majority of every partition is there")
	// ErrEmpty is the reason if some groups are lost completely.
	ErrEmpty = errors.New("no node has any data of")
)

// Decide makes the plan of a new cluster from the nodes that are left. The order of the nodes does
// not matter.
func Decide(nodes []Inspection, o Options) (*Plan, error) {
	nodes = slices.SortedFunc(slices.Values(nodes), func(a, b Inspection) int { return cmp.Compare(a.Node, b.Node) })
	if err := check(nodes, o.Cluster); err != nil {
		return nil, err
	}
	d := decision{nodes: nodes, load: map[uint64]int{}, Plan: Plan{
		Version: Version, From: nodes[0].Cluster, Cluster: o.Cluster, ID: o.Draw(), Sharded: nodes[0].Sharded, Level: feature.MaxLevel,
	}}
	groups := []uint64{1}
	complete := true
	if d.Sharded {
		if err := d.readTable(); err != nil {
			return nil, err
		}
		groups = groups[:0]
		for g := range uint64(d.old.Cluster.Partitions) {
			groups = append(groups, g+1)
		}
		complete = d.choose(placement.MetaGroup).Complete
	}
	for _, id := range groups {
		g := d.choose(id)
		complete = complete && g.Complete
		d.Groups = append(d.Groups, g)
	}
	if complete {
		return nil, &Error{ErrNotNeeded, "start the nodes as usual, with the cluster's old name; no write is lost"}
	}
	if err := d.settle(o); err != nil {
		return nil, err
	}
	return &d.Plan, nil
}

// check rejects inspections that do not belong together, and an invalid name.
func check(nodes []Inspection, name string) error {
	if len(nodes) == 0 {
		return refused("inspect each node that is left", "there are no inspections")
	}
	for i := range nodes {
		x, first := &nodes[i], &nodes[0]
		switch {
		case x.Version != Version:
			return refused("use the same version of holdfast for all steps", "the inspection of node %d has version %d, this program knows %d", x.Node, x.Version, Version)
		case x.Cluster != first.Cluster || x.Sharded != first.Sharded:
			return refused("use inspections of one cluster", "node %d belongs to cluster %q, node %d to cluster %q", first.Node, first.Cluster, x.Node, x.Cluster)
		case i > 0 && x.Node == nodes[i-1].Node:
			return refused("use one inspection of each node", "node %d was inspected twice", x.Node)
		}
	}
	const next = "use a name that this cluster never had; it keeps the old nodes out"
	switch {
	case name == "":
		return refused(next, "the new cluster needs a name")
	case name == nodes[0].Cluster:
		return refused(next, "the new cluster must not be named %q like the old one", name)
	case len(name) > placement.MaxName || !utf8.ValidString(name):
		return refused("use a shorter name, in UTF-8", "the name %q is invalid", name)
	}
	return nil
}

// decision is a plan in progress.
type decision struct {
	Plan
	nodes []Inspection
	// old is the newest table; load counts the groups that continue on each node.
	old  placement.State
	load map[uint64]int
}

// readTable finds the newest table. Only its immutable parameters and the settings of the nodes are
// needed.
func (d *decision) readTable() error {
	var complete placement.State
	for i := range d.nodes {
		x := &d.nodes[i]
		if len(x.Table) == 0 {
			continue
		}
		t, err := placement.DecodeTable(x.Table)
		if err != nil {
			return refused("inspect it again", "the partition table of node %d cannot be used: %w", x.Node, err)
		}
		if t.Version > d.old.Version {
			d.old = t
		}
		if !t.Users.Withheld() && t.Version > complete.Version {
			complete = t
		}
	}
	if d.old.Users.Withheld() { // the newest table is the copy of a removed node
		if complete.Users == nil {
			return refused("add the inspection of a node that was not removed", "only a removed node knows that the cluster has users, and it does not have them")
		}
		d.old.Users = complete.Users
	}
	if !d.old.Bootstrapped() {
		return refused("add the inspection of another node", "none of the nodes has the partition table")
	}
	return nil
}

// choose selects the replica with the most up-to-date log. Among equal replicas it prefers the node
// with the fewest groups so far.
func (d *decision) choose(group uint64) Group {
	out := Group{Group: group}
	var best *Replica
	held := map[uint64]bool{}
	for i := range d.nodes {
		x := &d.nodes[i]
		at := slices.IndexFunc(x.Replicas, func(r Replica) bool { return r.Group == group })
		if at < 0 {
			continue
		}
		r := &x.Replicas[at]
		held[r.ID] = !x.isOldCopy(d.nodes)
		out.Found = append(out.Found, x.Node)
		if best == nil || cmp.Or(cmp.Compare(r.Term, best.Term), cmp.Compare(r.Index, best.Index), cmp.Compare(d.load[out.Node], d.load[x.Node])) > 0 {
			best, out.Node = r, x.Node
		}
	}
	if best == nil {
		return out
	}
	d.load[out.Node]++
	out.Index, out.Term, out.Commit, out.LastWrite, out.Voters = best.Index, best.Term, best.Commit, best.LastWrite, best.Voters
	out.Keyspaces = best.Keyspaces
	// A configuration that cannot be decoded has no known majority. Apply reads it again.
	if config, err := confchange.Decode(best.Config); err == nil {
		out.Epoch = config.Epoch
		out.Complete = config.Quorum().VoteResult(func(voter uint64) quorum.Vote {
			if held[voter] {
				return quorum.Granted
			}
			return quorum.Refused
		}) == quorum.Won
	}
	return out
}

// settle completes the plan: which nodes continue, and where the groups without a replica start.
func (d *decision) settle(o Options) error {
	var empty []string
	for i := range d.Groups {
		if g := &d.Groups[i]; g.Empty() {
			empty = append(empty, fmt.Sprint(g.Group))
		}
	}
	switch {
	case len(empty) == len(d.Groups):
		return refused("inspect other nodes", "%w the cluster: there is nothing to recover", ErrEmpty)
	case len(empty) > 0 && !o.AcceptEmpty:
		return refused("add the inspections of other nodes; --accept-empty-partitions continues without this data",
			"%w partition %s: all of their data is lost", ErrEmpty, strings.Join(empty, ", "))
	}
	for i := range d.nodes {
		x := &d.nodes[i]
		// In an unsharded cluster other nodes are added by hand, and need no data for that.
		if d.Sharded || d.load[x.Node] > 0 {
			d.Nodes = append(d.Nodes, Node{ID: x.Node, Address: x.Address, OldStore: x.Store, Store: o.Draw()})
		}
	}
	if !d.Sharded {
		g := &d.Groups[0]
		d.Removed = slices.DeleteFunc(slices.Clone(g.Voters), func(id uint64) bool { return id == g.Node })
		return nil
	}
	for i := range d.Groups {
		g := &d.Groups[i]
		if g.Empty() {
			g.Node, g.Epoch = d.leastLoaded(), 0
			d.load[g.Node]++
		}
		g.Epoch++ // from now on the group has other members
	}
	d.Metadata = d.leastLoaded()
	t := d.newTable()
	if err := t.Check(); err != nil {
		return fmt.Errorf("the new partition table would be invalid: %w", err)
	}
	d.Table = placement.AppendTable(nil, t)
	return nil
}

func (d *decision) leastLoaded() uint64 {
	return slices.MinFunc(d.Nodes, func(a, b Node) int { return cmp.Compare(d.load[a.ID], d.load[b.ID]) }).ID
}

// newTable returns the table of the new cluster. Its version is lower than the version of the
// records that it is written to, so that nodes replace their copies.
func (d *decision) newTable() *placement.State {
	const version = 1
	t := &placement.State{Index: version, Version: version, Cluster: d.old.Cluster, Nodes: slices.Clone(d.old.Nodes)}
	t.Cluster.Name, t.Cluster.Recovered, t.Cluster.Level, t.Cluster.Version = d.Cluster, d.ID, d.Level, version
	if d.old.Users != nil {
		t.Users, t.UsersVersion = d.old.Users, version
	}
	for _, x := range d.Nodes {
		if t.Node(x.ID) == nil { // its copy of the table was lost, or older than the node
			t.Nodes = append(t.Nodes, placement.Node{ID: x.ID, Weight: hashing.DefaultWeight, State: placement.Up})
			slices.SortFunc(t.Nodes, func(a, b placement.Node) int { return cmp.Compare(a.ID, b.ID) })
		}
	}
	for i := range t.Nodes {
		n := &t.Nodes[i]
		n.Version = version
		at := slices.IndexFunc(d.Nodes, func(x Node) bool { return x.ID == n.ID })
		if at < 0 {
			if n.State != placement.Removed {
				d.Removed = append(d.Removed, n.ID)
			}
			n.State, n.Forced, n.Address, n.Zone = placement.Removed, false, "", ""
			continue
		}
		// No node is drained any longer: all are needed.
		n.Address, n.Store, n.State, n.Forced = cmp.Or(d.Nodes[at].Address, n.Address), d.Nodes[at].Store, placement.Up, false
	}
	begin := func(group, node, epoch uint64) {
		t.Partitions = append(t.Partitions, placement.Partition{
			Group: group, Epoch: epoch, Replicas: []uint64{node}, Initial: []placement.Replica{{Node: node, Store: t.Node(node).Store}}, Version: version,
		})
	}
	for i := range d.Groups {
		begin(d.Groups[i].Group, d.Groups[i].Node, d.Groups[i].Epoch)
	}
	begin(placement.MetaGroup, d.Metadata, 1)
	return t
}
