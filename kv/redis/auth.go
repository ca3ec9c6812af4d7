package redis

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/service"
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

	// howToConnect is advice for a rejected client, with the option names of redis-cli.
	howToConnect = "connect with TLS and ca.crt, and with a token or the tls.crt and tls.key of a user " +
		"(redis-cli: --tls --cacert, and --askpass or --cert and --key)"
)

// unauthenticatedLimits bound the size of a command until the client has authenticated.
var unauthenticatedLimits = resp.Limits{Args: 10, Bytes: 16 << 10}

// setCaller records who the client is, and applies the corresponding limits (REDIS-7). The zero
// Caller must send AUTH first.
func (c *conn) setCaller(caller service.Caller) {
	c.caller = caller
	deadline, bounds := time.Time{}, limits
	if caller == (service.Caller{}) {
		deadline, bounds = time.Now().Add(max(authTimeout, c.server.cfg.Timeout)), unauthenticatedLimits
	} else {
		c.authenticated.Store(true)
	}
	c.in.SetLimits(bounds)
	_ = c.raw.SetDeadline(deadline) // a stopping node sets it again before each read
}

// AdmitTLS returns the Config.Admit of a secure node. It performs the TLS handshake, and
// authenticates a client that presents a certificate. With optional, clients without TLS are
// trusted.
func AdmitTLS(s *service.Service, own *secure.Credentials, optional bool) func(net.Conn) (net.Conn, service.Caller, error) {
	return func(raw net.Conn) (net.Conn, service.Caller, error) {
		conn, encrypted, err := secure.DetectTLS(raw)
		switch {
		case err != nil:
			return nil, service.Caller{}, err
		case !encrypted && optional:
			return conn, service.Trusted(), nil
		}
		credentials := auth.Credentials{Plaintext: !encrypted}
		if encrypted {
			conn, credentials.Certificate, err = own.ServerHandshake(conn)
			if err != nil || credentials.Certificate.NoCertificate { // without a certificate it must send AUTH
				return conn, service.Caller{}, err
			}
		}
		caller, denied := s.Authenticate(credentials, raw.RemoteAddr().String())
		switch {
		case denied == nil:
		case !encrypted:
			err = errors.New("NOAUTH this cluster needs certificates: " + howToConnect)
		case denied.Code == service.Unauthenticated:
			err = errors.New(errorText(denied) + "; " + howToConnect)
		default:
			err = errors.New(errorText(denied))
		}
		return conn, caller, err
	}
}

// auth implements AUTH [user] secret.
func (c *conn) auth(a [][]byte, r *reply) {
	errText := errSyntax
	switch {
	case len(a) == 3:
		errText = c.login(string(a[1]), a[2])
	case len(a) == 2 && !c.server.cfg.Service.Secure():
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
	if !c.server.cfg.Service.Secure() {
		if name == auth.DefaultUser {
			return ""
		}
		return errWrongPass
	}
	ctx, cancel := context.WithTimeout(c.alive, c.server.cfg.Timeout)
	defer cancel()
	caller, denied := c.server.cfg.Service.Login(ctx, name, secret, c.raw.RemoteAddr().String())
	switch {
	case denied == nil:
		c.setCaller(caller)
		return ""
	case denied.Code == service.Unavailable:
		return errorText(denied)
	}
	return errWrongPass
}

// authorize returns the error reply if the client's current permissions do not pass a check, and ""
// if they do. It waits if the node has to confirm its list of users first.
func (c *conn) authorize(check func(*auth.Permit) error) (errText string) {
	cfg := &c.server.cfg
	if err := cfg.Service.AwaitCurrency(c.alive, c.caller, auth.Confirmed, cfg.Timeout); err != nil {
		return errorText(err)
	}
	return errorText(c.caller.Authorize(check))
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
	return service.CheckItems(permit, p.items)
}

// checkPermissions checks the commands again at EXEC, which may come long after they were queued.
func (t *transaction) checkPermissions(permit *auth.Permit) error {
	if err := service.CheckItems(permit, t.watched); err != nil {
		return err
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
