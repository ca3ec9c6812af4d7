package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// restoringMessage answers all other requests during a restore.
const restoringMessage = "the cluster is being restored from a backup: try again when that has ended"

// restores reports whether a request belongs to a restore, or raises the versions as a restore
// does.
func restores(req *kvpb.Request) bool {
	return req.Kind >= kvpb.RequestKind_RESTORE_BEGIN && req.Kind <= kvpb.RequestKind_RESTORE_END || req.Kind == kvpb.RequestKind_RAISE_VERSIONS
}

// restoreNeeds returns the feature level that such a request requires, and what for.
func restoreNeeds(req *kvpb.Request) (what string, level uint64) {
	switch {
	case req.Kind == kvpb.RequestKind_RAISE_VERSIONS:
		return "raising versions", feature.LevelBounds
	case slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return op.GetKind() == kvpb.OpKind_LEASED_PUT }):
		return "restoring keys with a TTL", feature.LevelBounds
	}
	return "a restore", feature.LevelRestore
}

// restorable reports whether an operation may be part of a RESTORE_PUT.
func restorable(op *kvpb.Op) bool {
	puts := op.Kind == kvpb.OpKind_PUT || op.Kind == kvpb.OpKind_LEASED_PUT && op.Lease == 0
	return puts && op.Cond == kvpb.Condition_NONE && op.Version != 0
}

// checkRestore returns what is wrong with a request of a restore besides its operations, or "".
func checkRestore(req *kvpb.Request) string {
	switch {
	case req.VersionFloor > machine.MaxRestoreBase:
		return fmt.Sprintf("the version floor is %d, the limit is %d", req.VersionFloor, uint64(machine.MaxRestoreBase))
	case req.Restore == 0 && req.Kind != kvpb.RequestKind_RAISE_VERSIONS:
		return "the restore has no id: choose one, and use it in all its requests"
	case req.RestoreBase > machine.MaxRestoreBase:
		return fmt.Sprintf("the base of the restore is %d, the limit is %d", req.RestoreBase, uint64(machine.MaxRestoreBase))
	}
	return ""
}

// restoreCommand converts a valid request of a restore.
func restoreCommand(req *kvpb.Request, wall int64) machine.Command {
	cmd := machine.Command{Time: wall, Session: req.Restore}
	switch req.Kind {
	case kvpb.RequestKind_RESTORE_BEGIN:
		cmd.Kind, cmd.Seq = machine.CmdBeginRestore, req.RestoreBase
	case kvpb.RequestKind_RESTORE_END:
		cmd.Kind, cmd.Seq = machine.CmdEndRestore, req.VersionFloor
	case kvpb.RequestKind_RAISE_VERSIONS:
		cmd.Kind, cmd.Seq = machine.CmdRaiseVersions, req.VersionFloor
	default:
		cmd.Kind, cmd.Ops = machine.CmdRestore, make([]kvop.Op, len(req.Ops))
		for i, op := range req.Ops {
			cmd.Ops[i] = kvop.Op{Kind: kvop.Restore, Key: op.Key, Value: op.Value, Version: op.Version}
			if op.Kind == kvpb.OpKind_LEASED_PUT {
				cmd.Ops[i].TTL = time.Duration(op.TtlMs) * time.Millisecond
			}
		}
	}
	return cmd
}

// restoreOutcome is the answer for a status that only restores cause.
func (q *request) restoreOutcome(status machine.Status) (code kvpb.Code, message string, restored bool) {
	switch status {
	case machine.StatusRestoring:
		return kvpb.Code_UNAVAILABLE, restoringMessage, false
	case machine.StatusNotEmpty:
		return kvpb.Code_INVALID, fmt.Sprintf("partition %d has keys: restore into a new cluster", q.replica.Group()), false
	case machine.StatusOtherRestore: // clients look for "restored from another backup"
		return kvpb.Code_INVALID, fmt.Sprintf("partition %d was or is restored from another backup, or this restore has not begun: "+
			"repeat the restore that was interrupted, or use a new cluster", q.replica.Group()), false
	}
	return kvpb.Code_OK, "", true
}
