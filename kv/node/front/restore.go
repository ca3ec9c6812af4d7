package front

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// restoringMessage is the response to all other requests while a restore is in progress.
const restoringMessage = "the cluster is being restored from a backup: try again when the restore has finished"

func checkVersionLimits(req *kvpb.Request, _ *machine.Limits) error {
	switch {
	case req.VersionFloor > machine.MaxRestoreBase:
		return fmt.Errorf("the version floor is %d, the limit is %d", req.VersionFloor, uint64(machine.MaxRestoreBase))
	case req.RestoreBase > machine.MaxRestoreBase:
		return fmt.Errorf("the base of the restore is %d, the limit is %d", req.RestoreBase, uint64(machine.MaxRestoreBase))
	}
	return nil
}

func checkRestore(req *kvpb.Request, limits *machine.Limits) error {
	if req.Restore == 0 {
		return errors.New("the restore requires an ID: choose one, and use it in all its requests")
	}
	return checkVersionLimits(req, limits)
}

// checkRestorePut validates RESTORE_PUT. The wire has no operation kind for a restored key: it is
// sent, and first checked, as a PUT, or as a LEASED_PUT if it has a TTL.
func checkRestorePut(req *kvpb.Request, limits *machine.Limits) error {
	if err := checkRestore(req, limits); err != nil {
		return err
	}
	if err := checkOps(req, limits); err != nil {
		return err
	}
	for _, op := range req.Ops {
		isPut := op.Kind == kvpb.OpKind_PUT || op.Kind == kvpb.OpKind_LEASED_PUT && op.Lease == 0
		if !isPut || op.Cond != kvpb.Condition_NONE || op.Version == 0 {
			return reasonf(kvpb.Reason_UNSUPPORTED_RESTORE_OP,
				"a restore only accepts PUT and LEASED_PUT operations with a version, and without a condition or a lease")
		}
		if op.RestoredLease != 0 && op.RestoredLease < kvop.LeaseBit {
			return fmt.Errorf("%016x is not the ID of a lease", op.RestoredLease)
		}
	}
	return nil
}

func restoreRequires(*kvpb.Request) requirement {
	return requirement{feature.LevelRestore, "a restore"}
}

func restorePutRequires(req *kvpb.Request) requirement {
	need := restoreRequires(req)
	for _, wire := range req.Ops {
		switch op := restoreOp(wire); {
		case op.RestoresLease():
			return requirement{op.Level(), "restoring keys with their lease"}
		case op.RestoresTTL():
			need = requirement{op.Level(), "restoring keys with a TTL"}
		}
	}
	return need
}

func raiseVersionsRequires(*kvpb.Request) requirement {
	return requirement{feature.LevelBounds, "raising versions"}
}

// The commands of a restore have no session. They carry the ID of the restore in Command.Session,
// and their argument in Command.Seq.

func beginRestoreCommand(req *kvpb.Request) machine.Command {
	return machine.Command{Kind: machine.CmdBeginRestore, Session: req.Restore, Seq: req.RestoreBase}
}

func restorePutCommand(req *kvpb.Request) machine.Command {
	ops := make([]kvop.Op, len(req.Ops))
	for i, op := range req.Ops {
		ops[i] = restoreOp(op)
	}
	return machine.Command{Kind: machine.CmdRestore, Session: req.Restore, Ops: ops}
}

func endRestoreCommand(req *kvpb.Request) machine.Command {
	return machine.Command{Kind: machine.CmdEndRestore, Session: req.Restore, Seq: req.VersionFloor}
}

func raiseVersionsCommand(req *kvpb.Request) machine.Command {
	return machine.Command{Kind: machine.CmdRaiseVersions, Session: req.Restore, Seq: req.VersionFloor}
}

// restoreOp converts an operation of a valid RESTORE_PUT.
func restoreOp(wire *kvpb.Op) kvop.Op {
	op := kvop.Op{Kind: kvop.Restore, Key: wire.Key, Value: wire.Value, Version: wire.Version}
	if wire.Kind == kvpb.OpKind_LEASED_PUT {
		op.TTL, op.Lease = time.Duration(wire.TtlMs)*time.Millisecond, wire.RestoredLease
	}
	return op
}

// setRestoreOutcome fills in the response for a status that only a restore can cause.
func setRestoreOutcome(resp *kvpb.Response, status machine.Status, partition raft.GroupID) {
	switch status {
	case machine.StatusRestoring:
		resp.Code, resp.Message = kvpb.Code_UNAVAILABLE, restoringMessage
	case machine.StatusNotEmpty:
		resp.Code, resp.Message = kvpb.Code_INVALID, fmt.Sprintf("partition %d has keys: restore into a new cluster", partition)
	case machine.StatusOtherRestore:
		resp.Code, resp.Reason = kvpb.Code_INVALID, kvpb.Reason_OTHER_RESTORE
		// Released clients match "restored from another backup".
		resp.Message = fmt.Sprintf("partition %d has been or is being restored from another backup, or this restore has not begun: "+
			"repeat the restore that was interrupted, or use a new cluster", partition)
	default:
		resp.Code, resp.Restored = kvpb.Code_OK, true
	}
}
