package etcd

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// call is a call of a client, over either protocol.
type call struct {
	*space
	from service.Origin
}

// permissions checks what a request requires.
type permissions = func(*auth.Permit) error

// reply is the reply of a keyspace, with the node and the log index at which it was made.
type reply struct {
	*etcdpb.Reply
	node, index uint64
	// bytes is the size of its encoding.
	bytes int
}

// exchange sends an encoded command or query to the keyspace. wait is how long a query may wait for
// changes.
func (sp *space) exchange(ctx context.Context, c *client.Client, kind core.Kind, request []byte, wait time.Duration) (reply, error) {
	res, err := c.Do(ctx, client.Op{Kind: kind, Key: sp.name, Value: request, TTL: wait})
	r := reply{Reply: &etcdpb.Reply{}, node: res.Node, index: res.Index, bytes: len(res.Value)}
	if err == nil {
		err = proto.Unmarshal(res.Value, r.Reply)
	}
	return r, err
}

// send is exchange for the node's own requests, which pass no admission.
func (sp *space) send(ctx context.Context, kind core.Kind, request proto.Message, wait time.Duration) (reply, error) {
	c, err := sp.cfg.Service.Client()
	if err != nil {
		return reply{}, err
	}
	encoded, err := proto.Marshal(request)
	if err != nil {
		return reply{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return sp.exchange(ctx, c, kind, encoded, wait)
}

// write executes a command, whose reply goes to the client.
func (c *call) write(ctx context.Context, command *etcdpb.Command, check permissions) (reply, error) {
	command.DropUnknown()
	how := service.Call{Permissions: check, Coordinates: len(command.Renew) > 0}
	how.Kind = kvpb.RequestKind_KEYSPACE_WRITE
	return c.execute(ctx, how, command, true)
}

// read executes a query, whose reply goes to the client.
func (c *call) read(ctx context.Context, query *etcdpb.Query, check permissions) (reply, error) {
	return c.execute(ctx, readCall(check), query, true)
}

// readPart executes a query for a response that the caller assembles, and whose memory it counts.
func (c *call) readPart(ctx context.Context, query *etcdpb.Query, check permissions) (reply, error) {
	return c.execute(ctx, readCall(check), query, false)
}

func readCall(check permissions) service.Call {
	return service.Call{Request: service.Request{Kind: kvpb.RequestKind_KEYSPACE_READ}, Permissions: check}
}

// execute returns the errors that the client gets. If the keyspace has rejected the request, it
// also returns the reply.
func (c *call) execute(ctx context.Context, how service.Call, request proto.Message, forwarded bool) (r reply, err error) {
	encoded, err := proto.Marshal(request)
	if err != nil || len(encoded) > keyspace.MaxRequest {
		return r, errTooLarge
	}
	kind := core.KeyspaceWrite
	if service.ReadOnly(how.Kind) {
		kind = core.KeyspaceRead
	}
	how.Bytes = 2 * len(encoded) // the client copies the request
	err = c.cfg.Service.Execute(ctx, c.from, how, func(ctx context.Context, x *service.Execution) (err error) {
		r, err = c.exchange(ctx, x.Client, kind, encoded, 0)
		if forwarded {
			x.Result.Bytes = r.bytes
		}
		return err
	})
	if err != nil {
		return reply{}, statusOf(err)
	}
	return r, failureError(r.Failure)
}

// allowance is the memory that a call may hold even if the node is full.
const allowance = 64 << 10

// newAccount returns an account for the memory that a call holds. The caller must empty it.
func (c *call) newAccount() *service.Account {
	return &service.Account{Budget: c.from.Admission.Budget, Allowance: allowance}
}

// resize sets the memory of an account, and reports whether there is room for it.
func resize(a *service.Account, bytes int) bool {
	more := int64(bytes) - a.Bytes()
	if more <= 0 {
		a.Add(more)
	}
	return more <= 0 || a.TryAdd(more, a.Budget.Limit)
}

// queue counts a response that is about to be sent until its client has read it, and reports
// whether there is room for it.
func (c *call) queue(size int) bool {
	if size > allowance && c.from.Admission.LacksMemoryFor(kvpb.RequestKind_KEYSPACE_READ, size) {
		return false
	}
	c.from.Conn.AddUnsent(size)
	return true
}
