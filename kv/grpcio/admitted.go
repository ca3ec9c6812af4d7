package grpcio

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// maxTickets bounds the tickets that a Stream remembers. A client has one for each partition.
const maxTickets = 2048

// admitted is a call whose caller has proven who it is. It judges the requests in it (GRPC-12), on
// one goroutine at a time. Callers that need no proof have none.
type admitted struct {
	guard   *auth.Guard
	who     *auth.Proof
	address string
	permit  auth.Permit
	// tickets are those of sessions that were used, which saves a hash for each write.
	tickets map[uint64]uint64
}

var errRevoked = status.Error(codes.Unavailable, "the rights of this caller have changed: connect again")

type admittedKey struct{}

func admittedOf(ctx context.Context) *admitted {
	a, _ := ctx.Value(admittedKey{}).(*admitted)
	return a
}

// refresh reloads the client's permissions. On error it has none.
func (a *admitted) refresh() error {
	permit, err := a.guard.Permit(a.who)
	if err != nil {
		permit = auth.Permit{Who: a.who}
	}
	a.permit = permit
	return err
}

// refuse answers a request that the caller may not make, and returns nil for others.
func (a *admitted) refuse(req *kvpb.Request) *kvpb.Response {
	switch err := a.permit.Request(req); {
	case err != nil && a.who.Role == secure.Node: // it may just have joined
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_UNAVAILABLE, Message: a.who.String() + " is not known as a member of the cluster"}
	case err != nil:
		return a.denied(req.Id, err)
	case a.permit.AllKeys():
	case req.Session != 0 && req.Ticket != a.ticket(req.Session):
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_SESSION_UNKNOWN, Message: "the request lacks the ticket of its session: open a new one, and send its ticket"}
	case req.Kind == kvpb.RequestKind_OPEN_SESSION && !a.guard.MayOpenSession(a.who, req.Partition, time.Now()):
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_OVERLOADED, Message: a.who.String() + " is opening sessions too quickly: reuse one client"}
	}
	a.nameUser(req)
	return nil
}

// nameUser sets the user whose quota the new leases of a request count against. Only nodes, which
// forward the requests of users, may name one themselves.
func (a *admitted) nameUser(req *kvpb.Request) {
	if a.who.Role == secure.Node {
		return
	}
	req.User = ""
	if a.who.Role == secure.User && slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return op.GetKind() == kvpb.OpKind_LEASE }) {
		req.User = a.who.Name
	}
}

func (a *admitted) denied(id uint64, why error) *kvpb.Response {
	a.guard.Refused(a.who, a.address, auth.NoRights)
	return &kvpb.Response{Id: id, Code: kvpb.Code_INVALID, Denied: true, Message: why.Error()}
}

func (a *admitted) ticket(session uint64) uint64 {
	ticket := a.tickets[session]
	if ticket == 0 {
		if a.tickets == nil || len(a.tickets) >= maxTickets {
			a.tickets = map[uint64]uint64{}
		}
		ticket = a.permit.Ticket(session)
		a.tickets[session] = ticket
	}
	return ticket
}

// amends tells whether the answers to a request must pass through amend.
func amends(req *kvpb.Request) bool {
	return req.Kind == kvpb.RequestKind_OPEN_SESSION || req.Kind == kvpb.RequestKind_WATCH
}

// amend adds the ticket to a new session, and keeps changes from a watch that has lost its rights.
func (a *admitted) amend(req *kvpb.Request, resp *kvpb.Response) *kvpb.Response {
	if resp.Code != kvpb.Code_OK {
		return resp
	}
	if req.Kind == kvpb.RequestKind_OPEN_SESSION {
		resp.Ticket = a.ticket(resp.Session)
		return resp
	}
	_ = a.refresh()
	for _, c := range resp.Changes {
		if err := a.permit.Key(c.Key, auth.Read); err != nil {
			// The client asks again, and then learns why. The error would tell the key.
			return &kvpb.Response{Id: resp.Id, Code: kvpb.Code_UNAVAILABLE, Watching: resp.Watching, Message: "the rights of this watch have changed"}
		}
	}
	return resp
}

// guardedWatch is a call of KV.Watch, which ends when it loses its rights.
type guardedWatch struct {
	kvpb.KV_WatchServer
	*admitted
	in *kvpb.WatchRequest
}

func (w *guardedWatch) check() error {
	err := w.refresh()
	if err == nil {
		err = w.permit.Watch(w.in.Keys, w.in.Prefix)
	}
	if err == nil {
		return nil
	}
	return status.Error(codes.PermissionDenied, w.denied(0, err).Message)
}

// Send implements kvpb.KV_WatchServer.
func (w *guardedWatch) Send(resp *kvpb.WatchResponse) error {
	if err := w.check(); err != nil {
		return err
	}
	return w.KV_WatchServer.Send(resp)
}
