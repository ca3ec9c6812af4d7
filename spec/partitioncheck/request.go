package partitioncheck

import (
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

// Request is one attempt of an operation.
type Request struct {
	operation            *Operation
	value, ticket, acked interp.Value
	// respondedAt is the index in the response that has its result, or 0.
	respondedAt uint64
}

// Receive reports that the request arrives at a node.
func (q *Request) Receive() { q.operation.partition.take(stepReceive, subject{request: q}, q.value) }

// Respond reports the response of the node to a write.
func (q *Request) Respond(resp *kvpb.Response) {
	p := q.operation.partition
	switch {
	case !p.Active(), resp.Code == kvpb.Code_OUTCOME_UNKNOWN:
	case resp.Code == kvpb.Code_OK, resp.Code == kvpb.Code_CONDITION_FAILED:
		q.respondedAt = resp.Index
		p.take(stepRespond, subject{request: q}, q.value, q.answeredCopy().value, q.operation.encode(resultOfResponse(resp)))
	default:
		p.take(stepReject, subject{request: q}, q.value)
	}
}

// answeredCopy returns the request from which q can have its result: another one if that has a
// result and the same ticket, and otherwise q itself.
func (q *Request) answeredCopy() *Request {
	p := q.operation.partition
	hasResult := func(q *Request) bool { return p.Raft.Machine().Get(p.program.answer, q.value) != p.program.noResult }
	if hasResult(q) {
		return q
	}
	for _, other := range q.operation.requests {
		if other.ticket == q.ticket && hasResult(other) {
			return other
		}
	}
	return q
}

// RespondToGet reports the successful response to a get. The replica began the read after Receive,
// and has not ended it yet.
func (q *Request) RespondToGet(r *Replica, read raftcheck.Read, resp *kvpb.Response) {
	if p := q.operation.partition; p.Active() {
		q.respondedAt = resp.Index
		result := q.operation.encode(resultOfResponse(resp))
		p.take(stepRespondToGet, subject{replica: r.id, request: q}, q.value, read.Number(), r.UpTo(resp.Index), result)
	}
}
