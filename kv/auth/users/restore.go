package users

import (
	"slices"
	"strings"
)

// blankKey replaces List.Key in a backup. The key only binds sessions, which are not restored.
var blankKey = strings.Repeat("\x00", KeyBytes)

// Export returns the list as a backup stores it, without its key.
func (l *List) Export() *List {
	if l == nil {
		return &List{Key: blankKey}
	}
	return &List{Key: blankKey, Restricted: l.Restricted, Users: slices.Clone(l.Users)}
}

// WithoutPasswords returns an exported list without the password hashes, from which a weak password
// could be guessed. Token hashes stay, because a token has 256 random bits.
func (l *List) WithoutPasswords() *List {
	next := l.Export()
	for i := range next.Users {
		next.Users[i].Password = ""
	}
	return next
}

// Empty reports whether the list restricts nobody and has no credentials.
func (l *List) Empty() bool { return l == nil || !l.Restricted && len(l.Users) == 0 }

// Equal reports whether two users have the same name, permissions and credentials. Either may be
// nil.
func (u *User) Equal(other *User) bool {
	if u == nil || other == nil {
		return u == other
	}
	return string(appendUser(nil, u)) == string(appendUser(nil, other))
}

// Merge combines the list of a cluster with the list of a backup, and returns the result without a
// key. choose is called for each name in either list, with nil for a list that lacks it, and
// returns the entry to keep, or nil for none.
//
// Whatever choose returns, the result is restricted if either list is, and a name that the cluster
// has revoked stays revoked unless a grant readmits it (USER-5). A keyspace that requires users
// in the cluster continues to.
func (l *List) Merge(backup *List, choose func(current, saved *User) *User) (*List, error) {
	l, backup = l.Export(), backup.Export()
	next := &List{Key: blankKey, Restricted: l.Restricted || backup.Restricted}
	names := slices.Concat(l.Users, backup.Users)
	byName := func(a, b User) int { return b.compare(a.Role, a.Name) }
	slices.SortFunc(names, byName)
	for _, n := range slices.CompactFunc(names, func(a, b User) bool { return byName(a, b) == 0 }) {
		current := l.Find(n.Role, n.Name)
		chosen := choose(current, backup.Find(n.Role, n.Name))
		if current != nil && current.Revoked && (chosen == nil || len(chosen.Grants) == 0) {
			chosen = current
		}
		if n.Role == RoleKeyspace && current != nil {
			chosen = current
		}
		if chosen != nil {
			next.Users = append(next.Users, *chosen)
		}
	}
	if err := next.check(); err != nil {
		return nil, err
	}
	return next, nil
}

// Restore returns the list with its users replaced by those of a backup, within the limits of
// Merge. key is random, and becomes the key of the list if it has none yet.
func (l *List) Restore(backup *List, key string) (*List, error) {
	next, err := l.Merge(backup, func(_, saved *User) *User { return saved })
	if err != nil {
		return nil, err
	}
	next.Key = key
	if l != nil {
		next.Key = l.Key
	}
	return next, next.check()
}
