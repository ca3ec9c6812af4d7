package users

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Action is the kind of a change.
type Action uint8

const (
	// SetGrants sets the permissions for each of Prefixes, or removes their grants if there are no
	// permissions. A user that receives a grant is created if necessary, and is no longer revoked.
	SetGrants Action = iota + 1
	// AddToken adds the token with Hash, and removes the oldest token if there are too many.
	// ReplaceTokens makes it the only token.
	AddToken
	ReplaceTokens
	// SetPassword sets Hash, or removes the password if that is empty.
	SetPassword
	// Revoke ends all access, by certificate, token and password.
	Revoke
	// RequireUsers adds entries with RoleKeyspace, and AcceptCertificates removes them.
	RequireUsers
	AcceptCertificates
)

// Change modifies some users of one role.
type Change struct {
	Action      Action
	Role        string
	Names       []string
	Prefixes    []string
	Permissions Permissions
	Hash        string
	// Key is random. It becomes the key of the list if this is the first change.
	Key string
}

// Apply returns the list after a change, or an error if the change is not valid.
func (l *List) Apply(c *Change) (*List, error) {
	if len(c.Names) == 0 || len(c.Names) > MaxUsers || len(c.Prefixes) > MaxGrants {
		return nil, fmt.Errorf("a change has 1 to %d names, and at most %d prefixes", MaxUsers, MaxGrants)
	}
	next := &List{Key: c.Key}
	if l != nil {
		next = &List{Key: l.Key, Restricted: l.Restricted, Users: slices.Clone(l.Users)}
	}
	next.Restricted = next.Restricted || c.Action == SetGrants && c.Permissions != 0 && c.Role == RoleUser
	for _, name := range c.Names {
		i, known := next.search(c.Role, name)
		if !known {
			next.Users = slices.Insert(next.Users, i, User{Role: c.Role, Name: name})
		}
		if err := next.Users[i].apply(c, known); err != nil {
			return nil, err
		}
	}
	// In a restricted list a user without grants has no access anyway, so revoked users need not
	// take up room.
	next.Users = slices.DeleteFunc(next.Users, func(u User) bool { return next.Restricted && u.Revoked && u.Role == RoleUser })
	// The same holds for the users of a keyspace, in any list.
	next.Users = slices.DeleteFunc(next.Users, func(u User) bool { return u.Revoked && u.ofKeyspace() })
	if err := next.check(); err != nil {
		return nil, err
	}
	return next, nil
}

// apply changes a copy of a user, whose slices are still shared (USER-1).
func (u *User) apply(c *Change, known bool) error {
	switch {
	case u.Role == RoleKeyspace, c.Action == RequireUsers, c.Action == AcceptCertificates:
		return u.applyToKeyspace(c)
	case c.Action == Revoke:
		*u = User{Role: u.Role, Name: u.Name, Revoked: true}
		return nil
	case c.Action == SetGrants && len(c.Prefixes) == 0:
		return errors.New("a grant needs a prefix; the empty one stands for all keys")
	case c.Action == SetGrants && c.Permissions != 0:
		u.Revoked = false
	case u.Revoked:
		return fmt.Errorf("%s %q was revoked: use another name", u.Role, u.Name)
	case !known && u.ofKeyspace():
		return fmt.Errorf("keyspace %s has no user %q: `holdfast access user --keyspace` creates one", KeyspaceOf(u.Role), u.Name)
	case !known && u.Role == RoleUser:
		return fmt.Errorf("there is no user %q: `holdfast access user` creates one", u.Name)
	}
	switch c.Action {
	case SetGrants:
		u.Grants = u.Grants.with(c.Prefixes, c.Permissions)
	case AddToken:
		if !slices.Contains(u.Tokens, c.Hash) {
			u.Tokens = slices.Concat(u.Tokens[max(0, len(u.Tokens)-MaxTokens+1):], []string{c.Hash})
		}
	case ReplaceTokens:
		u.Tokens = []string{c.Hash}
	case SetPassword:
		u.Password = c.Hash
	default:
		return errors.New("unknown action: it needs a newer version of this node")
	}
	return nil
}

func (g Grants) with(prefixes []string, r Permissions) Grants {
	g = slices.DeleteFunc(slices.Clone(g), func(x Grant) bool { return slices.Contains(prefixes, x.Prefix) })
	if r != 0 {
		for _, p := range prefixes {
			g = append(g, Grant{Prefix: p, Permissions: r})
		}
	}
	slices.SortFunc(g, func(a, b Grant) int { return cmp.Compare(a.Prefix, b.Prefix) })
	return slices.Compact(g)
}
