package redis

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const (
	// authTimeout is how long a client may remain unauthenticated, unless Config.Timeout is longer.
	authTimeout = 10 * time.Second
	// maxUnauthenticatedCommands bounds the commands of an unauthenticated client, whose replies
	// wait in memory.
	maxUnauthenticatedCommands = 32

	// Client libraries match the beginnings of these replies.
	errNoAuth    = "NOAUTH Authentication required. Send AUTH with a token, or with a user and a password, or connect with a certificate"
	errWrongPass = "WRONGPASS invalid username-password pair or user is disabled."
)

// unauthenticatedLimits bound the size of a command until the client has authenticated.
var unauthenticatedLimits = resp.Limits{Args: 10, Bytes: 16 << 10}

// Access describes what the client of a connection may do. With the zero value, the client must
// send AUTH first.
type Access struct {
	// Trusted is set if the client may do everything without authenticating.
	Trusted bool
	// Principal is set if the client has authenticated.
	Principal *auth.Principal
}

// identity returns the authenticated user. All other clients share the zero identity.
func (a Access) identity() secure.Identity {
	if a.Principal == nil {
		return secure.Identity{}
	}
	return secure.Identity{Role: a.Principal.Role, Name: a.Principal.Name}
}

// setAccess records what the client may do, and applies the corresponding limits (REDIS-7).
func (c *conn) setAccess(access Access) {
	c.access = access
	deadline, bounds := time.Time{}, limits
	if access == (Access{}) {
		deadline, bounds = time.Now().Add(max(authTimeout, c.server.cfg.Timeout)), unauthenticatedLimits
	} else {
		c.authenticated.Store(true)
	}
	c.in.SetLimits(bounds)
	_ = c.raw.SetDeadline(deadline) // a stopping node sets it again before each read
}

// auth implements AUTH [user] secret.
func (c *conn) auth(a [][]byte, r *reply) {
	errText := errSyntax
	switch {
	case len(a) == 3:
		errText = c.login(string(a[1]), a[2])
	case len(a) == 2 && c.server.cfg.Guard == nil:
		errText = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"
	case len(a) == 2:
		errText = c.login(auth.DefaultUser, a[1])
	}
	if errText != "" {
		r.fail(errText)
		return
	}
	r.ok()
}

// login checks a token or a password. After a failure the client keeps its previous identity. An
// insecure node replies like a Redis server that has no password.
func (c *conn) login(name string, secret []byte) (errText string) {
	guard := c.server.cfg.Guard
	if guard == nil && name == auth.DefaultUser {
		return ""
	} else if guard == nil {
		return errWrongPass
	}
	ctx, cancel := context.WithTimeout(c.alive, c.server.cfg.Timeout)
	defer cancel()
	who, err := guard.Login(ctx, name, secret, c.raw.RemoteAddr().String())
	switch {
	case auth.IsTemporary(err):
		return unavailable + err.Error()
	case err != nil:
		return errWrongPass
	}
	c.setAccess(Access{Principal: who})
	return ""
}

// authorize returns the error reply if the client's current permissions do not pass a check, and ""
// if they do.
func (c *conn) authorize(check func(*auth.Permit) error) (errText string) {
	return c.authorizeAs(c.access, check)
}

// authorizeAs is authorize for the access that the client had when it sent a command. Any goroutine
// may call it.
func (c *conn) authorizeAs(access Access, check func(*auth.Permit) error) (errText string) {
	if access.Trusted {
		return ""
	}
	switch err := c.server.cfg.Guard.Authorize(access.Principal, c.raw.RemoteAddr(), check); {
	case err == nil:
		return ""
	case auth.IsTemporary(err):
		return unavailable + err.Error()
	case auth.ReasonOf(err) == auth.NoPermission:
		return "NOPERM " + err.Error()
	default:
		return "NOAUTH " + err.Error()
	}
}

// checkPermissions checks that a client may execute the plan. The plan requires the same
// permissions as the equivalent gRPC requests.
func (p *plan) checkPermissions(permit *auth.Permit) error {
	if p.permit != nil {
		return p.permit(permit)
	}
	for _, key := range p.reads {
		if err := permit.CheckKey(key, auth.Data); err != nil {
			return err
		}
	}
	for i := range p.items {
		if err := permit.CheckKey(p.items[i].Key, requiredFor(&p.items[i])); err != nil {
			return err
		}
	}
	return nil
}

// requiredFor returns the permissions that an item requires on its key.
func requiredFor(it *client.Item) auth.Permissions {
	switch it.Kind {
	case client.KindGet:
		return auth.ForOperation(kvop.Get)
	case client.KindPut:
		return auth.ForOperation(kvop.Put)
	case client.KindDelete:
		return auth.ForOperation(kvop.Delete)
	default: // conditional puts, increments and changes of the TTL both read and write
		return auth.Data
	}
}

// checkPermissions checks the commands again at EXEC, which may come long after they were queued.
func (t *transaction) checkPermissions(permit *auth.Permit) error {
	for i := range t.watched {
		if err := permit.CheckKey(t.watched[i].Key, auth.Read); err != nil {
			return err
		}
	}
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil {
			if err := p.checkPermissions(permit); err != nil {
				return err
			}
		}
	}
	return nil
}
