package etcd

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// A snapshot waits for replicaPatience until the node's replica has caught up, and then reads from
// the leader. It checks every replicaPoll.
const replicaPatience, replicaPoll = 2 * time.Second, 50 * time.Millisecond

var errNoReplica = errors.New("this node has no replica of the keyspace, and cannot reach its leader: use another node")

// Replica is a point-in-time view of a node's own copy of a keyspace.
type Replica struct {
	*keyspace.Contents
	// Index is the applied index of the partition.
	Index uint64
	// Close must be called before the node's service has stopped.
	Close func()
}

// freshness says how recent the contents of a snapshot must be.
type freshness struct {
	// index is an applied index that the partition had during the call.
	index uint64
	// stale is set instead if no majority could confirm one.
	stale bool
}

// askFreshness makes a linearizable read. An outage is no error, because that is when operators
// need a snapshot most.
func (c *call) askFreshness(ctx context.Context) (freshness, error) {
	c.from.Returned = nil // The client has chosen this node.
	r, err := c.readPartNearby(ctx, &etcdpb.Query{Summary: true}, c.allKeys(auth.Read))
	if status.Code(err) == codes.Unavailable && !errors.Is(err, errStopped) {
		return freshness{stale: true}, nil
	}
	return freshness{index: r.index}, err
}

// preparedSnapshot is a snapshot that is ready to be sent.
type preparedSnapshot struct {
	*snapfile.Snapshot
	// memory is about what it holds.
	memory int
}

// prepareSnapshot prefers the node's own replica, which needs neither the network nor free disk
// space. It prepares one snapshot at a time on this node, which bounds the memory.
func (sp *space) prepareSnapshot(ctx context.Context, want freshness) (preparedSnapshot, error) {
	if sp.building.Acquire(ctx) != nil {
		return preparedSnapshot{}, ctx.Err()
	}
	defer sp.building.Release()
	replica, err := sp.awaitReplica(ctx, want.index)
	switch {
	case err != nil:
		return preparedSnapshot{}, err
	case replica != nil:
		file, err := replica.snapshot(ctx)
		return preparedSnapshot{Snapshot: file, memory: replica.Bytes()}, err
	case want.stale:
		return preparedSnapshot{}, errNoReplica
	}
	own, err := sp.cfg.Service.Client()
	if err != nil {
		return preparedSnapshot{}, err
	}
	file, err := Export(ctx, own, string(sp.name), sp.cfg.Scratch, nil)
	if err != nil {
		return preparedSnapshot{}, err
	}
	return preparedSnapshot{Snapshot: file, memory: int(min(file.Size, snapfile.RunBytes))}, nil
}

// awaitReplica returns the node's replica once it has applied an index. It returns nil if there is
// none, or if it is too far behind.
func (sp *space) awaitReplica(ctx context.Context, index uint64) (*Replica, error) {
	if sp.cfg.OpenReplica == nil {
		return nil, nil
	}
	for range replicaPatience / replicaPoll {
		replica, err := sp.cfg.OpenReplica(ctx, sp.name)
		if replica == nil || replica.Index >= index {
			return replica, err
		}
		replica.Close()
		if !sleep.For(ctx, replicaPoll) {
			return nil, ctx.Err()
		}
	}
	return nil, nil
}

// snapshot takes over the replica, also if it fails.
func (r *Replica) snapshot(ctx context.Context) (*snapfile.Snapshot, error) {
	summary := r.Summary()
	contents := snapfile.Contents{Revision: summary.Revision, Close: r.Close}
	contents.Entries = func(withValues bool, visit func(snapfile.Entry) error) error {
		return r.EachVersion(withValues, func(v keyspace.Version) error { return visit(snapfile.Entry(v)) })
	}
	err := r.EachLease(func(id, ttl int64) { contents.Leases = append(contents.Leases, snapfile.Lease{ID: id, TTL: ttl}) })
	if summary.Loading {
		err = ErrLoading
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return snapfile.New(ctx, contents, nil)
}
