package etcd

import (
	"context"
	"errors"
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
	// request is set once a call with a single request has received it. bytes is the size of what the
	// call has exchanged with the keyspace.
	request any
	bytes   int
}

// permissions checks what a request requires.
type permissions = func(*auth.Permit) error

// reply is the reply of a keyspace, with the node and the log index at which it was made.
type reply struct {
	*etcdpb.Reply
	// keys are those of a page that readPage has returned. Reply lacks them.
	keys keyspace.EncodedKeys
	// node is 0 unless it is known to be the leader.
	node, index uint64
	// bytes is the size of its encoding.
	bytes int
}

// Send sends an etcdpb.Command or an etcdpb.Query to a keyspace without a listener, and returns
// the reply, which may be a failure. A command is executed at most once.
func Send(ctx context.Context, c *client.Client, name string, request proto.Message) (*etcdpb.Reply, error) {
	op, err := operation([]byte(name), request)
	if err != nil {
		return nil, err
	}
	r, err := exchange(ctx, c, op)
	return r.Reply, err
}

// operation returns the operation that carries a command or a query to a keyspace.
func operation(name []byte, request proto.Message) (client.Op, error) {
	kind := core.KeyspaceRead
	if _, writes := request.(*etcdpb.Command); writes {
		kind = core.KeyspaceWrite
	}
	encoded, err := proto.Marshal(request)
	return client.Op{Kind: kind, Key: name, Value: encoded}, err
}

// exchange executes an operation on a keyspace, and decodes the reply.
func exchange(ctx context.Context, c *client.Client, op client.Op) (reply, error) {
	return decodeReply(c.Do(ctx, op))
}

func decodeReply(res client.Result, err error) (reply, error) {
	r := replyOf(&res)
	r.Reply = &etcdpb.Reply{}
	if err == nil {
		err = proto.Unmarshal(res.Value, r.Reply)
	}
	return r, err
}

// replyOf returns a reply without its content.
func replyOf(res *client.Result) reply {
	return reply{node: res.Node, index: res.Index, bytes: len(res.Value)}
}

// do executes one of the node's own operations, which pass no admission.
func (s *Server) do(ctx context.Context, op client.Op) (reply, error) {
	c, err := s.cfg.Service.Client()
	if err != nil {
		return reply{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return exchange(ctx, c, op)
}

// send is do for a request to the keyspace. wait is how long a query may wait for changes.
func (sp *space) send(ctx context.Context, request proto.Message, wait time.Duration) (reply, error) {
	op, err := operation(sp.name, request)
	if err != nil {
		return reply{}, err
	}
	op.TTL = wait
	r, err := sp.do(ctx, op)
	if err == nil {
		sp.known.note(r)
	}
	return r, err
}

// request says how a call executes a command or a query.
type request struct {
	service.Call
	message proto.Message
	// send passes the encoded message to the keyspace.
	send func(context.Context, *client.Client, client.Op) (reply, error)
	// forwarded is set if the reply goes to the client. Otherwise the caller assembles a response, and
	// counts its memory.
	forwarded bool
}

// write executes a command, whose reply goes to the client.
func (c *call) write(ctx context.Context, command *etcdpb.Command, check permissions) (reply, error) {
	command.DropUnknown()
	req := request{message: command, forwarded: true}
	req.Kind = kvpb.RequestKind_KEYSPACE_WRITE
	req.Permissions = check
	req.Coordinates = len(command.Renew) > 0
	req.send = func(ctx context.Context, own *client.Client, op client.Op) (reply, error) {
		if len(command.Renew) > 0 {
			return c.renewTogether(ctx, own, command.Renew, command.LeaseAccess)
		}
		return sendCommand(ctx, own, op, command)
	}
	r, err := c.execute(ctx, req)
	if errors.Is(err, errNoLeader) || errors.Is(err, errTimeout) {
		c.metrics.failedWrites.Inc()
	}
	return r, err
}

// read executes a query on the leader. Its reply goes to the client.
func (c *call) read(ctx context.Context, query *etcdpb.Query, check permissions) (reply, error) {
	return c.execute(ctx, request{Call: readCall(check), message: query, send: exchange, forwarded: true})
}

// readPart executes a query on the leader, for a response that the caller assembles.
func (c *call) readPart(ctx context.Context, query *etcdpb.Query, check permissions) (reply, error) {
	return c.execute(ctx, request{Call: readCall(check), message: query, send: exchange})
}

func readCall(check permissions) service.Call {
	return service.Call{Request: service.Request{Kind: kvpb.RequestKind_KEYSPACE_READ}, Permissions: check}
}

// execute returns the errors that the client gets. If the keyspace has rejected the request, it
// also returns the reply.
func (c *call) execute(ctx context.Context, req request) (r reply, err error) {
	op, err := operation(c.name, req.message)
	if err != nil || len(op.Value) > c.cfg.Requests.Bytes {
		return r, errTooLarge
	}
	req.Bytes = 2 * len(op.Value) // the client copies the request
	err = c.cfg.Service.Execute(ctx, c.from, req.Call, func(ctx context.Context, x *service.Execution) (err error) {
		r, err = req.send(ctx, x.Client, op)
		if req.forwarded {
			x.Result.Bytes = r.bytes
		}
		return err
	})
	c.bytes += len(op.Value) + r.bytes
	if exceedsLevel(len(op.Value), r, err) {
		return reply{}, errLimitsNeedLevel
	}
	if err != nil {
		return reply{}, statusOf(err)
	}
	c.known.note(r)
	return r, failureError(r.Failure)
}

// allowance is the memory that a call may hold even if the node is full.
const allowance = 64 << 10

// newAccount returns an account for the memory that a call holds. The caller must empty it.
func (sp *space) newAccount() *service.Account {
	return &service.Account{Budget: sp.port.Admission.Budget, Allowance: allowance}
}
