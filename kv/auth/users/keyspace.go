package users

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	// RoleKeyspace is the role of an entry that is named after a keyspace, and says that its clients
	// must be users. Without it, any certificate of the CA of the keyspace's port has all its keys.
	RoleKeyspace = "keyspace"
	// rolePrefix and the name of a keyspace are the role of its users. Their grants name the keys as
	// the clients of the keyspace do, so no grant can reach beyond it (USER-6).
	rolePrefix = "etcd/"

	// bcryptBytes is the size of a password hash that was imported from etcd.
	bcryptBytes = 60
	// MaxBcryptCost bounds the time for which anybody can occupy a CPU with one wrong password, to
	// about a second. etcd's default is 10, and each step doubles the time.
	MaxBcryptCost = 14
)

// RoleIn returns the role of the users of a keyspace.
func RoleIn(keyspace string) string { return rolePrefix + keyspace }

// KeyspaceOf is the inverse of RoleIn. It returns "" for the other roles.
func KeyspaceOf(role string) string {
	name, found := strings.CutPrefix(role, rolePrefix)
	if !found || strings.Contains(name, "/") || len(role) > maxName {
		return ""
	}
	return name
}

// KeysOf returns the prefix with which the grants of the cluster's users name the keys of a
// keyspace.
func KeysOf(keyspace string) string { return "etcd/" + keyspace + "/" }

// IsBcrypt reports whether a password hash is one of etcd's, with an acceptable cost.
func IsBcrypt(hash string) bool {
	fields := strings.Split(hash, "$") // as in $2a$10$...
	if len(hash) != bcryptBytes || len(fields) != 4 || !strings.HasPrefix(hash, "$2") || len(fields[1]) != 2 || len(fields[2]) != 2 {
		return false
	}
	cost, err := strconv.ParseUint(fields[2], 10, 8)
	return err == nil && cost <= MaxBcryptCost
}

// Label returns the name of an entry, with its keyspace if it has one.
func (u *User) Label() string {
	if keyspace := KeyspaceOf(u.Role); keyspace != "" {
		return u.Name + " of keyspace " + keyspace
	}
	return u.Name
}

// isUser reports whether the entry is a user of the cluster or of a keyspace.
func (u *User) isUser() bool { return u.Role == RoleUser || KeyspaceOf(u.Role) != "" }

func (u *User) ofKeyspace() bool { return u.Role == RoleKeyspace || KeyspaceOf(u.Role) != "" }

// RequiresUsers reports whether the clients of a keyspace must be users.
func (l *List) RequiresUsers(keyspace string) bool { return l.Find(RoleKeyspace, keyspace) != nil }

// UsersOf returns the users of a keyspace.
func (l *List) UsersOf(keyspace string) []User {
	return slices.DeleteFunc(l.Export().Users, func(u User) bool { return u.Role != RoleIn(keyspace) })
}

// Guards reports whether users or grants decide who may use a keyspace.
func (l *List) Guards(keyspace string) bool {
	return l != nil && (l.Restricted || l.RequiresUsers(keyspace) || len(l.UsersOf(keyspace)) > 0)
}

// HasKeyspaces reports whether any entry belongs to a keyspace, which older programs cannot read.
func (l *List) HasKeyspaces() bool {
	return l != nil && slices.ContainsFunc(l.Users, func(u User) bool { return u.ofKeyspace() })
}

// NewImport returns the argument of Import: the users of a keyspace, which must be sorted by name,
// and whether its clients must be users.
func NewImport(keyspace string, all []User, required bool) *List {
	l := &List{Key: blankKey, Users: slices.Clone(all)}
	if required {
		l.Users = append(l.Users, User{Role: RoleKeyspace, Name: keyspace})
	}
	return l
}

// Import returns the list with the users of one keyspace replaced by those in another list. The
// keyspace requires users if it does in either list. key is as in Restore.
func (l *List) Import(keyspace string, from *List, key string) (*List, error) {
	if keyspace == "" {
		return nil, errors.New("an import needs a keyspace")
	}
	others := l.Export()
	others.Users = slices.DeleteFunc(others.Users, func(u User) bool { return u.Role == RoleIn(keyspace) })
	imported := NewImport(keyspace, from.UsersOf(keyspace), from.RequiresUsers(keyspace))
	merged, err := others.Merge(imported, func(current, saved *User) *User {
		if current != nil {
			return current
		}
		return saved
	})
	if err != nil {
		return nil, err
	}
	return l.Restore(merged, key)
}

// applyToKeyspace changes an entry with RoleKeyspace. Apply removes it if it is marked as revoked.
func (u *User) applyToKeyspace(c *Change) error {
	if u.Role != RoleKeyspace || c.Action != RequireUsers && c.Action != AcceptCertificates {
		return fmt.Errorf("the role %q is only for `holdfast keyspace set --auth`", RoleKeyspace)
	}
	u.Revoked = c.Action == AcceptCertificates
	return nil
}
