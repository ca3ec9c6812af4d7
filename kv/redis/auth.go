package redis

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const (
	// authWithin is how long a client may stay without AUTH, if Config.Timeout is not longer.
	authWithin = 10 * time.Second
	// defaultUser is whom clients name that have only a secret.
	defaultUser = "default"

	// Clients look for the beginnings of these.
	errNoAuth    = "NOAUTH Authentication required. Send AUTH with a token, or with a user and a password, or connect with a certificate"
	errWrongPass = "WRONGPASS invalid username-password pair or user is disabled."
)

// strangerLimits apply until a client has proven who it is. So do strangerCommands, whose replies
// wait in memory.
var strangerLimits = resp.Limits{Args: 10, Bytes: 16 << 10}

const strangerCommands = 32

// Caller is who is at the other end of a connection. The zero Caller must send AUTH first.
type Caller struct {
	// Anyone: it may do everything without a proof.
	Anyone bool
	Proof  *auth.Proof
}

// identity is the user whom the caller has proven to be. All callers without a proof share the zero
// identity.
func (c Caller) identity() secure.Identity {
	if c.Proof == nil {
		return secure.Identity{}
	}
	return secure.Identity{Role: c.Proof.Role, Name: c.Proof.Name}
}

// become gives the connection the limits of its caller (REDIS-7).
func (c *conn) become(caller Caller) {
	c.caller = caller
	deadline, bounds := time.Time{}, limits
	if caller == (Caller{}) {
		deadline, bounds = time.Now().Add(max(authWithin, c.server.cfg.Timeout)), strangerLimits
	} else {
		c.known.Store(true)
	}
	c.in.SetLimits(bounds)
	_ = c.raw.SetDeadline(deadline) // a node that stops sets it again before each read
	if caller.Proof != nil {
		c.server.cfg.Guard.Admitted(caller.Proof, c.raw.RemoteAddr().String())
	}
}

// auth is AUTH [user] secret.
func (c *conn) auth(a [][]byte, r *reply) {
	wrong := errSyntax
	switch {
	case len(a) == 3:
		wrong = c.login(string(a[1]), a[2])
	case len(a) == 2 && c.server.cfg.Guard == nil:
		wrong = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"
	case len(a) == 2:
		wrong = c.login(defaultUser, a[1])
	}
	if wrong != "" {
		r.fail(wrong)
		return
	}
	r.ok()
}

// login checks a token or a password. If it is wrong, the client stays who it was. An open node
// answers as Redis without a password.
func (c *conn) login(name string, secret []byte) (wrong string) {
	guard := c.server.cfg.Guard
	if guard == nil && name == defaultUser {
		return ""
	} else if guard == nil {
		return errWrongPass
	}
	who, err := guard.Token(string(secret))
	if _, isToken := secure.ClusterOfToken(string(secret)); !isToken {
		ctx, cancel := context.WithTimeout(c.alive, c.server.cfg.Timeout)
		defer cancel()
		who, err = guard.Password(ctx, name, secret)
	}
	switch {
	case errors.Is(err, auth.ErrNoList), errors.Is(err, auth.ErrBusy):
		return unavailable + err.Error()
	case err != nil, who.Role != secure.User, name != defaultUser && name != who.Name:
		guard.Refused(nil, c.raw.RemoteAddr().String(), auth.BadSecret)
		return errWrongPass
	}
	c.become(Caller{Proof: who})
	return ""
}

// forbidden is the reply if the client's present rights do not pass a check, else "".
func (c *conn) forbidden(check func(*auth.Permit) error) string {
	if c.caller.Anyone {
		return ""
	}
	guard := c.server.cfg.Guard
	permit, err := guard.Permit(c.caller.Proof)
	if err == nil {
		err = check(&permit)
	}
	switch {
	case err == nil:
		return ""
	case errors.Is(err, auth.ErrNoList):
		return unavailable + err.Error()
	case errors.Is(err, auth.ErrSecret):
		guard.Refused(c.caller.Proof, c.raw.RemoteAddr().String(), auth.BadSecret)
		return "NOAUTH " + err.Error()
	}
	guard.Refused(c.caller.Proof, c.raw.RemoteAddr().String(), auth.NoRights)
	return "NOPERM " + err.Error()
}

// allowed says why a caller may not execute the plan. The rights are those that gRPC asks for.
func (p *plan) allowed(permit *auth.Permit) error {
	for _, key := range p.reads {
		if err := permit.Key(key, auth.Data); err != nil {
			return err
		}
	}
	for i := range p.items {
		needs := auth.Data
		switch p.items[i].Kind {
		case client.KindGet:
			needs = auth.Read
		case client.KindPut, client.KindErase:
			needs = auth.Write
		default:
		}
		if err := permit.Key(p.items[i].Key, needs); err != nil {
			return err
		}
	}
	return nil
}

// allowed checks the commands again at EXEC, which may come much later.
func (t *transaction) allowed(permit *auth.Permit) error {
	for i := range t.watched {
		if err := permit.Key(t.watched[i].Key, auth.Read); err != nil {
			return err
		}
	}
	for i := range t.queue {
		if p := t.queue[i].plan; p != nil {
			if err := p.allowed(permit); err != nil {
				return err
			}
		}
	}
	return nil
}
