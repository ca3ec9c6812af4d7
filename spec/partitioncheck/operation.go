package partitioncheck

import (
	"math"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// Operation is a call of an application.
type Operation struct {
	partition *Partition
	value     interp.Value
	// kind, key, written and expected are its arguments in the specification.
	kind, key, written, expected interp.Value
	requests                     []*Request
	// digest is the hash of the whole result of the first execution, which was at the index
	// executedAt. Both are 0 until then.
	digest     interp.Value
	executedAt uint64
}

// Covers reports whether the specification has operations for a request: any write within one
// partition, or a linearizable get of one key.
func Covers(req *kvpb.Request) bool {
	if req.Kind == kvpb.RequestKind_READ {
		return !req.Stale && len(req.Ops) == 1 && req.Ops[0].GetKind() == kvpb.OpKind_GET
	}
	return req.Kind == kvpb.RequestKind_WRITE && len(req.Ops) > 0
}

// Call begins the operation whose first request this is. The partition must be Active, and the
// specification must cover the request.
func (p *Partition) Call(req *kvpb.Request) *Operation {
	c, op := p.program, req.Ops[0]
	o := &Operation{partition: p, value: interp.Value(len(p.operations)), kind: c.other, key: p.keyValue(op.GetKey())}
	isPut, isDelete := op.GetKind() == kvpb.OpKind_PUT, op.GetKind() == kvpb.OpKind_ERASE
	if isPut {
		o.written = hashValue(op.Value)
	}
	switch {
	case req.Kind == kvpb.RequestKind_READ:
		o.kind = c.get
	case len(req.Ops) > 1, !isPut && !isDelete:
	case op.Cond == kvpb.Condition_NONE && isPut:
		o.kind = c.put
	case op.Cond == kvpb.Condition_NONE:
		o.kind = c.delete
	case op.Cond == kvpb.Condition_ABSENT:
		o.kind, o.expected = c.swap, absent
	case op.Cond == kvpb.Condition_VALUE_IS:
		o.kind, o.expected = c.swap, hashValue(op.CondValue)
	}
	p.operations = append(p.operations, o)
	p.take(stepCall, subject{operation: o}, o.value)
	return o
}

// OperationOf returns the operation of a request whose client is not observed. All that a node can
// know is that requests with the same sequence number belong together.
func (p *Partition) OperationOf(req *kvpb.Request) *Operation {
	if o := p.holders[p.ticketOf(req)]; o != nil {
		return o
	}
	return p.Call(req)
}

// neverOpened is the name of all sessions that the partition has not opened.
const neverOpened = math.MaxInt32

func (p *Partition) ticketOf(req *kvpb.Request) ticket {
	if req.Session == 0 || req.Kind != kvpb.RequestKind_WRITE {
		return ticket{}
	}
	opened, ok := p.sessions[req.Session]
	if !ok {
		opened = neverOpened
	}
	return ticket{req.Session, req.Seq, opened}
}

// Send reports that the client sends a request for the operation.
func (o *Operation) Send(req *kvpb.Request) *Request {
	p := o.partition
	t := p.ticketOf(req)
	if t != (ticket{}) && p.holders[t] == nil {
		p.holders[t] = o
	}
	q := &Request{operation: o, value: interp.Value(len(p.requests)), ticket: p.tickets.of(t), acked: bounded(req.Acked)}
	p.requests, o.requests = append(p.requests, q), append(o.requests, q)
	p.take(stepSend, subject{request: q}, o.value, q.value)
	return q
}

// Return reports that the client returns the result of a response with this index.
func (o *Operation) Return(index uint64) {
	answered := o.requests[0]
	for _, q := range o.requests {
		if q.respondedAt == index {
			answered = q
		}
	}
	o.partition.take(stepReturn, subject{request: answered}, o.value, answered.value)
}

// Fail reports that the client says that the operation was not applied.
func (o *Operation) Fail() {
	if !o.isGet() {
		o.partition.take(stepFail, subject{operation: o}, o.value)
	}
}

func (o *Operation) isGet() bool { return o.kind == o.partition.program.get }
