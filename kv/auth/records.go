package auth

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// checkRecords checks that the client may read the keyspaces whose records are in a page of a
// cluster snapshot (ACCESS-10).
func (c *Call) checkRecords(page []*kvpb.Pair) error {
	if c.permit.permissions&Operate != 0 {
		return nil
	}
	checked := ""
	for _, record := range page {
		name := keyspace.NameOf(record.Key)
		if name == checked {
			continue
		}
		if why := c.whyWithheld(name); why != "" {
			return fmt.Errorf("%s may not read keyspace %s, because %s: use the certificate of an operator", c.who.Identity, name, why)
		}
		checked = name
	}
	return nil
}

// whyWithheld returns why the client could not read all keys of a keyspace at its port, or "".
func (c *Call) whyWithheld(name string) string {
	who := *c.who
	switch found, served := c.guard.realms.Load(name); {
	case served:
		who.realm = found.(*Realm)
	case c.HasNoPort != nil && c.HasNoPort(name):
		who.realm = c.guard.newRealm(name, false)
	default:
		// Only the nodes that serve a keyspace know its CA.
		return "this node does not serve it, and so cannot tell whether it has a CA of its own"
	}
	if who.realm.ownCA {
		return "it has a CA of its own"
	}
	permit, err := c.guard.permit(&who)
	if err != nil || permit.CheckPrefix([]byte(users.KeysOf(name))) != nil {
		return "the keyspace requires a grant"
	}
	return ""
}
