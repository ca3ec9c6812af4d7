package front

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// write handles all requests that propose a single command.
func (f *Front) write(q *request) {
	if f.Bootstrapping() {
		q.reject(kvpb.Code_UNAVAILABLE, "the cluster is still bootstrapping: try again")
		return
	}
	if !q.checkOpCountLevel() {
		return
	}
	if q.kind.requires != nil {
		if need := q.kind.requires(q.req); need.level > feature.LevelFirst && !q.checkLevel(need) {
			return
		}
	}
	q.dropUserBelowQuotas()
	if q.deletesRange {
		f.reservations.reserveForDelete(q, func() { f.admitted(q) })
	} else if f.reservations.admit(f, q) {
		f.admitted(q)
	}
}

// admitted proposes a write that no reservation delays any longer.
func (f *Front) admitted(q *request) {
	switch {
	case f.Run.Stopped():
		q.rejectStopped()
	case q.deadline != 0 && q.req.TimeoutMs != 0 && f.Host.Now() >= q.deadline:
		q.rejectLate(f.Host.Now())
	case f.large.handle(q):
	case f.writes.admitWrite(q):
		q.encodeAndPropose()
	default:
		f.writes.delay(q, q.encodeAndPropose)
	}
}

func (q *request) encodeAndPropose() { q.propose(q.encode(q.Host.WallNow())) }

// encode returns the encoded command of a write. The leader's wall clock is only a proposal for the
// log time, and applying the entry reads no clock (mutant COMM-16).
func (q *request) encode(wall int64) []byte {
	cmd := q.kind.command(q.req)
	cmd.Time = wall
	q.limitRangeDelete(cmd.Ops)
	// The capacity is large enough that the slice does not grow.
	return machine.AppendCommand(make([]byte, 0, 64+q.size+48*len(q.req.Ops)), &cmd)
}

// propose passes an encoded command to the replica.
func (q *request) propose(encoded []byte) {
	if len(encoded) > raft.MaxEntryBytes {
		q.reject(kvpb.Code_INVALID, fmt.Sprintf("the request takes %d bytes in the log, the limit is %d: split it into several requests",
			len(encoded), raft.MaxEntryBytes))
		return
	}
	if q.Space.AnyShort() {
		q.checkSpace(nil, func() { q.use().Write(encoded, q) })
		return
	}
	q.use().Write(encoded, q)
}

// sessionCommand returns the conversion for a request that opens, closes or renews a session.
func sessionCommand(kind machine.CommandKind) func(*kvpb.Request) machine.Command {
	return func(req *kvpb.Request) machine.Command {
		return machine.Command{Kind: kind, Session: req.Session, Seq: req.Seq, Acked: req.Acked}
	}
}

func applyCommand(req *kvpb.Request) machine.Command {
	return machine.Command{Kind: machine.CmdApply, Session: req.Session, Seq: req.Seq, Acked: req.Acked, Ops: opsOf(req)}
}

// opsOf converts the operations of a valid request.
func opsOf(req *kvpb.Request) []kvop.Op {
	ops := make([]kvop.Op, len(req.Ops))
	for i, op := range req.Ops {
		if ops[i] = kvop.FromWire(op); ops[i].Kind == kvop.GrantLease {
			ops[i].User = []byte(req.User)
		}
	}
	return ops
}

// Written implements replica.Writer.
func (q *request) Written(res *machine.Result) {
	if len(res.Ops) > 0 && len(res.Ops) != len(q.req.Ops) { // This is the saved result of another request.
		q.reject(kvpb.Code_INVALID, fmt.Sprintf("sequence number %d of session %d was used for a request with %d operations, and this one has %d: "+
			"give each request a new number", q.req.Seq, q.req.Session, len(res.Ops), len(q.req.Ops)))
		return
	}
	resp := &kvpb.Response{Index: res.ResultIndex, Session: res.Session, Duplicate: res.Duplicate}
	switch res.Status {
	case machine.StatusOK:
		resp.Code = kvpb.Code_OK
	case machine.StatusConditionFailed:
		resp.Code, resp.Message = kvpb.Code_CONDITION_FAILED, failureReason(q.req, res)
	case machine.StatusSessionUnknown:
		resp.Code = kvpb.Code_SESSION_UNKNOWN
		resp.Message = fmt.Sprintf("session %d has expired or does not exist: open a new one", q.req.Session)
	case machine.StatusSeqTooOld:
		resp.Code = kvpb.Code_SEQUENCE_TOO_OLD
		resp.Message = fmt.Sprintf("request %d of session %d has already been acknowledged", q.req.Seq, q.req.Session)
	case machine.StatusWindowFull:
		resp.Code = kvpb.Code_WINDOW_FULL
		resp.Message = fmt.Sprintf("session %d has too many unacknowledged requests or results: wait for responses, and acknowledge them", q.req.Session)
	case machine.StatusRestoring, machine.StatusRestored, machine.StatusNotEmpty, machine.StatusOtherRestore:
		setRestoreOutcome(resp, res.Status, q.replica.Group())
	case machine.StatusAborted:
		resp.Code = kvpb.Code_ABORTED
		resp.Message = "the transaction was not applied: send it again with another sequence number"
	default:
		resp.Code = kvpb.Code_INVALID
		resp.Message = "the request or its result exceeds a limit of the cluster: split it into several requests"
	}
	if q.deletesRange {
		q.explainRangeDelete(resp)
	}
	resp.Results = wireResults(res.Ops)
	if q.req.LockQuery != nil && resp.Code == kvpb.Code_OK {
		q.reservations.End(&q.write) // a reservation need not wait for the response
		q.use().ReadStale(&lockJoin{q, resp})
		return
	}
	q.respond(resp)
}

// WriteDropped implements replica.Writer.
func (q *request) WriteDropped(why replica.Drop) { q.dropped(why) }

// failureReason explains a write that failed because of an increment or a lease. It returns "" if
// only the client's own conditions failed.
func failureReason(req *kvpb.Request, res *machine.Result) string {
	for i := range res.Ops {
		result := &res.Ops[i]
		if !result.CondFailed {
			continue
		}
		switch op := kvop.FromWire(req.Ops[i]); {
		case !op.ConditionHolds(result.Found, result.Version, result.Value):
		case op.Kind == kvop.Increment:
			return machine.IncrementError(op.Key, result.Value)
		case op.Kind == kvop.GrantLease:
			return noLeaseMessage
		case op.Kind.UsesLease():
			return "the lease has expired or was revoked"
		}
	}
	return ""
}
