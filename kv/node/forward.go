package node

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// ReadTable forwards to control.ReadTable.
func ReadTable(engine env.Reader) (*placement.State, error) { return control.ReadTable(engine) }

// WriteTable forwards to control.WriteTable.
func WriteTable(b env.Batch, t *placement.State) { control.WriteTable(b, t) }

// VerifyTable forwards to control.VerifyTable.
func VerifyTable(engine env.Reader) (uint64, error) { return control.VerifyTable(engine) }

// IsHeartbeat forwards to envelope.IsHeartbeat.
func IsHeartbeat(payload []byte) bool { return envelope.IsHeartbeat(payload) }

// PeekRaft forwards to envelope.PeekRaft.
func PeekRaft(payload []byte) (raft.Message, bool) { return envelope.PeekRaft(payload) }

// PeekConfirmations forwards to envelope.PeekConfirmations.
func PeekConfirmations(from env.NodeID, payload []byte, confirm func(raft.GroupID, raft.ReplicaID, uint64)) {
	envelope.PeekConfirmations(from, payload, confirm)
}

// DescribeRounds forwards to envelope.DescribeLeaderChecks.
func DescribeRounds(payload []byte) string { return envelope.DescribeLeaderChecks(payload) }

// OrderToDestroy forwards to envelope.AppendReportResponse.
func OrderToDestroy(gone []placement.Gone) []byte {
	return envelope.AppendReportResponse(nil, &envelope.ReportResponse{Gone: gone})
}
