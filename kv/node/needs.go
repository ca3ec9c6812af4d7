package node

import (
	"bytes"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// needs returns the feature level that a write needs, and for what; 0 if all clusters have it.
func needs(req *kvpb.Request) (what string, level uint64) {
	if restores(req) {
		return restoreNeeds(req)
	}
	for _, op := range req.Ops {
		switch {
		case op.Kind > kvpb.OpKind_END_LEASE:
			return usingTTL, feature.LevelExpiry
		case op.Kind == kvpb.OpKind_INCREMENT:
			what, level = "an increment", feature.LevelLeases
		case op.Kind > kvpb.OpKind_INCREMENT:
			what, level = "a key that expires", feature.LevelLeases
		}
	}
	return what, level
}

const usingTTL = "reading, keeping or changing the TTL of a key"

// belowLevel refuses a request for which its group does not have the feature level.
func (q *request) belowLevel(what string, needed, level uint64) {
	if q.node.level() >= needed || q.node.levels.isFounding() {
		q.refuse(kvpb.Code_UNAVAILABLE, "the partition is about to reach the feature level of the cluster: try again")
		return
	}
	q.refuse(kvpb.Code_INVALID, fmt.Sprintf("%s needs feature level %d, and the cluster has %d: run `holdfast cluster upgrade` first",
		what, needed, level))
}

// supports refuses a write unless the group has the feature level for it when the command is
// applied.
func (q *request) supports(what string, needed uint64) bool {
	if q.replica.Raft().Role() != raft.Leader {
		q.notLeader()
		return false
	}
	switch level, known := q.replica.LevelOfMembers(); {
	case level >= needed:
		return true
	case !known:
		q.refuse(kvpb.Code_UNAVAILABLE, "the leader has just been elected: try again")
	default:
		q.belowLevel(what, needed, level)
	}
	return false
}

// checkLease returns what is wrong with the lease of an operation, or "".
func checkLease(op *kvpb.Op) string {
	most := uint64(kvop.MaxTTL / time.Millisecond)
	timed := op.Kind == kvpb.OpKind_LEASE || op.Kind == kvpb.OpKind_LEASED_PUT && op.Lease == 0
	switch {
	case op.Kind < kvpb.OpKind_LEASED_PUT:
		return ""
	case op.Kind == kvpb.OpKind_EXPIRE && (op.TtlMs > most || op.Lease != 0 || op.ExpireIf > uint32(kvop.AllExpireIfs)):
		return fmt.Sprintf("EXPIRE has a time of 0 to %d ms, conditions up to %d, and no lease", most, kvop.AllExpireIfs)
	case op.Kind == kvpb.OpKind_EXPIRE, op.Kind > kvpb.OpKind_END_LEASE && op.TtlMs == 0 && op.Lease == 0:
		return ""
	case op.Kind > kvpb.OpKind_END_LEASE:
		return "an operation that keeps or reads the time of a key has no time or lease of its own"
	case timed && (op.TtlMs == 0 || op.TtlMs > most):
		return fmt.Sprintf("the TTL must be between 1 and %d ms, got %d", most, op.TtlMs)
	case !timed && op.TtlMs != 0:
		return "ttl_ms cannot be set on an operation that uses an existing lease"
	case op.Lease < kvop.LeaseBit && (op.Lease != 0 || op.Kind != kvpb.OpKind_LEASED_PUT):
		return "the id of a lease is a random number whose highest bit is set"
	}
	return ""
}

// conditionHolds tells whether the result of an operation meets its condition, so that something
// else was impossible.
func conditionHolds(op *kvpb.Op, is *machine.OpResult) bool {
	switch op.Cond {
	case kvpb.Condition_ABSENT:
		return !is.Found
	case kvpb.Condition_VERSION_IS:
		return is.Found && is.Version == op.CondVersion
	case kvpb.Condition_VALUE_IS:
		return is.Found && bytes.Equal(is.Value, op.CondValue)
	}
	return true
}

// impossible explains a request that failed because of an increment or a lease, "" for others.
func impossible(req *kvpb.Request, res *machine.Result) string {
	for i := range res.Ops {
		op, is := req.Ops[i], &res.Ops[i]
		switch {
		case !is.CondFailed || !conditionHolds(op, is):
		case opKinds[op.Kind] == kvop.Increment:
			return machine.IncrementError(op.Key, is.Value)
		case op.Kind == kvpb.OpKind_LEASE:
			return noLeaseMessage
		case op.Kind > kvpb.OpKind_INCREMENT:
			return "the lease has ended"
		}
	}
	return ""
}
