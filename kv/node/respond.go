package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

func (q *request) respond(resp *kvpb.Response) {
	if q.passing {
		q.node.large.passed(q)
	}
	resp.Id = q.id
	resp.Node = uint64(q.node.cfg.ID)
	if q.replica != nil {
		resp.Partition = uint64(q.replica.Group())
	}
	q.reply(resp)
}

func (q *request) refuse(code kvpb.Code, message string) {
	q.respond(&kvpb.Response{Code: code, Message: message})
}

// Written implements replica.Writer.
func (q *request) Written(res *machine.Result) {
	if len(res.Ops) > 0 && len(res.Ops) != len(q.req.Ops) { // the saved result of another request
		q.refuse(kvpb.Code_INVALID, fmt.Sprintf("sequence number %d of session %d was used for a request with %d operations, and this one has %d: "+
			"give each request a new number", q.req.Seq, q.req.Session, len(res.Ops), len(q.req.Ops)))
		return
	}
	resp := &kvpb.Response{Index: res.ResultIndex, Session: res.Session, Duplicate: res.Duplicate}
	switch res.Status {
	case machine.StatusOK:
		resp.Code = kvpb.Code_OK
	case machine.StatusConditionFailed:
		resp.Code, resp.Message = kvpb.Code_CONDITION_FAILED, impossible(q.req, res)
	case machine.StatusSessionUnknown:
		resp.Code = kvpb.Code_SESSION_UNKNOWN
		resp.Message = fmt.Sprintf("session %d has expired or does not exist: open a new one", q.req.Session)
	case machine.StatusSeqTooOld:
		resp.Code = kvpb.Code_SEQUENCE_TOO_OLD
		resp.Message = fmt.Sprintf("request %d of session %d was acknowledged before", q.req.Seq, q.req.Session)
	case machine.StatusWindowFull:
		resp.Code = kvpb.Code_WINDOW_FULL
		resp.Message = fmt.Sprintf("session %d has too many unacknowledged requests or results: wait for responses, and acknowledge them", q.req.Session)
	case machine.StatusRestoring, machine.StatusRestored, machine.StatusNotEmpty, machine.StatusOtherRestore:
		resp.Code, resp.Message, resp.Restored = q.restoreOutcome(res.Status)
	case machine.StatusAborted:
		resp.Code = kvpb.Code_ABORTED
		resp.Message = "the transaction was not applied: send it again with another sequence number"
	default:
		resp.Code = kvpb.Code_INVALID
		resp.Message = "the request or its result exceeds a limit of the cluster: split it into several requests"
	}
	resp.Results = results(res.Ops)
	q.respond(resp)
}

// WriteDropped implements replica.Writer.
func (q *request) WriteDropped(why replica.Drop) { q.dropped(why) }

// Limits of a page of a scan; its last pair may exceed maxPageBytes.
const (
	maxPage      = 1000
	maxPageBytes = 1 << 20
)

// Read implements replica.Reader; it runs off the loop.
func (q *request) Read(m *machine.Machine) (size int) {
	if !q.req.Stale && q.blocked(m) {
		return replica.Blocked
	}
	q.observeRead(m)
	q.erased = max(m.Erased(), 1) // 0 is that of versions that do not tell
	if q.req.Kind == kvpb.RequestKind_SCAN {
		q.pairs, q.more, q.err = m.Scan(q.req.ScanPrefix, q.req.ScanAfter, pageLimit(q.req), maxPageBytes)
		for i := range q.pairs {
			size += len(q.pairs[i].Key) + len(q.pairs[i].Value)
		}
		return size
	}
	q.values = make([]machine.OpResult, len(q.req.Ops))
	for i, op := range q.req.Ops {
		if q.values[i], q.err = m.Get(op.Key); q.err != nil {
			return size
		}
		size += len(q.values[i].Value)
		if op.Kind != kvpb.OpKind_GET_TTL {
			continue
		}
		if m.Level() < feature.LevelExpiry {
			q.lowLevel = m.Level()
		} else if q.values[i].TTL, q.err = m.TTL(op.Key); q.err != nil {
			return size
		}
	}
	return size
}

// blocked reports whether a transaction may have changed what the request reads.
func (q *request) blocked(m *machine.Machine) bool {
	if m.Txns().Prepared == 0 {
		return false
	}
	if q.req.Kind == kvpb.RequestKind_SCAN {
		return m.ScanBlocked(q.req.ScanPrefix)
	}
	return slices.ContainsFunc(q.req.Ops, func(op *kvpb.Op) bool { return m.ReadBlocked(op.Key) })
}

// readFailed responds to a read that ended with an error, and reports whether it did.
func (q *request) readFailed() bool {
	if errors.Is(q.err, machine.ErrRestoring) {
		q.refuse(kvpb.Code_UNAVAILABLE, restoringMessage)
	} else if q.err != nil {
		q.refuse(kvpb.Code_UNAVAILABLE, fmt.Sprintf("node %d could not read its storage: %v", q.node.cfg.ID, q.err))
		q.node.Fail(fmt.Errorf("reading the storage engine: %w", q.err))
	}
	return q.err != nil
}

// ReadDone implements replica.Reader.
func (q *request) ReadDone(index uint64) {
	if q.readFailed() {
		return
	}
	if q.lowLevel != 0 {
		q.belowLevel(usingTTL, feature.LevelExpiry, q.lowLevel)
		return
	}
	if message := q.unreadable(); message != "" {
		q.refuse(kvpb.Code_INVALID, message)
		return
	}
	resp := &kvpb.Response{Code: kvpb.Code_OK, Index: index, Results: results(q.values), Pairs: pairsOf(q.pairs), More: q.more, Erased: q.erased}
	if q.req.Stale {
		resp.LagMs = uint64(q.replica.Lag(q.node.host.Now()) / time.Millisecond)
	}
	q.respond(resp)
}

// ReadDropped implements replica.Reader.
func (q *request) ReadDropped(why replica.Drop) { q.dropped(why) }

func (q *request) dropped(why replica.Drop) {
	switch why {
	case replica.NotLeader:
		q.notLeader()
	case replica.Overloaded:
		q.overloaded()
	case replica.Stopped:
		q.refuse(kvpb.Code_UNAVAILABLE, q.node.stopMessage())
	case replica.Unknown:
		q.refuse(kvpb.Code_OUTCOME_UNKNOWN, fmt.Sprintf("node %d lost leadership before it knew whether the write was committed", q.node.cfg.ID))
	case replica.Locked:
		q.refuse(kvpb.Code_UNAVAILABLE, "a transaction has locked a key for too long: try again")
	case replica.BarrierLifted:
		q.refuse(kvpb.Code_SNAPSHOT_GONE, "the snapshot timed out or the leader changed: take a new one")
	default:
		panic(fmt.Sprintf("node: request dropped for reason %d", why))
	}
}

func (q *request) overloaded() {
	q.refuse(kvpb.Code_OVERLOADED, fmt.Sprintf("node %d is overloaded: try again after a pause", q.node.cfg.ID))
}

func (q *request) notLeader() {
	resp := &kvpb.Response{Code: kvpb.Code_NOT_LEADER, TableVersion: q.node.agent.version()}
	resp.LeaderNode, resp.LeaderAddress, resp.Message = q.node.leaderHint(q.replica)
	q.respond(resp)
}

// pageLimit is the number of pairs that a page of a scan has at most.
func pageLimit(req *kvpb.Request) int {
	if n := int(req.ScanLimit); n > 0 {
		return min(n, maxPage)
	}
	return maxPage
}

func pairsOf(pairs []machine.Pair) (out []*kvpb.Pair) {
	for i := range pairs {
		p := &pairs[i]
		out = append(out, &kvpb.Pair{Key: p.Key, Value: p.Value, Version: p.Version})
	}
	return out
}

func results(ops []machine.OpResult) []*kvpb.OpResult {
	if len(ops) == 0 {
		return nil
	}
	backing := make([]kvpb.OpResult, len(ops))
	out := make([]*kvpb.OpResult, len(ops))
	for i := range ops {
		b := &backing[i]
		b.Found, b.Applied, b.Version, b.Value = ops[i].Found, ops[i].Applied, ops[i].Version, ops[i].Value
		b.TtlMs = uint64(ops[i].TTL / time.Millisecond)
		out[i] = b
	}
	return out
}
