package auth

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Currency says which calls a node may authorize with its list of users (ACCESS-9). Each value
// includes the lower ones.
type Currency uint8

const (
	// Unconfirmed is enough for calls that neither reveal keys nor change anything.
	Unconfirmed Currency = iota
	// Frozen is enough for stale reads. The list may be out of date, but so are the node's replicas.
	Frozen
	// Confirmed is enough for all calls.
	Confirmed
)

// confirmation holds the arguments of SetConfirmed.
type confirmation struct {
	until  time.Time
	frozen bool
	// replaced is closed by the next call.
	replaced chan struct{}
}

// SetConfirmed sets the time until which the list of users counts as Confirmed, and whether it is
// Frozen afterwards. Before the first call, the list is always Confirmed.
func (g *Guard) SetConfirmed(until time.Time, frozen bool) {
	previous := g.confirmation.Swap(&confirmation{until: until, frozen: frozen, replaced: make(chan struct{})})
	if previous != nil {
		close(previous.replaced)
	}
}

// currency treats nodes as Confirmed, since the list says nothing about them.
func (c *confirmation) currency(who *Principal) Currency {
	if c == nil || who.Role == secure.Node {
		return Confirmed
	}
	// The monotonic clock stands still while a machine is suspended, and the wall clock can be set
	// back, so both must agree.
	switch now := time.Now(); {
	case now.Before(c.until) && now.Round(0).Before(c.until):
		return Confirmed
	case c.frozen:
		return Frozen
	}
	return Unconfirmed
}

// Currency returns the currency of the list for a client. It covers the checks of permissions that
// follow, but not earlier ones, which may have used an older list.
func (g *Guard) Currency(who *Principal) Currency { return g.confirmation.Load().currency(who) }

// AwaitCurrency waits until Currency returns at least the given value. It returns ErrUnconfirmed if
// ctx ends first.
func (g *Guard) AwaitCurrency(ctx context.Context, who *Principal, required Currency) error {
	for {
		c := g.confirmation.Load()
		if c.currency(who) >= required {
			return nil
		}
		select {
		case <-c.replaced:
		case <-ctx.Done():
			return ErrUnconfirmed
		}
	}
}

// CurrencyFor returns the currency that a request requires.
func CurrencyFor(req *kvpb.Request) Currency {
	switch req.Kind {
	case kvpb.RequestKind_TABLE:
		return Unconfirmed
	case kvpb.RequestKind_SNAPSHOT_SCAN:
		return Frozen
	case kvpb.RequestKind_READ, kvpb.RequestKind_SCAN:
		if req.Stale {
			return Frozen
		}
	}
	return Confirmed
}
