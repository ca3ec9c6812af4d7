package placement

import (
	"bytes"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/feature"
)

const (
	usersKey = "users"
	// levelUsers is the first feature level at which all programs know the users record.
	levelUsers = feature.LevelExpiry
)

// ChangeUsers changes users and their permissions.
func ChangeUsers(s *State, c *users.Change) (Txn, error) {
	return s.replaceUsers(func() (*users.List, error) { return s.Users.Apply(c) })
}

// RestoreUsers replaces the users with an encoded list from a backup. key is as in users.Change.
func RestoreUsers(s *State, encoded []byte, key string) (Txn, error) {
	return s.replaceUsers(func() (*users.List, error) {
		saved, err := users.Decode(encoded)
		if err != nil {
			return nil, err
		}
		return s.Users.Restore(saved, key)
	})
}

// ImportUsers replaces the users of a keyspace with those in an encoded list.
func ImportUsers(s *State, keyspace string, encoded []byte, key string) (Txn, error) {
	return s.replaceUsers(func() (*users.List, error) {
		imported, err := users.Decode(encoded)
		if err != nil {
			return nil, err
		}
		return s.Users.Import(keyspace, imported, key)
	})
}

// replaceUsers records the list that change returns, unless it is the current one.
func (s *State) replaceUsers(change func() (*users.List, error)) (Txn, error) {
	if s.Cluster.Level < levelUsers {
		return Txn{}, refused("permissions require feature level %d, and the cluster has %d: run `holdfast cluster upgrade` first", levelUsers, s.Cluster.Level)
	}
	next, err := change()
	if err != nil {
		return Txn{}, refused("%v", err)
	}
	if s.Cluster.Level < feature.LevelQuotas && next.HasKeyspaces() {
		return Txn{}, refused("the users of a keyspace require feature level %d, and the cluster has %d: run `holdfast cluster upgrade` first", feature.LevelQuotas, s.Cluster.Level)
	}
	record := users.Append(nil, next)
	if s.Users != nil && bytes.Equal(record, users.Append(nil, s.Users)) {
		return Txn{}, nil
	}
	t := s.change(s.Cluster)
	t.put(TxnOp{Key: []byte(usersKey), Value: record, IfVersion: s.UsersVersion}, "users or permissions change: "+requested)
	return *t, nil
}

func (s *State) checkUsers() error {
	switch {
	case s.Users == nil:
		return nil
	case s.Cluster.Level < levelUsers:
		return fmt.Errorf("%w: users at feature level %d", errState, s.Cluster.Level)
	}
	return s.checkVersion(s.UsersVersion)
}
