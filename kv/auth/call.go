package auth

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// maxTickets bounds the tickets that a Call caches. A client has one session for each partition.
const maxTickets = 2048

// Call is an authenticated call of a method of the wire interface. It authorizes the requests that
// the call carries. It is not safe for concurrent use.
type Call struct {
	// HasNoPort, if set, reports whether it is certain that no node serves a keyspace. Amend calls it.
	HasNoPort func(keyspace string) bool

	guard   *Guard
	who     *Principal
	address string
	permit  Permit
	// currency says how current the list was from which permit was derived.
	currency Currency
	// operates is set if the call may change the cluster.
	operates bool
	// tickets caches the tickets of the sessions in use, which saves a hash for each write.
	tickets map[uint64]uint64
}

// BeginCall authenticates a client and checks that its role may call a method, given by its full
// gRPC name. It returns a nil Call and no error if the method is public.
func (g *Guard) BeginCall(method string, credentials Credentials, address string) (*Call, error) {
	required, public, known := methodRule(method)
	if public {
		return nil, nil
	}
	who, err := g.authenticate(credentials)
	if err != nil {
		return nil, g.deny(nil, address, err)
	}
	c := &Call{guard: g, who: who, address: address, operates: required&Operate != 0}
	switch err = c.Refresh(); {
	case err != nil:
	case !known:
		err = rejection(kvpb.Reason_UNSUPPORTED_METHOD, "there is no rule for %.200s", method)
	case required&^c.permit.permissions != 0 && !c.mayExportUsers(method):
		err = c.methodNotPermitted(method, required)
	}
	if err != nil {
		return nil, g.deny(who, address, err)
	}
	g.audit.connected(who, address)
	return c, nil
}

func (c *Call) methodNotPermitted(method string, required Permissions) error {
	return rejection(kvpb.Reason_METHOD_NOT_PERMITTED, "%s may not call %s: use the certificate of %s",
		c.who.Identity, method, rolesWith(required&^c.permit.permissions))
}

// Refresh reloads the client's permissions (ACCESS-4). After an error the client has none.
func (c *Call) Refresh() error {
	c.currency = c.guard.Currency(c.who)
	permit, err := c.guard.permit(c.who)
	if err != nil {
		permit = Permit{who: c.who}
	}
	c.permit = permit
	return err
}

// Reconfirm returns an error if the client has lost any permission of its role since the last
// Refresh. A request can arrive long after its call was authorized. It returns ErrUnconfirmed
// if the call may change the cluster, and the list of users may be out of date.
func (c *Call) Reconfirm() error {
	had := c.permit.permissions
	if err := c.Refresh(); err != nil || had&^c.permit.permissions != 0 {
		return fmt.Errorf("%s has lost its permissions", c.who.Identity)
	}
	if c.operates && c.currency < Confirmed {
		return ErrUnconfirmed
	}
	return nil
}

// Currency returns the currency of the permissions as of the last Refresh.
func (c *Call) Currency() Currency { return c.currency }

// AuthorizeRequest checks a request against the permissions as of the last Refresh. It returns the
// response if the request is rejected. Otherwise it sets req.User and returns nil.
func (c *Call) AuthorizeRequest(req *kvpb.Request) *kvpb.Response {
	switch err := c.permit.checkRequest(req); {
	case err != nil && c.who.Role == secure.Node: // the node may just have joined
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_UNAVAILABLE, Message: c.who.String() + " is not known as a member of the cluster"}
	case err != nil:
		return DeniedResponse(req.Id, c.deny(err))
	case c.currency < CurrencyFor(req):
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_UNAVAILABLE, Message: ErrUnconfirmed.Error()}
	case c.permit.hasAllKeys():
	case req.Session != 0 && req.Ticket != c.ticket(req.Session):
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_SESSION_UNKNOWN, Message: "the request lacks the ticket of its session: open a new one, and send its ticket"}
	case req.Kind == kvpb.RequestKind_OPEN_SESSION && !c.guard.mayOpenSession(c.who, req.Partition, time.Now()):
		return &kvpb.Response{Id: req.Id, Code: kvpb.Code_OVERLOADED, Message: c.who.String() + " is opening sessions too quickly: reuse one client"}
	}
	c.setUser(req)
	c.shareReservation(req)
	return nil
}

// setUser sets the user whose quota the new leases of a request count against. Only nodes, which
// forward the requests of users, may set it themselves.
func (c *Call) setUser(req *kvpb.Request) {
	if c.who.Role == secure.Node {
		return
	}
	req.User = ""
	if c.who.Role == secure.User && slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return op.GetKind() == kvpb.OpKind_LEASE }) {
		req.User = c.who.Name
	}
}

// shareReservation marks the reservation of a user as a reader's, unless the user may write what it
// reserves. Such a user then cannot use up the turns of transactions that write (RES-7).
func (c *Call) shareReservation(req *kvpb.Request) {
	if req.Reservation == 0 || c.who.Role != secure.User {
		return
	}
	writable := func(prefix []byte) bool { return c.permit.missing(prefix, Write) == 0 }
	if r := req.Range; r != nil {
		req.ReservationShared = req.ReservationShared || !writable(kvop.Range{From: r.From, To: r.To}.CommonPrefix())
	} else if !slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return writable(op.GetKey()) }) {
		req.ReservationShared = true
	}
}

// Client returns the arguments with which Guard.Authorize decides about the client of the call.
func (c *Call) Client() (guard *Guard, who *Principal, address string) {
	return c.guard, c.who, c.address
}

// deny records in the audit log that the client lacks a permission, and returns err.
func (c *Call) deny(err error) error {
	c.guard.audit.denied(c.who, c.address, NoPermission)
	return err
}

func (c *Call) ticket(session uint64) uint64 {
	ticket := c.tickets[session]
	if ticket == 0 {
		if c.tickets == nil || len(c.tickets) >= maxTickets {
			c.tickets = map[uint64]uint64{}
		}
		ticket = c.permit.ticket(session)
		c.tickets[session] = ticket
	}
	return ticket
}

// NeedsAmending reports whether the responses to a request must pass through Call.Amend.
func NeedsAmending(req *kvpb.Request) bool {
	return req.Kind == kvpb.RequestKind_OPEN_SESSION || req.Kind == kvpb.RequestKind_WATCH || ScansKeyspaces(req)
}

// ScansKeyspaces reports whether a request reads the records of keyspaces from a cluster snapshot.
func ScansKeyspaces(req *kvpb.Request) bool {
	return req.Kind == kvpb.RequestKind_SNAPSHOT_SCAN && req.ScanKeyspaces
}

// Amend adds the ticket to the response that opens a session, and withholds the changes of a watch
// and the records of keyspaces if the client may not read them.
func (c *Call) Amend(req *kvpb.Request, resp *kvpb.Response) *kvpb.Response {
	if resp.Code != kvpb.Code_OK {
		return resp
	}
	if req.Kind == kvpb.RequestKind_OPEN_SESSION {
		resp.Ticket = c.ticket(resp.Session)
		return resp
	}
	_ = c.Refresh() // after an error every check fails
	if ScansKeyspaces(req) {
		if err := c.checkRecords(resp.Pairs); err != nil {
			return DeniedResponse(resp.Id, c.deny(err))
		}
		return resp
	}
	if len(resp.Changes) > 0 && c.currency < Confirmed {
		return &kvpb.Response{Id: resp.Id, Code: kvpb.Code_UNAVAILABLE, Watching: resp.Watching, Message: ErrUnconfirmed.Error()}
	}
	for _, change := range resp.Changes {
		if err := c.permit.CheckKey(change.Key, Read); err != nil {
			// The error would reveal the key. The client retries the watch, and then learns the
			// reason.
			return &kvpb.Response{Id: resp.Id, Code: kvpb.Code_UNAVAILABLE, Watching: resp.Watching, Message: "the permissions for this watch have changed"}
		}
	}
	return resp
}
