package node

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// A payload between nodes is a format version, a kind (one byte each), and the body. Numbers are
// unsigned varints; strings follow their length.
const (
	envelopeVersion = 1

	kindRaft = 1 // one raft message (raft.AppendMessage)
	kindHash = 2 // group, replica, index, hash
	// kindRejoin: group, node, store, then the node's address without its length.
	kindRejoin = 3
	// kindTransfer: one message of a snapshot transfer (transfer.AppendChunk, AppendAck).
	kindTransfer = 4
	// kindAlive: the sender's incarnation (liveness.go).
	kindAlive = 5
	// kindReport: what a node reports to the driver (appendReport).
	kindReport = 6
	// kindReportResponse: the driver's response (appendReportResponse).
	kindReportResponse = 7
	// kindLevelAsk asks a node to prepare for a feature level (level.go).
	kindLevelAsk = 8
	// kindLevelReady: the node's readiness.
	kindLevelReady = 9
	// kindTxn: a message about a transaction (kv/txn).
	kindTxn = 10
	// kindReadQuestion and kindReadAnswer confirm reads (confirm.go).
	kindReadQuestion = 11
	kindReadAnswer   = 12
)

// envelopeBytes is the size of version and kind.
const envelopeBytes = 2

func appendRaft(dst []byte, m *raft.Message) []byte {
	return raft.AppendMessage(append(dst, envelopeVersion, kindRaft), m)
}

// appendNumbers appends a payload that consists of numbers.
func appendNumbers(dst []byte, kind byte, numbers ...uint64) []byte {
	if dst == nil {
		dst = make([]byte, 0, envelopeBytes+len(numbers)*binary.MaxVarintLen64)
	}
	dst = append(dst, envelopeVersion, kind)
	for _, v := range numbers {
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}

// hashReport is the state hash of a replica at an index.
type hashReport struct {
	group       raft.GroupID
	from        raft.ReplicaID
	index, hash uint64
}

func appendHash(dst []byte, h hashReport) []byte {
	return appendNumbers(dst, kindHash, uint64(h.group), uint64(h.from), h.index, h.hash)
}

// rejoin asks to replace the replica of a node that lost its data.
type rejoin struct {
	group   raft.GroupID
	node    env.NodeID
	store   uint64
	address string
}

func appendRejoin(dst []byte, j rejoin) []byte {
	return append(appendNumbers(dst, kindRejoin, uint64(j.group), uint64(j.node), j.store), j.address...)
}

func appendAlive(dst []byte, incarnation uint64) []byte {
	return appendNumbers(dst, kindAlive, incarnation)
}

func decodeAlive(b []byte) (incarnation uint64, ok bool) {
	if !isA(b, kindAlive) {
		return 0, false
	}
	r := canon.NewReader(b[envelopeBytes:])
	incarnation = r.Number()
	return incarnation, r.Done() == nil
}

func appendLevelAsk(dst []byte, level uint64) []byte { return appendNumbers(dst, kindLevelAsk, level) }

func appendReadiness(dst []byte, r readiness) []byte {
	return appendNumbers(dst, kindLevelReady, r.store, r.supported, r.accepted, r.lowest)
}

// report is what a node tells the driver about itself. Reports and responses are complete and
// repeated, so any may be lost, late or reordered.
type report struct {
	// join and rejoin are set by the operator, for a new node and for one that lost its data.
	join, rejoin bool
	// version is that of the node's table.
	version uint64
	zone    string
	weight  uint32
	body    placement.Report
}

// reportResponse is the response to a report.
type reportResponse struct {
	// leader leads the metadata group, as far as the sender knows, else 0.
	leader  env.NodeID
	address string
	// table is the encoded table, if the node's is older.
	table []byte
	// leaders are the known leaders of partitions.
	leaders []groupLeader
	// gone are replicas of the node that it must destroy.
	gone []placement.Gone
	// refused is why the node is not admitted to the cluster.
	refused string
}

type groupLeader struct {
	group raft.GroupID
	node  env.NodeID
}

const (
	flagJoin   = 1
	flagRejoin = 2
	// Above the flags: half of the load, rounded up. Versions that do not know it send 0, which
	// means unknown, and ignore it.
	loadShift = 2
)

// Limits of a report and its response.
const (
	maxItems = 2 * placement.MaxPartitions
	maxText  = 1 << 10
)

func appendReport(dst []byte, r *report) []byte {
	dst = append(dst, envelopeVersion, kindReport)
	flags := byte(0)
	if r.join {
		flags |= flagJoin
	}
	if r.rejoin {
		flags |= flagRejoin
	}
	flags |= byte((r.body.Load+1)/2) << loadShift
	dst = append(dst, flags)
	dst = binary.AppendUvarint(dst, r.version)
	dst = binary.AppendUvarint(dst, uint64(r.weight))
	return placement.AppendReport(appendText(dst, r.zone), &r.body)
}

func appendReportResponse(dst []byte, o *reportResponse) []byte {
	dst = appendNumbers(dst, kindReportResponse, uint64(o.leader))
	dst = appendText(appendText(dst, o.address), o.refused)
	dst = binary.AppendUvarint(dst, uint64(len(o.leaders)))
	for _, l := range o.leaders {
		dst = binary.AppendUvarint(dst, uint64(l.group))
		dst = binary.AppendUvarint(dst, uint64(l.node))
	}
	dst = binary.AppendUvarint(dst, uint64(len(o.gone)))
	for _, g := range o.gone {
		dst = binary.AppendUvarint(dst, g.Group)
		dst = binary.AppendUvarint(dst, g.Replica)
	}
	return append(dst, o.table...)
}

// appendText truncates texts that are too long.
func appendText(dst []byte, s string) []byte {
	return canon.AppendString(dst, s[:min(len(s), maxText)])
}

// decoded is a payload of any kind but kindRaft and kindAlive; kind says which field is set.
type decoded struct {
	kind     byte
	hash     hashReport
	rejoin   rejoin
	report   report
	response reportResponse
	level    uint64
	txn      []byte
	rounds   []roundQuestion
	ready    readiness
	// chunk or ack, depending on isAck.
	chunk transfer.Chunk
	ack   transfer.Ack
	isAck bool
}

// isRaft reports whether a payload is a raft message.
func isRaft(b []byte) bool { return isA(b, kindRaft) }

func isA(b []byte, kind byte) bool {
	return len(b) >= envelopeBytes && b[0] == envelopeVersion && b[1] == kind
}

// decode reads a payload of another kind. The result aliases b.
func decode(b []byte) (d decoded, err error) {
	if len(b) < envelopeBytes {
		return d, canon.ErrShort
	}
	if b[0] != envelopeVersion {
		return d, fmt.Errorf("message format %d, this node understands %d", b[0], envelopeVersion)
	}
	d.kind = b[1]
	r := canon.NewReader(b[envelopeBytes:])
	switch d.kind {
	case kindHash:
		d.hash = hashReport{raft.GroupID(r.Number()), raft.ReplicaID(r.Number()), r.Number(), r.Number()}
	case kindRejoin:
		d.rejoin = rejoin{group: raft.GroupID(r.Number()), node: env.NodeID(r.Number()), store: r.Number()}
		if n := len(r.Rest()); n > confchange.MaxInfo {
			return d, fmt.Errorf("%w: an address of %d bytes", canon.ErrTooLarge, n)
		}
		d.rejoin.address = string(r.Rest())
		return d, r.Err()
	case kindTransfer:
		if d.isAck = transfer.IsAck(r.Rest()); d.isAck {
			d.ack, err = transfer.DecodeAck(r.Rest())
		} else {
			d.chunk, err = transfer.DecodeChunk(r.Rest())
		}
		return d, err
	case kindReport:
		flags := r.Byte()
		d.report = report{
			join: flags&flagJoin != 0, rejoin: flags&flagRejoin != 0, version: r.Number(),
			weight: uint32(min(r.Number(), 1<<32-1)), zone: r.Text(maxText),
		}
		if r.Err() == nil {
			d.report.body, err = placement.DecodeReport(r.Rest())
			d.report.body.Load = min(2*int(flags>>loadShift), 100)
			return d, err
		}
	case kindReportResponse:
		d.response = decodeReportResponse(&r)
		return d, r.Err()
	case kindLevelAsk:
		d.level = r.Number()
	case kindLevelReady:
		d.ready = readiness{store: r.Number(), supported: r.Number(), accepted: r.Number(), lowest: r.Number()}
	case kindReadQuestion, kindReadAnswer:
		d.rounds = decodeRounds(&r)
	case kindTxn:
		d.txn = r.Rest()
		return d, nil
	default:
		return d, fmt.Errorf("unknown message kind %d", d.kind)
	}
	return d, r.Done()
}

func decodeReportResponse(r *canon.Reader) reportResponse {
	o := reportResponse{leader: env.NodeID(r.Number()), address: r.Text(maxText), refused: r.Text(maxText)}
	for range r.Upto(maxItems) {
		o.leaders = append(o.leaders, groupLeader{raft.GroupID(r.Number()), env.NodeID(r.Number())})
	}
	for range r.Upto(maxItems) {
		o.gone = append(o.gone, placement.Gone{Group: r.Number(), Replica: r.Number()})
	}
	o.table = r.Rest()
	return o
}

// OrderToDestroy encodes a driver's order to destroy replicas, for tests that send false ones.
func OrderToDestroy(gone []placement.Gone) []byte {
	return appendReportResponse(nil, &reportResponse{gone: gone})
}

// IsHeartbeat reports whether a payload is a heartbeat or the response to one, for tools that watch
// the traffic.
func IsHeartbeat(payload []byte) bool {
	if !isRaft(payload) {
		return false
	}
	t := raft.TypeOf(payload[envelopeBytes:])
	return t == raft.MsgHeartbeat || t == raft.MsgHeartbeatResp
}

// PeekRaft decodes a payload if it is a raft message, for tools that watch the traffic.
func PeekRaft(payload []byte) (raft.Message, bool) {
	if !isRaft(payload) {
		return raft.Message{}, false
	}
	m, err := raft.DecodeMessage(payload[envelopeBytes:])
	return m, err == nil
}
