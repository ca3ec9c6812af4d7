package placement

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

const (
	// maxReported bounds the replicas in a report: one of each group.
	maxReported = MaxPartitions + 1
	// MaxReport bounds an encoded report, in bytes.
	MaxReport = 4 << 20
)

// Report lists the replicas that a node stores and leads. It is sent about every
// DriverConfig.ReportEvery to the leader of the metadata group. It may be lost or late.
type Report struct {
	Node, Store uint64
	Address     string
	// Load is the node's utilization of its CPU, disk or network, from 1 to 100 percent, or 0 if
	// unknown. It is not part of the encoding: kv/node sends it alongside the report.
	Load int
	// Outdated is set if the node has no table, or an older one than the driver had when it began.
	// Until that changes, nothing shows that the node can be reached. It is not part of the encoding
	// either.
	Outdated bool
	// Replicas are sorted by group, with at most one per group.
	Replicas []ReplicaReport
}

// of returns the report of a group, nil if there is none.
func (r *Report) of(group uint64) *ReplicaReport {
	i, ok := slices.BinarySearchFunc(r.Replicas, group, func(x ReplicaReport, g uint64) int { return cmp.Compare(x.Group, g) })
	if !ok {
		return nil
	}
	return &r.Replicas[i]
}

// Disclaim marks the node as a follower in all groups. A leader's report determines which replicas
// are gone (PLACE-7), so a node that is not in the table must not be trusted as a leader.
func (r *Report) Disclaim() {
	for i := range r.Replicas {
		x := &r.Replicas[i]
		x.Leader, x.Settled, x.Members = false, false, nil
	}
}

// ReplicaReport is one replica of the node that reports.
type ReplicaReport struct {
	Group uint64
	// Replica is its id (raft.ReplicaID).
	Replica uint64
	Term    uint64
	// Epoch and Generation come from its configuration.
	Epoch      uint64
	Generation uint32
	// Index is the applied index, Bytes the size, also of an incomplete copy.
	Index, Bytes uint64
	// Leader is set if the replica leads its group. In that case Settled is set if its
	// configuration is committed and not joint, and Members lists the members. Other replicas
	// report neither.
	Leader, Settled bool
	Members         []MemberReport
}

// MemberReport is a member of a group as its leader sees it.
type MemberReport struct {
	// Replica is its id (raft.ReplicaID); Members are ascending by it.
	Replica uint64
	// Store is the store that it was added for, 0 for an initial replica.
	Store uint64
	// Match is the last index known to be in its log.
	Match uint64
	// Voter: in the incoming configuration. Outgoing: a voter of the outgoing one. CaughtUp: it may
	// become a voter, or is an active one.
	Voter, Outgoing, CaughtUp bool
}

// Node is the node of the member.
func (m *MemberReport) Node() uint64 { return raft.ReplicaID(m.Replica).Node() }

const (
	flagLeader = 1 << iota
	flagSettled
	replicaFlags = 1<<iota - 1
)

const (
	flagVoter = 1 << iota
	flagOutgoing
	flagCaughtUp
	memberFlags = 1<<iota - 1
)

// AppendReport appends the encoding:
//
//	version (one byte), node, store, address, number of replicas, each: group - the previous one,
//	id, term, epoch, generation, index, bytes, flags (one byte: 1 leader, 2 settled); for a leader
//	also the number of members, each: id, store, match, flags (one byte: 1 voter, 2 outgoing,
//	4 caught up)
func AppendReport(dst []byte, r *Report) []byte {
	dst = append(dst, recordVersion)
	dst = binary.AppendUvarint(dst, r.Node)
	dst = binary.AppendUvarint(dst, r.Store)
	dst = canon.AppendString(dst, r.Address)
	dst = binary.AppendUvarint(dst, uint64(len(r.Replicas)))
	last := uint64(0)
	for i := range r.Replicas {
		x := &r.Replicas[i]
		for _, v := range [...]uint64{x.Group - last, x.Replica, x.Term, x.Epoch, uint64(x.Generation), x.Index, x.Bytes} {
			dst = binary.AppendUvarint(dst, v)
		}
		last = x.Group
		dst = append(dst, flags(x.Leader, x.Settled))
		if !x.Leader {
			continue
		}
		dst = binary.AppendUvarint(dst, uint64(len(x.Members)))
		for _, m := range x.Members {
			for _, v := range [...]uint64{m.Replica, m.Store, m.Match} {
				dst = binary.AppendUvarint(dst, v)
			}
			dst = append(dst, flags(m.Voter, m.Outgoing, m.CaughtUp))
		}
	}
	return dst
}

func flags(on ...bool) (f byte) {
	for bit, set := range on {
		if set {
			f |= 1 << bit
		}
	}
	return f
}

// DecodeReport decodes exactly one report.
func DecodeReport(b []byte) (Report, error) {
	if len(b) > MaxReport {
		return Report{}, fmt.Errorf("placement: codec: %w: a report of %d bytes, the limit is %d", canon.ErrTooLarge, len(b), MaxReport)
	}
	r := newReader(b)
	report := Report{Node: r.Upto(maxNode), Store: r.Number(), Address: r.Text(MaxAddress)}
	if r.Err() == nil && report.Node == 0 {
		r.Fail(errForm)
	}
	last := uint64(0)
	for range r.Upto(maxReported) {
		x := r.replica(last)
		if r.Err() != nil {
			break
		}
		last = x.Group
		if raft.ReplicaID(x.Replica).Node() != report.Node {
			r.Fail(errForm)
		}
		report.Replicas = append(report.Replicas, x)
	}
	if err := r.done(); err != nil {
		return Report{}, err
	}
	return report, nil
}

func (r *reader) replica(after uint64) ReplicaReport {
	x := ReplicaReport{
		Group: after + r.Upto(MetaGroup), Replica: r.Number(), Term: r.Number(), Epoch: r.Number(),
		Generation: uint32(r.Upto(1<<32 - 1)), Index: r.Number(), Bytes: r.Number(),
	}
	if r.Err() == nil && (x.Group <= after || !isGroup(x.Group)) {
		r.Fail(errOrder)
	}
	f := r.flags(replicaFlags)
	x.Leader, x.Settled = f&flagLeader != 0, f&flagSettled != 0
	if !x.Leader {
		if x.Settled {
			r.Fail(errForm)
		}
		return x
	}
	for range r.Upto(confchange.MaxMembers) {
		m := MemberReport{Replica: r.Number(), Store: r.Number(), Match: r.Number()}
		f := r.flags(memberFlags)
		m.Voter, m.Outgoing, m.CaughtUp = f&flagVoter != 0, f&flagOutgoing != 0, f&flagCaughtUp != 0
		if k := len(x.Members); k > 0 && m.Replica <= x.Members[k-1].Replica {
			r.Fail(errOrder)
		}
		x.Members = append(x.Members, m)
	}
	return x
}

func (r *reader) flags(known byte) byte {
	f := r.Byte()
	if f > known {
		r.Fail(errFlags)
	}
	return f
}
