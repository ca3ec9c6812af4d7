package front

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
)

// requirement is the feature level that a request needs.
type requirement struct {
	level uint64
	// feature names the part of the request that needs the level, for the error message.
	feature string
}

var ttlRequirement = requirement{feature.LevelExpiry, "reading, preserving or changing the TTL of a key"}

// opsRequire returns the highest requirement among the operations of a request. It ignores the
// user of a new lease, which is dropped where it is not supported (dropUserBelowQuotas).
func opsRequire(req *kvpb.Request) (need requirement) {
	var op kvop.Op
	for _, wire := range req.Ops {
		op.Kind, op.Expiry = kvop.KindOf(wire.Kind)
		op.TTL = time.Duration(wire.TtlMs) * time.Millisecond
		switch level := op.Level(); {
		case level == feature.LevelFirst || level < need.level:
		case level == ttlRequirement.level:
			need = ttlRequirement
		case op.HasLongTTL():
			need = requirement{level, "a TTL of more than 10 years"}
		case op.Kind == kvop.Increment:
			need = requirement{level, "an increment"}
		case op.Kind == kvop.CheckRange:
			need = requirement{level, "a transaction that lists a range"}
		case op.Kind.UsesLease():
			need = requirement{level, "a TTL or lease"}
		default:
			need = requirement{level, "the operation " + op.Kind.String()}
		}
	}
	return need
}

// checkOpCountLevel is checkLevel for a request that may have more than MaxOps operations.
func (q *request) checkOpCountLevel() bool {
	portable := q.cfg.Limits.MaxOps
	if len(q.req.Ops) <= portable {
		return true
	}
	const format = "a transaction with more than %d reads, conditions and writes"
	need := requirement{feature.LevelBounds, fmt.Sprintf(format, portable)}
	switch count, older := countOps(q.req), kvop.OpLimit(feature.LevelBounds, portable); {
	case count.Writes > older.Writes:
		need = requirement{feature.LevelDeletion, fmt.Sprintf("a transaction with more than %d writes", older.Writes)}
	case count.Total > older.Total:
		need = requirement{feature.LevelDeletion, fmt.Sprintf(format, older.Total)}
	}
	return q.checkLevel(need)
}

// checkLevel reports whether the group will have the required level when a command that is proposed
// now is applied. If not, it rejects the request.
func (q *request) checkLevel(need requirement) bool {
	if q.replica.Raft().Role() != raft.Leader {
		q.rejectNotLeader()
		return false
	}
	level, _ := q.replica.Levels().Required()
	if level < need.level {
		q.rejectLevel(need, level)
		return false
	}
	return true
}

// rejectLevel rejects a request because its replica only has the given level. The rejection is
// temporary if the group may have the required level already, or is about to get it.
func (q *request) rejectLevel(need requirement, level uint64) {
	requested, known := q.replica.Levels().Required()
	switch leader := leads(q.replica); {
	case !leader && q.mayHaveMissedUpgrade(need):
		q.rejectNotLeader()
	case leader && !known:
		q.reject(kvpb.Code_UNAVAILABLE, "the leader has just been elected: try again")
	case max(requested, q.Directory.Level()) >= need.level || q.Bootstrapping():
		q.reject(kvpb.Code_UNAVAILABLE, "the partition is about to reach the feature level of the cluster: try again")
	default:
		q.rejectInvalid(reasonf(kvpb.Reason_FEATURE_LEVEL_TOO_LOW, "%s needs feature level %d, and the cluster has %d: run `holdfast cluster upgrade` first",
			need.feature, need.level, level))
	}
}

// mayHaveMissedUpgrade reports whether the group of a replica that does not lead may have a level
// that the replica lacks. An upgrade waits until all nodes in service have accepted it (NODE-17).
// It does not wait for a node that is not added yet, or that was removed, perhaps without its
// knowledge. Only a member that hears from a leader knows that it is in service. The first level of
// an unsharded cluster does not wait for a late member either, which then receives no writes.
func (q *request) mayHaveMissedUpgrade(need requirement) bool {
	r := q.replica.Raft()
	inService := r.Leader() != 0 && r.Configuration().Contains(uint64(r.ID()))
	unwritten, _ := q.replica.Unwritten()
	mayBeLate := unwritten && !q.cfg.sharded()
	return !inService || mayBeLate || q.AcceptedLevel() >= need.level
}
