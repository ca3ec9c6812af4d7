package service

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Caller is the client on whose behalf a call is executed. The zero Caller has not authenticated,
// and may do nothing. Callers can be compared.
type Caller struct {
	trusted bool
	guard   *auth.Guard
	who     *auth.Principal
	// address is where the client has connected from, for the audit log.
	address string
}

// Trusted returns a caller that may do everything without authenticating.
func Trusted() Caller { return Caller{trusted: true} }

// CallerOf returns the client of a call that package auth has authenticated. A nil call belongs to
// a client that did not have to authenticate.
func CallerOf(call *auth.Call) Caller {
	if call == nil {
		return Trusted()
	}
	guard, who, address := call.Client()
	return Caller{guard: guard, who: who, address: address}
}

// NewCaller returns a client that a realm of the guard has authenticated.
func NewCaller(guard *auth.Guard, who *auth.Principal, address string) Caller {
	return Caller{guard: guard, who: who, address: address}
}

// Secure reports whether the node has users. Only then may Authenticate and Login be called.
func (s *Service) Secure() bool { return s.cfg.Guard != nil }

// Authenticate identifies the client of a new connection by its certificate or token.
func (s *Service) Authenticate(credentials auth.Credentials, address string) (Caller, *Error) {
	who, err := s.cfg.Guard.AuthenticateDataClient(credentials, address)
	return s.authenticated(who, address, err)
}

// Login identifies a user by its name and a token or password.
func (s *Service) Login(ctx context.Context, name string, secret []byte, address string) (Caller, *Error) {
	who, err := s.cfg.Guard.Login(ctx, name, secret, address)
	return s.authenticated(who, address, err)
}

func (s *Service) authenticated(who *auth.Principal, address string, err error) (Caller, *Error) {
	if err != nil {
		return Caller{}, Denial(err)
	}
	return Caller{guard: s.cfg.Guard, who: who, address: address}, nil
}

// Identity returns the role and the name of the client. All clients that have not authenticated
// share the zero identity.
func (c Caller) Identity() secure.Identity {
	if c.who == nil {
		return secure.Identity{}
	}
	return secure.Identity{Role: c.who.Role, Name: c.who.Name}
}

var errAnonymous = Errorf(Unauthenticated, "the client has not authenticated")

// Authorize returns nil if the client's current permissions pass a check (PLAIN-1). A denial is
// recorded in the audit log.
func (c Caller) Authorize(check func(*auth.Permit) error) *Error {
	switch {
	case c.trusted:
		return nil
	case c.who == nil:
		return errAnonymous
	}
	if err := c.guard.Authorize(c.who, c.address, check); err != nil {
		return Denial(err)
	}
	return nil
}

// May is like Authorize, for something that the client has not asked for. A failed check is
// therefore not recorded.
func (c Caller) May(check func(*auth.Permit) error) bool {
	var failed error
	denied := c.Authorize(func(p *auth.Permit) error {
		failed = check(p)
		return nil
	})
	return denied == nil && failed == nil
}

// lacks reports whether the node's list of users is not current enough for the client.
func (c Caller) lacks(required auth.Currency) bool {
	return c.who != nil && c.guard.Currency(c.who) < required
}

// AwaitCurrency waits until the node's list of users is current enough for the checks that follow
// (ACCESS-9). It fails only when ctx ends.
func (c Caller) AwaitCurrency(ctx context.Context, required auth.Currency) *Error {
	if c.who == nil {
		return nil
	}
	err := c.guard.AwaitCurrency(ctx, c.who, required)
	if err == nil {
		return nil
	}
	if cause, ok := errors.AsType[*Error](context.Cause(ctx)); ok {
		return cause
	}
	return Denial(err)
}

// AwaitCurrency is Caller.AwaitCurrency for a call that does not pass through Execute. It also
// gives up after some time, when the node stops, and when it is cut off.
func (s *Service) AwaitCurrency(ctx context.Context, caller Caller, required auth.Currency, patience time.Duration) *Error {
	if !caller.lacks(required) {
		return nil
	}
	ctx, _, release := s.callContext(ctx, Origin{}, s.stopping)
	defer release()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return caller.AwaitCurrency(ctx, required)
}

// AuthorizeConfirmed is Authorize with a confirmed list of users, for which it waits until ctx
// ends. A stream calls it before it sends new values.
func (c Caller) AuthorizeConfirmed(ctx context.Context, check func(*auth.Permit) error) *Error {
	if err := c.AwaitCurrency(ctx, auth.Confirmed); err != nil {
		return err
	}
	return c.Authorize(check)
}

// awaitDenial blocks for as long as an authenticated client passes a check (ACCESS-4), and then
// returns the reason why it no longer does. It returns nil when ctx ends.
func (c Caller) awaitDenial(ctx context.Context, check func(*auth.Permit) error) *Error {
	for {
		changed := c.guard.Changed()
		if denied := c.Authorize(check); denied != nil {
			return denied
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// CheckItems checks the permissions that the items of a batch require. They are the same as for a
// Go client that sends the batch itself.
func CheckItems(p *auth.Permit, items []core.Item) error {
	for part := range slices.Chunk(items, kvop.MaxOps) { // the conversion needs memory
		if err := p.CheckOps(core.WireOps(part)); err != nil {
			return err
		}
	}
	return nil
}

// CheckRangeDelete checks the permissions that the deletion of a range requires.
func CheckRangeDelete(p *auth.Permit, keys kvop.Range) error {
	return p.CheckRange(keys, auth.ForOperation(kvop.DeleteRange))
}
