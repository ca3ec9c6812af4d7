package users

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// ConfirmedFor is how long a node uses its list after it has last learned that the list is current.
// It is therefore also how long a change waits for a node that does not respond, and all programs
// must agree on it.
const ConfirmedFor = 5 * time.Second

// Limits of a list.
const (
	MaxUsers  = 1000
	MaxGrants = 256
	MaxBytes  = 256 << 10
	// MaxTokens is the number of a user's tokens that are valid at a time. With two, a token can be
	// replaced while it is in use.
	MaxTokens = 2
	maxName   = 128
	maxPrefix = 4 << 10
)

// The sizes in bytes of List.Key, of the hash of a token, and of the salt and hash of a password.
const (
	KeyBytes      = 32
	TokenBytes    = 32
	PasswordBytes = 48
)

// The roles, as certificates name them.
const (
	RoleOperator = "operator"
	RoleViewer   = "viewer"
	RoleUser     = "user"
)

// Permissions is a set of permissions for a key.
type Permissions uint8

const (
	// Read allows everything that reveals a value, and Write everything that changes one.
	Read Permissions = 1 << iota
	Write
)

// PermissionsOf returns the permissions that two flags stand for.
func PermissionsOf(read, write bool) (r Permissions) {
	if read {
		r |= Read
	}
	if write {
		r |= Write
	}
	return r
}

// String returns the permissions as a verb.
func (r Permissions) String() string {
	return [...]string{"use", "read", "write", "read and write"}[r&(Read|Write)]
}

// Grant gives permissions for all keys that begin with a prefix.
type Grant struct {
	Prefix      string
	Permissions Permissions
}

// Grants are sorted by prefix. They add up: no grant takes a permission away.
type Grants []Grant

// Everything grants all keys.
func Everything() Grants { return Grants{{Permissions: Read | Write}} }

// On returns the permissions for a key, which also apply to all keys that begin with it.
func (g Grants) On(key []byte) (r Permissions) {
	for i := range g {
		if p := g[i].Prefix; len(key) >= len(p) && string(key[:len(p)]) == p {
			r |= g[i].Permissions
		}
	}
	return r
}

// User is an entry of the list, with any role.
type User struct {
	Role, Name string
	// Revoked is set if the user's certificates are rejected. It then has no grants, tokens or
	// password.
	Revoked bool
	Grants  Grants
	// Tokens are hashes, the oldest first. Password is a salt and a hash, or empty.
	Tokens   []string
	Password string
}

// List holds the users of a cluster.
type List struct {
	// Key is the secret with which nodes bind sessions to users. It never changes.
	Key string
	// Restricted is set from the first grant on (USER-2).
	Restricted bool
	// Users are sorted by role and name.
	Users []User
}

func (u *User) compare(role, name string) int {
	return cmp.Or(cmp.Compare(role, u.Role), cmp.Compare(name, u.Name))
}

func (l *List) search(role, name string) (int, bool) {
	return sort.Find(len(l.Users), func(i int) int { return l.Users[i].compare(role, name) })
}

// Find returns a user, or nil if there is none.
func (l *List) Find(role, name string) *User {
	if l == nil {
		return nil
	}
	if i, ok := l.search(role, name); ok {
		return &l.Users[i]
	}
	return nil
}

// HasSecret reports whether hash belongs to one of the user's tokens or to its password.
func (u *User) HasSecret(hash string) bool {
	return u != nil && hash != "" && (u.Password == hash || slices.Contains(u.Tokens, hash))
}
