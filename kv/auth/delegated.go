package auth

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// The methods in this file are for calls that the node executes with its own client, and thus with
// its own permissions. A nil *Call belongs to a client that did not have to authenticate.

// LeaseOwner identifies the client that created a lease. The zero value is an unauthenticated
// client.
type LeaseOwner struct {
	Role secure.Role `json:"role,omitempty"`
	Name string      `json:"name,omitempty"`
}

// QuotaUser returns the user whose quota the owner's leases count against, or "" if there is none.
func (o LeaseOwner) QuotaUser() string {
	if o.Role != secure.User {
		return ""
	}
	return o.Name
}

// AsLeaseOwner returns the owner of the leases that the client creates.
func (c *Call) AsLeaseOwner() LeaseOwner {
	if c == nil {
		return LeaseOwner{}
	}
	return LeaseOwner{c.who.Role, c.who.Name}
}

// AuthorizeLease checks that the client may currently use a lease (ACCESS-7), to which the given
// keys were attached.
func (c *Call) AuthorizeLease(owner LeaseOwner, keys [][]byte) error {
	if c == nil {
		return nil
	}
	err := c.Refresh()
	if err == nil {
		err = c.permit.checkLease(owner, keys)
	}
	if err != nil {
		return c.deny(err)
	}
	return nil
}

func (p *Permit) checkLease(owner LeaseOwner, keys [][]byte) error {
	readsAndWrites := func(g users.Grant) bool { return p.missing([]byte(g.Prefix), Data) == 0 }
	switch {
	case !slices.ContainsFunc(p.grants, readsAndWrites):
		return fmt.Errorf("%s may not use leases, which requires permission to read and write some keys", p.who.Identity)
	case p.permissions&Operate == 0 && owner != LeaseOwner{} && owner != LeaseOwner{p.who.Role, p.who.Name}:
		return fmt.Errorf("%s may not use this lease, because another client created it", p.who.Identity)
	}
	for _, key := range keys {
		if err := p.CheckKey(key, Data); err != nil {
			return err
		}
	}
	return nil
}

// AwaitDenial blocks for as long as the client may make a request (ACCESS-4), and then returns the
// reason why it no longer may. It returns nil when ctx ends. Unlike the other methods of Call, it
// may run concurrently with them.
func (c *Call) AwaitDenial(ctx context.Context, req *kvpb.Request) error {
	for {
		changed := *c.guard.changed.Load()
		permit, err := c.guard.permit(c.who)
		if err == nil {
			err = permit.checkRequest(req)
		}
		if err != nil {
			return c.deny(err)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}
