package grpcio

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// maxProbes bounds the probes that a node remembers. Only clients that die leave any behind.
	maxProbes = 4096
	// keyspaceLookupTimeout leaves most of the second for which a client waits for the response.
	keyspaceLookupTimeout = 250 * time.Millisecond
)

// errOlderBackup has the only kind of code after which those programs do not start over.
var errOlderBackup = status.Error(codes.PermissionDenied,
	"this program is too old to back up the cluster's keyspaces of etcd's API, and would leave them out: use the version of holdfast that the nodes run")

// olderBackups refuses backups by programs that do not know keyspaces (GRPC-17).
//
// The first release that knows them (c365d486) sends exactly the same requests as its predecessors
// until it has read nearly all other keys, and by then an older program has what it needs to report
// success. The two differ only in what they can decode, so the node probes for that. A client looks
// for the leader of a partition with a SNAPSHOT_CONFIRM, and the leader responds with has_keyspaces
// in the wrong wire type. A client that knows the field cannot decode the response, treats it as
// lost, and asks again. Any other client skips the field, and goes on to SNAPSHOT_TAKE. Later
// releases say that they know keyspaces, and are not probed.
//
// An older program passes if the response really is lost. A newer one is never refused, since that
// would break backup jobs that work.
type olderBackups struct {
	// execute runs a request on this node.
	execute func(context.Context, *kvpb.Request) *kvpb.Response

	mu sync.Mutex
	// probes are those after which the client has not asked again, the oldest first.
	probes []probe
}

type probe struct {
	snapshot, partition uint64
	// failed is set once the client has taken a snapshot with keyspaces, without asking again.
	failed bool
}

// review is called with each request for a cluster snapshot and its response, which it may change.
func (o *olderBackups) review(ctx context.Context, req *kvpb.Request, resp *kvpb.Response) {
	foundLeader := req.Kind == kvpb.RequestKind_SNAPSHOT_CONFIRM && resp.Code == kvpb.Code_SNAPSHOT_GONE
	needsProbe := foundLeader && req.SnapshotPauseMs == 0 && o.mayHaveKeyspaces(ctx, req.Partition)

	o.mu.Lock()
	defer o.mu.Unlock()
	at := slices.IndexFunc(o.probes, func(p probe) bool { return p.snapshot == req.Snapshot && p.partition == req.Partition })
	switch {
	case at >= 0 && (foundLeader || req.SnapshotEnd):
		o.probes = slices.Delete(o.probes, at, at+1)
	case at >= 0 && req.Kind == kvpb.RequestKind_SNAPSHOT_TAKE:
		o.probes[at].failed = resp.HasKeyspaces
	case needsProbe:
		if len(o.probes) == maxProbes {
			o.probes = slices.Delete(o.probes, 0, 1)
		}
		o.probes = append(o.probes, probe{snapshot: req.Snapshot, partition: req.Partition})
		addProbe(resp)
	}
}

// refuses reports whether a request belongs to a backup that would lack keyspaces.
func (o *olderBackups) refuses(req *kvpb.Request) bool {
	if !isBackupPage(req) {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.probes, func(p probe) bool { return p.snapshot == req.Snapshot && p.failed })
}

// mayHaveKeyspaces spares clients the probe for most partitions.
func (o *olderBackups) mayHaveKeyspaces(ctx context.Context, partition uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, keyspaceLookupTimeout)
	defer cancel()
	resp := o.execute(ctx, &kvpb.Request{Kind: kvpb.RequestKind_KEYSPACE_READ, Partition: partition})
	if len(resp.Results) != 1 {
		return resp.Code != kvpb.Code_INVALID // which means that the feature level has no keyspaces
	}
	var reply etcdpb.Reply
	return proto.Unmarshal(resp.Results[0].Value, &reply) != nil || len(reply.Summaries) > 0
}

// addProbe adds has_keyspaces as an empty string.
func addProbe(resp *kvpb.Response) {
	m := resp.ProtoReflect()
	tag := protowire.AppendTag(nil, m.Descriptor().Fields().ByName("has_keyspaces").Number(), protowire.BytesType)
	m.SetUnknown(protowire.AppendBytes(tag, nil))
}

// isBackupPage reports whether a request reads keys as `backup create` does. Exports, lists,
// Snapshot.Scan and keep-alives all set a limit.
func isBackupPage(req *kvpb.Request) bool {
	return req.Kind == kvpb.RequestKind_SNAPSHOT_SCAN && !req.SnapshotEnd && req.ScanLimit == 0 && len(req.ScanPrefix) == 0 && !req.ScanBackward
}
