package envelope

import (
	"encoding/binary"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// LeaderCheck asks a node to confirm that its replica of a group has seen no term after Term. The
// response repeats the checks that passed, so it remains true however late it arrives.
type LeaderCheck struct {
	Group raft.GroupID
	// Generation identifies the replica on the node that is asked.
	Generation uint32
	// Term and Round identify the leader's ReadIndex round.
	Term, Round uint64
}

// AppendLeaderChecks appends a payload of KindLeaderCheck or KindLeaderCheckResponse.
func AppendLeaderChecks(dst []byte, kind Kind, checks []LeaderCheck) []byte {
	dst = appendHeader(slices.Grow(dst, headerBytes+8*len(checks)), kind)
	for _, c := range checks {
		dst = binary.AppendUvarint(dst, uint64(c.Group))
		dst = binary.AppendUvarint(dst, uint64(c.Generation))
		dst = binary.AppendUvarint(dst, c.Term)
		dst = binary.AppendUvarint(dst, c.Round)
	}
	return dst
}

func decodeLeaderChecks(r *canon.Reader) []LeaderCheck {
	checks := make([]LeaderCheck, 0, min(len(r.Rest())/4, maxItems))
	for r.Err() == nil && len(r.Rest()) > 0 {
		if len(checks) == maxItems {
			r.Fail(canon.ErrTooLarge)
			break
		}
		checks = append(checks, LeaderCheck{raft.GroupID(r.Number()), uint32(r.Upto(1<<32 - 1)), r.Number(), r.Number()})
	}
	return checks
}
