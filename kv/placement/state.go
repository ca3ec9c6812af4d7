package placement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/kv/auth/users"
)

// Pair is a key of the metadata group with its value and version.
type Pair struct {
	Key, Value []byte
	Version    uint64
}

// State is all records as of one index of the metadata group's log. It is immutable.
type State struct {
	// Index is the applied index that it was read at.
	Index uint64
	// Version is the index of the newest change, 0 before the cluster is bootstrapped: then there
	// are no records. Two states with the same Version are the same (PLACE-1).
	Version uint64
	Cluster Cluster
	// Nodes are ascending by id, and include removed ones.
	Nodes []Node
	// Partitions are ascending by group, so the metadata group is last. A partition has no record
	// until the driver has created it.
	Partitions []Partition
	// Users is nil until an operator has changed users or permissions. UsersVersion is the version
	// of its record.
	Users        *users.List
	UsersVersion uint64
}

var (
	errKey   = errors.New("placement: unknown key: written by a newer build, or by another program")
	errState = errors.New("placement: inconsistent records")
)

// Decode builds a State from all pairs of the metadata group as of an index. It fails on records
// that are corrupt, unknown or inconsistent.
func Decode(pairs []Pair, index uint64) (State, error) {
	s := State{Index: index}
	for _, p := range pairs {
		if err := s.add(p); err != nil {
			return State{}, fmt.Errorf("key %q at index %d: %w", p.Key, p.Version, err)
		}
	}
	slices.SortFunc(s.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(s.Partitions, func(a, b Partition) int { return cmp.Compare(a.Group, b.Group) })
	if err := s.Check(); err != nil {
		return State{}, err
	}
	return s, nil
}

func (s *State) add(p Pair) error {
	key := string(p.Key)
	if key == clusterKey {
		c, err := DecodeCluster(p.Value)
		s.Cluster, s.Version = c, p.Version
		s.Cluster.Version = p.Version
		return err
	}
	if key == usersKey {
		l, err := users.Decode(p.Value)
		s.Users, s.UsersVersion = l, p.Version
		return err
	}
	if id, ok := number(key, nodePrefix); ok {
		n, err := DecodeNode(p.Value)
		n.Version = p.Version
		if err == nil && n.ID != id {
			err = fmt.Errorf("%w: it belongs to node %d", errNode, n.ID)
		}
		s.Nodes = append(s.Nodes, n)
		return err
	}
	if group, ok := number(key, partitionName); ok {
		x, err := DecodePartition(p.Value)
		x.Version = p.Version
		if err == nil && x.Group != group {
			err = fmt.Errorf("%w: it belongs to group %d", errPartition, x.Group)
		}
		s.Partitions = append(s.Partitions, x)
		return err
	}
	return errKey
}

// Check returns an error if the records violate an invariant (PLACE-2).
func (s *State) Check() error {
	if s.Version != s.Cluster.Version || s.Version > s.Index {
		return fmt.Errorf("%w: read at index %d, version %d, but the cluster record has version %d",
			errState, s.Index, s.Version, s.Cluster.Version)
	}
	if err := s.checkUsers(); err != nil {
		return err
	}
	if s.Version == 0 {
		if len(s.Nodes)+len(s.Partitions) > 0 {
			return fmt.Errorf("%w: %d nodes and %d groups without a cluster", errState, len(s.Nodes), len(s.Partitions))
		}
		return nil
	}
	if err := s.Cluster.check(); err != nil {
		return err
	}
	if err := s.checkNodes(); err != nil {
		return err
	}
	return s.checkPartitions()
}

func (s *State) checkNodes() error {
	inService := 0
	stores := make(map[uint64]uint64, len(s.Nodes))
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if err := n.check(); err != nil {
			return err
		}
		if n.Forced && s.Cluster.Level < levelForced {
			return fmt.Errorf("%w: node %d: a forced drain at feature level %d", errState, n.ID, s.Cluster.Level)
		}
		if i > 0 && n.ID <= s.Nodes[i-1].ID {
			return fmt.Errorf("%w: node %d follows node %d", errState, n.ID, s.Nodes[i-1].ID)
		}
		if other := stores[n.Store]; other != 0 {
			return fmt.Errorf("%w: nodes %d and %d have the same store", errState, other, n.ID)
		}
		stores[n.Store] = n.ID
		if n.State != Removed {
			inService++
		}
		if err := s.checkVersion(n.Version); err != nil {
			return fmt.Errorf("node %d: %w", n.ID, err)
		}
	}
	if inService < 1 || inService > MaxNodes || len(s.Nodes) > MaxRecords {
		return fmt.Errorf("%w: %d nodes in service, %d in all: there may be 1 to %d, and %d in all",
			errState, inService, len(s.Nodes), MaxNodes, MaxRecords)
	}
	return nil
}

func (s *State) checkPartitions() error {
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if err := p.check(); err != nil {
			return err
		}
		if i > 0 && p.Group <= s.Partitions[i-1].Group || !s.Cluster.has(p.Group) {
			return fmt.Errorf("%w: group %d is out of order or does not belong to this cluster", errState, p.Group)
		}
		for _, id := range p.Replicas {
			if s.Node(id) == nil {
				return fmt.Errorf("%w: group %d has an unknown target node %d", errState, p.Group, id)
			}
		}
		for _, r := range p.Initial {
			if s.Node(r.Node) == nil {
				return fmt.Errorf("%w: group %d has an unknown initial node %d", errState, p.Group, r.Node)
			}
		}
		if err := s.checkVersion(p.Version); err != nil {
			return fmt.Errorf("group %d: %w", p.Group, err)
		}
	}
	if s.Partition(MetaGroup) == nil {
		return fmt.Errorf("%w: the metadata group has no record", errState)
	}
	return nil
}

func (s *State) checkVersion(v uint64) error {
	if v < 1 || v > s.Version {
		return fmt.Errorf("%w: a record of index %d, newer than the newest change at %d", errState, v, s.Version)
	}
	return nil
}

// Bootstrapped reports whether there is a cluster.
func (s *State) Bootstrapped() bool { return s.Version != 0 }

// Node returns the node's record, nil if there is none.
func (s *State) Node(id uint64) *Node {
	i, ok := sort.Find(len(s.Nodes), func(i int) int { return cmp.Compare(id, s.Nodes[i].ID) }) // copies none
	if !ok {
		return nil
	}
	return &s.Nodes[i]
}

// Partition returns the group's record, nil if there is none (yet).
func (s *State) Partition(group uint64) *Partition {
	i, ok := sort.Find(len(s.Partitions), func(i int) int { return cmp.Compare(group, s.Partitions[i].Group) })
	if !ok {
		return nil
	}
	return &s.Partitions[i]
}

// TargetNode is a node that should have a replica of a group, and the store on it.
type TargetNode struct {
	Node, Store uint64
	// Replaced is set if the group's initial replica on this node was in a different store. A
	// member for which the configuration names no store then does not satisfy the target.
	Replaced bool
}

// Target returns the nodes that the group's leader should move it to, the preferred leader first,
// and their epoch. It returns zero values if the group has no record.
func (s *State) Target(group uint64) (epoch uint64, nodes []TargetNode) {
	p := s.Partition(group)
	if p == nil {
		return 0, nil
	}
	for _, id := range p.Replicas {
		store := s.Node(id).Store
		began := p.initialStore(id)
		nodes = append(nodes, TargetNode{Node: id, Store: store, Replaced: began != 0 && began != store})
	}
	return p.Epoch, nodes
}

// InitialGroups returns the groups that have an initial replica in this store, in ascending order.
// A store that has had a replica of a group must not bootstrap it again. The metadata group is
// never included, because its initial members start before any records exist.
func (s *State) InitialGroups(node, store uint64) (groups []uint64) {
	for i := range s.Partitions {
		if p := &s.Partitions[i]; p.Group != MetaGroup && p.initialStore(node) == store && store != 0 {
			groups = append(groups, p.Group)
		}
	}
	return groups
}

// inService counts the nodes that are not removed (all) and the nodes that are Up (up).
func (s *State) inService() (all, up int) {
	for i := range s.Nodes {
		switch s.Nodes[i].State {
		case Up:
			up++
			all++
		case Draining:
			all++
		case Removed:
		}
	}
	return all, up
}
