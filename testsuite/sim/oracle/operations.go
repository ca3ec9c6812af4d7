package oracle

import (
	"cmp"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/partitioncheck"
)

// This file follows the operations of partition.spec from their client to their node and back.

// requestID identifies a request on its way.
type requestID struct {
	client env.NodeID
	id     uint64
}

// Client takes the steps of one incarnation of a client. A nil Client takes none.
type Client struct {
	specification *specification
	id            env.NodeID
	// operations has nil for an operation that began before its partition had a replica.
	operations map[core.OpID]*partitioncheck.Operation
}

// Client returns the observer for a client that starts. The requests of other clients are checked
// from their arrival on.
func (o *Oracle) Client(id env.NodeID) *Client {
	if o.specification == nil {
		return nil
	}
	return &Client{o.specification, id, map[core.OpID]*partitioncheck.Operation{}}
}

// Sending reports a request, with the ID that the node will see.
func (c *Client) Sending(s core.Send) {
	if c == nil {
		return
	}
	if !partitioncheck.Covers(s.Request) || isRenewal(s.Request) {
		return
	}
	o, began := c.operations[s.Op]
	if !began {
		if p := c.specification.partitionOf(s.Request); p != nil {
			o = p.Call(s.Request)
		}
		c.operations[s.Op] = o
	}
	if o != nil {
		c.specification.sent[requestID{c.id, s.Request.Id}] = o.Send(s.Request)
	}
}

// isRenewal reports whether a request renews a lease without a session. That is idempotent, so the
// client repeats it freely (CORE-6), and each attempt is an operation of its own.
func isRenewal(req *kvpb.Request) bool { return req.Session == 0 && req.Ops[0].Lease != 0 }

// Completed reports the end of an operation.
func (c *Client) Completed(done *core.Completion) {
	if c == nil || c.operations[done.Op] == nil {
		return
	}
	switch o := c.operations[done.Op]; done.Outcome {
	case core.OK:
		o.Return(done.Result.Index)
	case core.Failed:
		o.Fail()
	case core.Unknown:
	}
	delete(c.operations, done.Op)
}

// partitionOf returns the partition of a request, or nil if partition.spec does not follow it.
func (s *specification) partitionOf(req *kvpb.Request) *partitioncheck.Partition {
	p := s.partitions[cmp.Or(raft.GroupID(req.Partition), node.TheGroup)]
	if p == nil || !p.Active() || !partitioncheck.Covers(req) {
		return nil
	}
	return p
}

// receive takes the step for a request that arrives. It returns nil if the request is not followed.
func (s *specification) receive(client env.NodeID, req *kvpb.Request) *partitioncheck.Request {
	p := s.partitionOf(req)
	if p == nil {
		return nil
	}
	q := s.sent[requestID{client, req.Id}]
	if q == nil {
		q = p.OperationOf(req).Send(req)
	}
	q.Receive()
	return q
}

func (s *specification) followWrite(client env.NodeID, req *kvpb.Request) (answered func(*kvpb.Response)) {
	if s == nil {
		return nil
	}
	q := s.receive(client, req)
	if q == nil {
		return nil
	}
	s.writes[req] = q
	return func(resp *kvpb.Response) {
		delete(s.writes, req)
		q.Respond(resp)
	}
}

// followRead takes the steps of a linearizable read, and also those of a get if it is one.
func (s *specification) followRead(rep *replica.Replica, client env.NodeID, req *kvpb.Request) (answered func(*kvpb.Response)) {
	if s == nil {
		return func(*kvpb.Response) {}
	}
	r, get := s.replica(rep.Group(), rep.ID()), s.receive(client, req)
	read := r.BeginRead()
	return func(resp *kvpb.Response) {
		if resp.Code != kvpb.Code_OK {
			read.End()
			return
		}
		read.Check(resp.Index)
		if get != nil {
			get.RespondToGet(r, read, resp)
		}
		read.End()
	}
}
