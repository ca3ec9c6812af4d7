package placement

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// MaxTable bounds an encoded table, in bytes. 1024 partitions of three replicas on 64 nodes take
// less than 20 KiB.
const MaxTable = 1 << 20

// AppendTable appends the State as it is sent to nodes:
//
//	format version (one byte), version, the cluster, the number of nodes, each: the fields of its
//	record, version - its version; the number of groups, each: group - the previous one, epoch,
//	version - its version, target nodes, the number of initial replicas, each: node, store, or 0 if
//	that is the node's present one; if there are users: version - their version, their record
//
// Index is not included: decoding sets it to Version.
func AppendTable(dst []byte, s *State) []byte {
	dst = append(dst, s.Cluster.encoding())
	dst = binary.AppendUvarint(dst, s.Version)
	if !s.Bootstrapped() {
		return dst
	}
	dst = appendCluster(dst, &s.Cluster)
	dst = binary.AppendUvarint(dst, uint64(len(s.Nodes)))
	for i := range s.Nodes {
		dst = appendNode(dst, &s.Nodes[i])
		dst = binary.AppendUvarint(dst, s.Version-s.Nodes[i].Version)
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.Partitions)))
	last := uint64(0)
	for i := range s.Partitions {
		p := &s.Partitions[i]
		for _, v := range [...]uint64{p.Group - last, p.Epoch, s.Version - p.Version} {
			dst = binary.AppendUvarint(dst, v)
		}
		last = p.Group
		dst = appendNodes(dst, p.Replicas)
		dst = binary.AppendUvarint(dst, uint64(len(p.Initial)))
		for _, r := range p.Initial {
			dst = binary.AppendUvarint(dst, r.Node)
			if n := s.Node(r.Node); n.Store == r.Store {
				r.Store = 0
			}
			dst = binary.AppendUvarint(dst, r.Store)
		}
	}
	if s.Users != nil {
		dst = users.Append(binary.AppendUvarint(dst, s.Version-s.UsersVersion), s.Users)
	}
	return dst
}

// DecodeTable decodes exactly one valid State.
func DecodeTable(b []byte) (State, error) {
	if len(b) > MaxTable {
		return State{}, fmt.Errorf("placement: codec: %w: a table of %d bytes, the limit is %d", canon.ErrTooLarge, len(b), MaxTable)
	}
	r := newClusterReader(b)
	s := State{Version: r.Number()}
	s.Index = s.Version
	switch {
	case s.Version != 0:
		r.records(&s)
	case r.version != recordVersion:
		r.Fail(errForm)
	}
	if err := r.done(); err != nil {
		return State{}, err
	}
	if err := s.Check(); err != nil {
		return State{}, err
	}
	return s, nil
}

func (r *reader) records(s *State) {
	s.Cluster = r.cluster()
	s.Cluster.Version = s.Version
	for range r.Upto(MaxRecords) {
		n := r.node()
		n.Version = s.Version - r.Upto(s.Version)
		if r.Err() != nil {
			return
		}
		s.Nodes = append(s.Nodes, n)
	}
	last := uint64(0)
	for range r.Upto(MaxPartitions + 1) {
		p := Partition{Group: r.Upto(MetaGroup), Epoch: r.Number(), Version: s.Version - r.Upto(s.Version)}
		p.Group += last
		last = p.Group
		p.Replicas = r.nodes()
		for range r.Upto(MaxReplicas) {
			p.Initial = append(p.Initial, r.initial(s))
		}
		if r.Err() != nil {
			return
		}
		s.Partitions = append(s.Partitions, p)
	}
	if len(r.Rest()) > 0 && s.Cluster.Level >= levelUsers {
		s.UsersVersion = s.Version - r.Upto(s.Version)
		var err error
		if s.Users, err = users.Decode(r.Bytes(uint64(len(r.Rest())))); err != nil {
			r.Fail(err)
		}
	}
}

func (r *reader) initial(s *State) Replica {
	x := Replica{Node: r.Upto(maxNode), Store: r.Number()}
	n := s.Node(x.Node)
	switch {
	case n == nil:
		r.Fail(errForm)
	case x.Store == 0:
		x.Store = n.Store
	case x.Store == n.Store:
		r.Fail(errForm)
	}
	return x
}
