package access

import (
	"maps"
	"slices"
	"strings"
)

// The roles of clients. A client without a role has not authenticated.
const (
	User     = "user"
	Viewer   = "viewer"
	Operator = "operator"
)

// Permission is a set of things that a client may do.
type Permission uint8

const (
	// Read and Write apply to a key, or to all keys with a prefix.
	Read Permission = 1 << iota
	Write
	// Sessions allows opening sessions, which any client that may use keys can do.
	Sessions
	// View allows seeing the nodes and partitions, and Operate allows changing the cluster.
	View
	Operate
	// LogIn only requires a valid token or password.
	LogIn

	ReadWrite = Read | Write
)

func (p Permission) String() string {
	var names []string
	for i, name := range []string{"read", "write", "sessions", "view", "operate", "login"} {
		if p&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, "+")
}

// Need is a permission that a call requires. The zero Need is met by every client that has access.
type Need struct {
	Permission Permission
	// Key is a key or a prefix.
	Key string
	// Any means that one of the permissions, for any key with the prefix, is enough.
	Any bool
}

// Name identifies a client.
type Name struct{ Role, Name string }

// Principal is a client with its credential.
type Principal struct {
	Name
	// Secret is its token or password, or "" if it presents a certificate.
	Secret string
	// At is the port that it calls. That only matters for users of keyspaces, and with Port.OwnCA.
	At Port
	// WithCertificate is set if it adds a certificate of that port's own CA to its secret.
	WithCertificate bool
}

// Entry is what a list says about one name.
type Entry struct {
	Revoked  bool
	Grants   map[string]Permission
	Tokens   []string
	Password string
}

// List holds the users of a cluster. It is immutable, and a new cluster has the zero List.
type List struct {
	// Restricted is set from the first grant on.
	Restricted bool
	Entries    map[Name]Entry
}

// Action is the kind of a change.
type Action int

const (
	// Grant sets the permissions for a prefix, and removes its grant if there are none.
	Grant Action = iota
	AddToken
	// OnlyToken adds a token, and invalidates all earlier tokens.
	OnlyToken
	SetPassword
	Revoke
	RequireUsers
	AcceptCertificates
	// Import makes Names the only users of a keyspace, each with one grant and a password, and makes
	// the keyspace require users.
	Import
)

// Change is an operator's command.
type Change struct {
	Action Action
	Role   string
	Names  []string
	// Need is the argument of Grant. Secret is the new token or password.
	Need   Need
	Secret string
}

// validTokens is how many of the newest tokens of a name are valid.
const validTokens = 2

// Apply returns the list after a change. It returns false if the change concerns a user that does
// not exist or a name that was revoked, which only a new grant may do.
func (l List) Apply(c Change) (List, bool) {
	if c.Action == Import {
		return l.imported(c), true
	}
	grants := c.Action == Grant && c.Need.Permission != 0
	next := List{Restricted: l.Restricted || grants && c.Role == User, Entries: map[Name]Entry{}}
	maps.Copy(next.Entries, l.Entries)
	for _, n := range c.Names {
		name := Name{c.Role, n}
		e, known := l.Entries[name]
		if !grants && c.Action != Revoke && (e.Revoked || !known && (c.Role == User || name.OfKeyspace())) {
			return l, false
		}
		switch c.Action {
		case Grant:
			old := e.Grants
			e.Revoked, e.Grants = false, map[string]Permission{}
			maps.Copy(e.Grants, old)
			e.Grants[c.Need.Key] = c.Need.Permission
			if !grants {
				delete(e.Grants, c.Need.Key)
			}
		case AddToken:
			e.Tokens = append(slices.Clone(e.Tokens), c.Secret)
			e.Tokens = e.Tokens[max(0, len(e.Tokens)-validTokens):]
		case OnlyToken:
			e.Tokens = []string{c.Secret}
		case SetPassword:
			e.Password = c.Secret
		case Revoke:
			e = Entry{Revoked: true}
		}
		next.Entries[name] = e
		if c.Action == AcceptCertificates || e.Revoked && name.OfKeyspace() {
			delete(next.Entries, name)
		}
	}
	return next, true
}

// Allows reports whether the list meets a need of a client.
func (l List) Allows(who Principal, n Need) bool {
	e := l.Entries[who.Name]
	switch {
	case who.OfKeyspace(), who.At.OwnCA:
		return l.allowsAtPort(who, n)
	case who.Role == "", e.Revoked, who.Secret != "" && !e.has(who.Secret):
		return false
	case who.Role == Operator, n.Permission == LogIn:
		return true
	case who.Role == Viewer:
		return n.Permission&^View == 0
	case !l.Restricted:
		return n.Permission&(View|Operate) == 0
	}
	has := Sessions | e.On(n.Key)
	for prefix := range e.Grants {
		if n.Any && strings.HasPrefix(prefix, n.Key) {
			has |= e.Grants[prefix]
		}
	}
	if n.Any {
		return n.Permission&has != 0
	}
	return len(e.Grants) > 0 && n.Permission&^has == 0
}

func (e Entry) has(secret string) bool {
	return secret != "" && (secret == e.Password || slices.Contains(e.Tokens, secret))
}

// On returns what the grants allow for a key, or for all keys with a prefix.
func (e Entry) On(key string) (has Permission) {
	for prefix, p := range e.Grants {
		if strings.HasPrefix(key, prefix) {
			has |= p
		}
	}
	return has
}
