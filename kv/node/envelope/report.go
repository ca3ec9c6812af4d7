package envelope

import (
	"encoding/binary"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// Report is a node's periodic description of itself for the placement driver. Reports and their
// responses are self-contained and repeated, so any of them may be lost, delayed or reordered.
type Report struct {
	// The operator sets Join for a new node, and Rejoin for a node that lost its data.
	Join, Rejoin bool
	// Version is the version of the node's partition table.
	Version uint64
	Zone    string
	Weight  uint32
	Body    placement.Report
}

// ReportResponse is the response to a Report.
type ReportResponse struct {
	// Leader is the leader of the metadata group as far as the sender knows, or 0.
	Leader  env.NodeID
	Address string
	// Table is the encoded partition table. It is only sent to a node whose table is older.
	Table []byte
	// Leaders are the known leaders of partitions.
	Leaders []GroupLeader
	// Gone lists the replicas that the node must destroy.
	Gone []placement.Gone
	// Rejection explains why the node is not admitted to the cluster.
	Rejection string
}

// GroupLeader names the node that leads a group.
type GroupLeader struct {
	Group raft.GroupID
	Node  env.NodeID
}

const (
	flagJoin   = 1
	flagRejoin = 2
	// The bits above the flags hold half of the node's load, rounded up. Versions that predate the
	// load ignore these bits and send 0, which means unknown.
	loadShift = 2
)

// AppendReport appends a payload of KindReport.
func AppendReport(dst []byte, r *Report) []byte {
	dst = appendHeader(dst, KindReport)
	flags := byte(0)
	if r.Join {
		flags |= flagJoin
	}
	if r.Rejoin {
		flags |= flagRejoin
	}
	flags |= byte((r.Body.Load+1)/2) << loadShift
	dst = append(dst, flags)
	dst = binary.AppendUvarint(dst, r.Version)
	dst = binary.AppendUvarint(dst, uint64(r.Weight))
	return placement.AppendReport(appendText(dst, r.Zone), &r.Body)
}

func decodeReport(r *canon.Reader) (report Report, err error) {
	flags := r.Byte()
	report = Report{
		Join: flags&flagJoin != 0, Rejoin: flags&flagRejoin != 0, Version: r.Number(),
		Weight: uint32(min(r.Number(), 1<<32-1)), Zone: r.Text(maxText),
	}
	if r.Err() != nil {
		return report, r.Err()
	}
	report.Body, err = placement.DecodeReport(r.Rest())
	report.Body.Load = min(2*int(flags>>loadShift), 100)
	return report, err
}

// AppendReportResponse appends a payload of KindReportResponse.
func AppendReportResponse(dst []byte, resp *ReportResponse) []byte {
	dst = appendNumbers(dst, KindReportResponse, uint64(resp.Leader))
	dst = appendText(appendText(dst, resp.Address), resp.Rejection)
	dst = binary.AppendUvarint(dst, uint64(len(resp.Leaders)))
	for _, l := range resp.Leaders {
		dst = binary.AppendUvarint(dst, uint64(l.Group))
		dst = binary.AppendUvarint(dst, uint64(l.Node))
	}
	dst = binary.AppendUvarint(dst, uint64(len(resp.Gone)))
	for _, g := range resp.Gone {
		dst = binary.AppendUvarint(dst, g.Group)
		dst = binary.AppendUvarint(dst, g.Replica)
	}
	return append(dst, resp.Table...)
}

func decodeReportResponse(r *canon.Reader) ReportResponse {
	resp := ReportResponse{Leader: env.NodeID(r.Number()), Address: r.Text(maxText), Rejection: r.Text(maxText)}
	for range r.Upto(maxItems) {
		resp.Leaders = append(resp.Leaders, GroupLeader{raft.GroupID(r.Number()), env.NodeID(r.Number())})
	}
	for range r.Upto(maxItems) {
		resp.Gone = append(resp.Gone, placement.Gone{Group: r.Number(), Replica: r.Number()})
	}
	resp.Table = r.Rest()
	return resp
}

// appendText appends a string, truncated to maxText bytes.
func appendText(dst []byte, s string) []byte {
	return canon.AppendString(dst, s[:min(len(s), maxText)])
}
