package access

import "strings"

// Keyspace is the role of an entry which says that the keyspace with its name requires users.
const Keyspace = "keyspace"

// UserOf returns the role of the users of a keyspace. Their grants and needs name keys as the
// clients of the keyspace do.
func UserOf(keyspace string) string { return "etcd/" + keyspace }

// OfKeyspace reports whether a name belongs to a keyspace's user.
func (n Name) OfKeyspace() bool { return strings.HasPrefix(n.Role, UserOf("")) }

// Port is the port of a keyspace. The zero Port stands for all other ports.
type Port struct {
	Keyspace string
	// OwnCA is set if the port trusts the CA that all users of keyspaces have their certificates
	// from, and not the cluster's.
	OwnCA bool
	// RequiresCertificate is set if a secret is only accepted together with a certificate of that CA.
	RequiresCertificate bool
}

// allowsAtPort is Allows for the user of a keyspace, and for anybody at a port with its own CA.
func (l List) allowsAtPort(who Principal, n Need) bool {
	_, requiresUsers := l.Entries[Name{Keyspace, who.At.Keyspace}]
	certified := who.OfKeyspace() && who.Secret == "" && who.At.OwnCA
	if who.At.OwnCA && !requiresUsers {
		return (certified || who.WithCertificate) && n.Permission != LogIn
	}
	if who.At.RequiresCertificate && !certified && !who.WithCertificate {
		return false
	}
	// A certificate has only a common name, but a secret belongs to one keyspace.
	local := Name{UserOf(who.At.Keyspace), who.Name.Name}
	e := l.Entries[local]
	if !certified && (who.Name != local || !e.has(who.Secret)) {
		return false
	}
	return n.Permission == LogIn || len(e.Grants) > 0 && n.Permission&^e.On(n.Key) == 0
}

// imported returns the list after an Import.
func (l List) imported(c Change) List {
	next := List{Restricted: l.Restricted, Entries: map[Name]Entry{}}
	for name, e := range l.Entries {
		if name.Role != c.Role {
			next.Entries[name] = e
		}
	}
	for _, name := range c.Names {
		next.Entries[Name{c.Role, name}] = Entry{Grants: map[string]Permission{c.Need.Key: c.Need.Permission}, Password: c.Secret}
	}
	next.Entries[Name{Keyspace, strings.TrimPrefix(c.Role, UserOf(""))}] = Entry{}
	return next
}
