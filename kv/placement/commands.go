package placement

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/feature"
)

// ErrRejected means that a command cannot be executed as requested. The error message says what to
// do instead.
var ErrRejected = errors.New("refused")

func refused(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRejected, fmt.Sprintf(format, args...))
}

// requested is the reason in the notes of an operator's commands.
const requested = "an operator requested it"

// Each command returns a transaction based on the given State. Commands are declarative: if the
// State is already as requested, the Txn is empty. A transaction whose condition fails has changed
// nothing, and the caller should read the State again and retry the command.

// Bootstrap creates the cluster. initial lists its initial members, which become the initial voters
// of the metadata group. The driver creates the partitions once the nodes report. If the cluster
// exists with these parameters, the Txn is empty. Errors: ErrRejected.
func Bootstrap(s *State, c Cluster, initial []Node) (Txn, error) {
	if c.VirtualNodes == 0 {
		c.VirtualNodes = hashing.DefaultVirtualNodes
	}
	c.Level = max(c.Level, feature.LevelFirst)
	if s.Bootstrapped() {
		c.Level, c.KeyTags = s.Cluster.Level, s.Cluster.KeyTags
		c.Version = s.Cluster.Version
		if c != s.Cluster {
			return Txn{}, refused("the cluster exists, with %d partitions, %d replicas and name %q",
				s.Cluster.Partitions, s.Cluster.Replicas, s.Cluster.Name)
		}
		return Txn{}, nil
	}
	if err := c.check(); err != nil {
		return Txn{}, refused("%v", err)
	}
	if len(initial) < 1 || len(initial) > MaxReplicas {
		return Txn{}, refused("%d initial members: there must be 1 to %d; further nodes can join later", len(initial), MaxReplicas)
	}
	t := s.change(c)
	meta := Partition{Group: MetaGroup, Epoch: 1}
	for i, n := range initial {
		n = asNew(n)
		if err := n.check(); err != nil {
			return Txn{}, refused("%v", err)
		}
		if slices.ContainsFunc(initial[:i], func(m Node) bool { return m.ID == n.ID || m.Store == n.Store }) {
			return Txn{}, refused("node %d, or its data directory, is listed twice", n.ID)
		}
		t.putNode(n, fmt.Sprintf("node %d is an initial member", n.ID))
		meta.Replicas = append(meta.Replicas, n.ID)
		meta.Initial = append(meta.Initial, Replica{Node: n.ID, Store: n.Store})
	}
	t.putPartition(meta, "the metadata group starts with the initial members")
	return *t, nil
}

func asNew(n Node) Node {
	if n.Weight == 0 {
		n.Weight = hashing.DefaultWeight
	}
	n.State, n.Version = Up, 0
	return n
}

// Join adds a node to the cluster. Its weight and zone are used only if the node is new. For a
// known node, only a changed address is recorded.
//
// A known node with a different store has lost its data. It is accepted only if rejoin is set, and
// not while the recorded store still responds (see there): an operator who starts a node twice, or
// with the wrong directory, must not discard good replicas. The new store replaces the old store,
// and the leaders of the node's groups replace its replicas. If the old store turns up again, it
// may rejoin in the same way, and those of its replicas that have not been replaced by then are
// reused.
//
// Errors: ErrRejected, also for the id or the store of a removed node.
func Join(s *State, n Node, rejoin bool, there Evidence) (Txn, error) {
	if !s.Bootstrapped() {
		return Txn{}, noCluster()
	}
	n = asNew(n)
	if err := n.check(); err != nil {
		return Txn{}, refused("%v", err)
	}
	for i := range s.Nodes {
		if other := &s.Nodes[i]; other.Store == n.Store && other.ID != n.ID {
			return Txn{}, refused("the data directory of node %d belongs to node %d: use an empty one", n.ID, other.ID)
		}
	}
	old := s.Node(n.ID)
	if old == nil {
		return s.joinNew(n)
	}
	next := *old
	next.Address = n.Address
	note := fmt.Sprintf("node %d gets the address %s: it reports from there", n.ID, n.Address)
	switch {
	case old.State == Removed:
		return Txn{}, refused("node %d was removed, and ids are never used again: join under another id, with an empty data directory", n.ID)
	case old.Store == n.Store:
	case !rejoin:
		return Txn{}, refused("node %d is known with another data directory: start it with that one, or, if its data is lost, "+
			"ask it to rejoin", n.ID)
	case there.Answers:
		return Txn{}, refused("node %d still answers from its previous data directory: stop that process first", n.ID)
	default:
		next.Store = n.Store
		note = fmt.Sprintf("node %d rejoins with a new data directory: it lost its data", n.ID)
	}
	return s.changeNode(old, next, note)
}

func noCluster() error { return refused("the cluster is not bootstrapped yet") }

func (s *State) joinNew(n Node) (Txn, error) {
	if all, _ := s.inService(); all >= MaxNodes {
		return Txn{}, refused("the cluster has %d nodes, the most there can be", all)
	}
	if len(s.Nodes) >= MaxRecords {
		return Txn{}, refused("%d nodes have joined since the cluster was bootstrapped, the most there can be", len(s.Nodes))
	}
	t := s.change(s.Cluster)
	t.putNode(n, fmt.Sprintf("node %d joins at %s: it was started as a new node", n.ID, n.Address))
	return *t, nil
}

// changeNode replaces a node's record, unless it is unchanged.
func (s *State) changeNode(old *Node, next Node, note string) (Txn, error) {
	if next == *old {
		return Txn{}, nil
	}
	if err := next.check(); err != nil {
		return Txn{}, refused("%v", err)
	}
	t := s.change(s.Cluster)
	t.putNode(next, note)
	return *t, nil
}

// serving returns the record of a node that was not removed.
func (s *State) serving(id uint64) (*Node, error) {
	if !s.Bootstrapped() {
		return nil, noCluster()
	}
	n := s.Node(id)
	switch {
	case n == nil:
		return nil, refused("there is no node %d", id)
	case n.State == Removed:
		return nil, refused("node %d was removed", id)
	}
	return n, nil
}

// SetWeight changes the share of the replicas that a node gets. Errors: ErrRejected.
func SetWeight(s *State, id uint64, weight uint32) (Txn, error) {
	n, err := s.serving(id)
	if err != nil {
		return Txn{}, err
	}
	next := *n
	next.Weight = weight
	return s.changeNode(n, next, fmt.Sprintf("node %d gets the weight %d: %s", id, weight, requested))
}

// SetZone changes the failure domain of a node. Errors: ErrRejected.
func SetZone(s *State, id uint64, zone string) (Txn, error) {
	n, err := s.serving(id)
	if err != nil {
		return Txn{}, err
	}
	next := *n
	next.Zone = zone
	return s.changeNode(n, next, fmt.Sprintf("node %d is put into the zone %q: %s", id, zone, requested))
}

// Drain requests that all replicas of a node move to other nodes. A replica that no other node can
// take stays (PLACE-11), unless the drain is forced. Only Undrain cancels a forced drain. Errors:
// ErrRejected.
func Drain(s *State, id uint64, force bool) (Txn, error) {
	n, err := s.serving(id)
	if err != nil {
		return Txn{}, err
	}
	if _, up := s.inService(); up == 1 && n.State == Up {
		return Txn{}, lastNode(id)
	}
	if force && s.Cluster.Level < levelForced {
		return Txn{}, refused("a forced drain needs feature level %d: run `holdfast cluster upgrade` first", levelForced)
	}
	next := *n
	next.State, next.Forced = Draining, force || n.Forced
	return s.changeNode(n, next, fmt.Sprintf("node %d is being drained%s: %s", id, byForce(next.Forced), requested))
}

func byForce(force bool) string {
	if force {
		return " by force"
	}
	return ""
}

func lastNode(id uint64) error {
	return refused("node %d is the only one in use: add another node first", id)
}

// Undrain revokes Drain. Errors: ErrRejected.
func Undrain(s *State, id uint64) (Txn, error) {
	n, err := s.serving(id)
	if err != nil {
		return Txn{}, err
	}
	next := *n
	next.State, next.Forced = Up, false
	return s.changeNode(n, next, fmt.Sprintf("node %d is no longer drained: %s", id, requested))
}

// Remove removes a node permanently. The node must be drained and empty. With force it may be dead
// instead, and its replicas are then replaced. A node is never removed while a group has no
// majority without it, because that group can only recover if the node returns. Errors:
// ErrRejected.
func Remove(s *State, id uint64, force bool, about Evidence) (Txn, error) {
	if n := s.Node(id); n != nil && n.State == Removed {
		return Txn{}, nil
	}
	n, err := s.serving(id)
	if err != nil {
		return Txn{}, err
	}
	if _, up := s.inService(); up == 1 && n.State == Up {
		return Txn{}, lastNode(id)
	}
	if len(about.Needed) > 0 {
		return Txn{}, refused("without node %d there is no live majority of %s: restart other nodes first",
			id, groupList(about.Needed))
	}
	if force {
		if !about.Dead {
			return Txn{}, refused("node %d is still alive: drain it first, or stop it and wait for --dead-after", id)
		}
	} else if err := s.emptied(n, about); err != nil {
		return Txn{}, err
	}
	next := *n
	next.State, next.Forced = Removed, false
	next.Address, next.Zone = "", ""
	return s.changeNode(n, next, fmt.Sprintf("node %d is removed%s: %s", id, byForce(force), requested))
}

// emptied returns why the node cannot be removed without force yet.
func (s *State) emptied(n *Node, about Evidence) error {
	if n.State != Draining {
		return refused("node %d is in use: drain it first", n.ID)
	}
	held := slices.Clone(about.Member)
	for i := range s.Partitions {
		if p := &s.Partitions[i]; slices.Contains(p.Replicas, n.ID) && !slices.Contains(held, p.Group) {
			held = append(held, p.Group)
		}
	}
	slices.Sort(held)
	switch {
	case len(held) > 0:
		if _, up := s.inService(); up < s.Cluster.Replicas {
			return refused("node %d still holds %s, and the replication factor is %d with %d other nodes in use: add a node, "+
				"or drain it with --force to continue with fewer replicas", n.ID, groupList(held), s.Cluster.Replicas, up)
		}
		return refused("node %d still holds %s: wait until it is drained", n.ID, groupList(held))
	case len(about.Unknown) > 0:
		return refused("the members of %s are unknown, since it has no leader: wait, or restart other nodes", groupList(about.Unknown))
	}
	return nil
}

// groupList lists the first few groups, for messages.
func groupList(groups []uint64) string {
	const most = 8
	text := ""
	for i, g := range groups {
		if i == most {
			return text + fmt.Sprintf(" and %d more", len(groups)-most)
		}
		if i > 0 {
			text += ", "
		}
		text += groupName(g)
	}
	return text
}

func groupName(g uint64) string {
	if g == MetaGroup {
		return "the metadata group"
	}
	return fmt.Sprintf("partition %d", g)
}

const (
	// levelKeyTags is the feature level that Cluster.KeyTags needs.
	levelKeyTags = 2
	// levelForced is the feature level that Node.Forced needs.
	levelForced = 2
)

// RaiseLevel raises the feature level of the cluster. ready reports whether a node in service
// supports it and protects its store from older programs. A node that does not respond is not
// ready: it may be restarted with an older program. Errors: ErrRejected.
func RaiseLevel(s *State, level uint64, ready func(node, store uint64) bool) (Txn, error) {
	if !s.Bootstrapped() {
		return Txn{}, noCluster()
	}
	if level <= s.Cluster.Level {
		return Txn{}, nil
	}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.State != Removed && !ready(n.ID, n.Store) {
			return Txn{}, refused("node %d is not ready for feature level %d: start it with a version that supports it, or remove it "+
				"from the cluster", n.ID, level)
		}
	}
	next := s.Cluster
	next.Level = level
	if err := next.check(); err != nil {
		return Txn{}, refused("%v", err)
	}
	t := s.change(next)
	t.Notes = append(t.Notes, fmt.Sprintf("the cluster is raised to feature level %d: all nodes support it", level))
	return *t, nil
}
