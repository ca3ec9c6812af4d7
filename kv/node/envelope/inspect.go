package envelope

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// The functions in this file are for tools that inspect the traffic between nodes.

// IsHeartbeat reports whether a payload is a Raft heartbeat or the response to one.
func IsHeartbeat(payload []byte) bool {
	if KindOf(payload) != KindRaft {
		return false
	}
	t := raft.TypeOf(payload[headerBytes:])
	return t == raft.MsgHeartbeat || t == raft.MsgHeartbeatResp
}

// PeekRaft decodes a payload, and reports whether it is a valid Raft message.
func PeekRaft(payload []byte) (raft.Message, bool) {
	if KindOf(payload) != KindRaft {
		return raft.Message{}, false
	}
	m, err := DecodeRaft(payload)
	return m, err == nil
}

// PeekConfirmations calls confirm for each leadership that a node confirms in a payload of
// KindLeaderCheckResponse. It ignores other payloads.
func PeekConfirmations(from env.NodeID, payload []byte, confirm func(group raft.GroupID, by raft.ReplicaID, term uint64)) {
	if KindOf(payload) != KindLeaderCheckResponse {
		return
	}
	r := canon.NewReader(payload[headerBytes:])
	for _, c := range decodeLeaderChecks(&r) {
		confirm(c.Group, raft.MakeReplicaID(uint64(from), c.Generation), c.Term)
	}
}

// DescribeLeaderChecks formats a leadership check or its response. It returns "" for other
// payloads.
func DescribeLeaderChecks(payload []byte) string {
	var text []byte
	switch KindOf(payload) {
	case KindLeaderCheck:
		text = []byte("still-leader?")
	case KindLeaderCheckResponse:
		text = []byte("still-leader")
	default:
		return ""
	}
	r := canon.NewReader(payload[headerBytes:])
	for _, c := range decodeLeaderChecks(&r) {
		text = fmt.Appendf(text, " [group=%d term=%d round=%d]", c.Group, c.Term, c.Round)
	}
	return string(text)
}
