package usage

import (
	"context"
	"maps"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// keyspaceMeter keeps the keyspaces of the node's replicas. They are cheap to read, so they do not
// wait for the budget of key counts (USAGE-5).
type keyspaceMeter struct {
	read func(partition uint64) (machine.StoredKeyspaces, error)

	mu sync.Mutex
	// applied has the applied indexes in the latest status. It is replaced, and never changed.
	applied map[replicaID]uint64
	lists   map[replicaID]*kvpb.KeyspaceList
}

// setReplicas records the node's replicas, and forgets the keyspaces of all others.
func (k *keyspaceMeter) setReplicas(groups []*kvpb.GroupStatus) {
	applied := map[replicaID]uint64{}
	for _, g := range groups {
		if g.Group != placement.MetaGroup && g.Replica != 0 {
			applied[replicaID{g.Group, g.Replica}] = g.Applied
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.applied = applied
	maps.DeleteFunc(k.lists, func(id replicaID, _ *kvpb.KeyspaceList) bool {
		_, held := applied[id]
		return !held
	})
}

// refresh reads the replicas that have applied entries since they were last read. An error leaves
// the previous list in place; a failed engine is reported by the node.
func (k *keyspaceMeter) refresh(ctx context.Context) {
	k.mu.Lock()
	replicas := k.applied
	k.mu.Unlock()
	for id, applied := range replicas {
		k.mu.Lock()
		last := k.lists[id]
		k.mu.Unlock()
		if ctx.Err() != nil || last != nil && last.Index >= applied {
			continue
		}
		stored, err := k.read(id.partition)
		if err != nil || uint64(stored.Owner) != id.replica {
			continue
		}
		k.mu.Lock()
		k.lists[id] = listOf(stored)
		k.mu.Unlock()
	}
}

func listOf(stored machine.StoredKeyspaces) *kvpb.KeyspaceList {
	list := &kvpb.KeyspaceList{Index: stored.Index}
	for _, s := range stored.Summaries() {
		list.All = append(list.All, &kvpb.KeyspaceUsage{
			Name: s.Name, Revision: s.Revision, Keys: s.Keys, Leases: s.Leases, Bytes: s.Bytes, HistoryBytes: s.HistoryBytes,
			Quota: s.Quota, RetentionMs: s.RetentionMs, Full: s.Full, Loading: s.Loading,
		})
	}
	return list
}

// addTo sets the keyspaces of each group that has been read.
func (k *keyspaceMeter) addTo(groups []*kvpb.GroupStatus) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, g := range groups {
		g.Keyspaces = proto.CloneOf(k.lists[replicaID{g.Group, g.Replica}])
	}
}
