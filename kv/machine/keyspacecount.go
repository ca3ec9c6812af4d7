package machine

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/raft"
)

// StoredKeyspaces are the keyspaces in the state of one replica.
type StoredKeyspaces struct {
	// Owner is the replica, and Index its applied index. Both are 0 if the group has no state.
	Owner raft.ReplicaID
	Index uint64
	// Set must not be changed. It answers queries as long as the snapshot is open.
	*keyspace.Set
}

// ReadKeyspaces reads the totals that the keyspaces of a group keep, which takes a few records for
// each. Like CountKeys, it may run on any goroutine, and snapshot must not change.
func ReadKeyspaces(snapshot env.Reader, group raft.GroupID) (StoredKeyspaces, error) {
	c := keyCounter{snapshot: snapshot, keys: layout{group: group}}
	set := &keyspace.Set{}
	_, err := c.locate()
	if err == nil && c.count.Index != 0 {
		set, err = keyspace.Open(snapshot, c.keys.key(nil, kindKeyspace))
	}
	if err != nil {
		return StoredKeyspaces{}, fmt.Errorf("machine: partition %d: read the keyspaces: %w", group, err)
	}
	return StoredKeyspaces{Owner: c.count.Owner, Index: c.count.Index, Set: set}, nil
}
