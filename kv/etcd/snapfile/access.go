package snapfile

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

const (
	// rootRole has all keys, whether or not the file has a record for it.
	rootRole = "root"
	// maxAccessBytes bounds the users, and the roles. It is far more than a list of users can hold.
	maxAccessBytes = 16 * users.MaxBytes
	// maxOmissions bounds Access.LeftOut, since each user may have each role.
	maxOmissions = 10_000
)

// permissionTypes gives a type that a later etcd adds no permissions.
var permissionTypes = map[int32]users.Permissions{0: users.Read, 1: users.Write, 2: users.Read | users.Write}

// Access has the users of a snapshot, with their roles flattened into grants.
type Access struct {
	// Users are sorted by name. None has a key that it did not have in etcd.
	Users []users.User
	// LeftOut describes each user, password and permission that cannot be carried over.
	LeftOut []string
}

// AuthEnabled reports whether etcd enforced its users.
func (f *File) AuthEnabled() (enabled bool, err error) {
	err = f.each("auth", func(key, value []byte) error {
		if string(key) == "authEnabled" {
			enabled = !bytes.Equal(value, []byte{0})
		}
		return nil
	})
	return enabled, err
}

// Access returns the users of the file as those of a keyspace.
func (f *File) Access(keyspace string) (*Access, error) {
	roles, err := readAll[etcdpb.StoredRole](f, "authRoles")
	if err != nil {
		return nil, err
	}
	stored, err := readAll[etcdpb.StoredUser](f, "authUsers")
	if err != nil {
		return nil, err
	}
	if len(stored) > users.MaxUsers {
		return nil, fmt.Errorf("it has %d users, and a cluster can have %d", len(stored), users.MaxUsers)
	}
	roles[rootRole] = &etcdpb.StoredRole{Permissions: []*etcdpb.StoredPermission{{Type: 2, RangeEnd: []byte{0}}}}
	a := &Access{}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		a.add(users.User{Role: users.RoleIn(keyspace), Name: name}, stored[name], roles)
		if len(a.LeftOut) > maxOmissions {
			return nil, fmt.Errorf("its users have more than %d permissions that are not for a prefix", maxOmissions)
		}
	}
	return a, nil
}

// readAll decodes a bucket whose values are protobuf messages of type M.
func readAll[M any](f *File, bucket string) (map[string]*M, error) {
	all := map[string]*M{}
	size := 0
	err := f.each(bucket, func(key, value []byte) error {
		size += len(key) + len(value)
		if size > maxAccessBytes {
			return fmt.Errorf("its users or roles have more than %d MiB", maxAccessBytes>>20)
		}
		m := new(M)
		if err := proto.Unmarshal(value, any(m).(proto.Message)); err != nil {
			return fmt.Errorf("%w: %.100q in %s: %w", ErrDamaged, key, bucket, err)
		}
		all[string(key)] = m
		return nil
	})
	return all, err
}

func (a *Access) add(u users.User, stored *etcdpb.StoredUser, roles map[string]*etcdpb.StoredRole) {
	leaveOut := func(format string, args ...any) {
		a.LeftOut = append(a.LeftOut, fmt.Sprintf("user %.128q: ", u.Name)+fmt.Sprintf(format, args...))
	}
	var permissions []*etcdpb.StoredPermission
	for _, role := range slices.Compact(slices.Sorted(slices.Values(stored.Roles))) {
		permissions = append(permissions, roles[role].GetPermissions()...)
	}
	u.Grants = grantsOf(permissions)
	switch hash := string(stored.Password); {
	case hash == "" || stored.Options.GetNoPassword():
	case users.IsBcrypt(hash):
		u.Password = hash
	default:
		leaveOut("the password, whose hash is not bcrypt with a cost of at most %d", users.MaxBcryptCost)
	}
	if err := u.Check(); err != nil {
		leaveOut("everything, because %v", err)
		return
	}
	for _, p := range permissions {
		switch missing := permissionTypes[p.Type] &^ u.Grants.On(keysOf(p).CommonPrefix()); {
		case missing == 0:
		case len(p.RangeEnd) == 0:
			leaveOut("the permission to %s the single key %.100q", missing, p.Key)
		default:
			leaveOut("the permission to %s %s", missing, keysOf(p))
		}
	}
	a.Users = append(a.Users, u)
}

// grantsOf returns the permissions that are for exactly the keys with some prefix.
func grantsOf(permissions []*etcdpb.StoredPermission) (grants users.Grants) {
	byPrefix := map[string]users.Permissions{}
	for _, p := range permissions {
		keys := keysOf(p)
		if permissionTypes[p.Type] != 0 && bytes.Equal(keys.To, kvop.PrefixRange(keys.From).To) {
			byPrefix[string(keys.From)] |= permissionTypes[p.Type]
		}
	}
	for _, prefix := range slices.Sorted(maps.Keys(byPrefix)) {
		grants = append(grants, users.Grant{Prefix: prefix, Permissions: byPrefix[prefix]})
	}
	return grants
}

func keysOf(p *etcdpb.StoredPermission) kvop.Range {
	switch {
	case len(p.RangeEnd) == 0:
		return kvop.Range{From: p.Key, To: kvop.Successor(p.Key)}
	case string(p.RangeEnd) != "\x00":
		return kvop.Range{From: p.Key, To: p.RangeEnd}
	case string(p.Key) == "\x00": // No key is empty, so this is the first one.
		return kvop.Range{}
	}
	return kvop.Range{From: p.Key}
}
