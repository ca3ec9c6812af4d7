package auth

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/secure"
)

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

// CheckLease checks that the principal may use a lease (ACCESS-7), to which the given keys were
// attached.
func (p *Permit) CheckLease(owner LeaseOwner, keys [][]byte) error {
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
