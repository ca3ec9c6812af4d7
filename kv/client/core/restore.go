package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Restorer is the state machine that writes the keys of a backup into a new cluster (CORE-21). Like
// Core, it is single-threaded and deterministic. The shell sends its requests, several at a time,
// and retries each until it gets a definite response.
type Restorer struct {
	// BatchPairs limits the pairs of one request. NewRestorer sets it to 128, the most that nodes
	// accept, and it may be lowered.
	BatchPairs int

	id    uint64
	table *kvpb.RoutingTable
	// nodes are the addresses to try when a leader is unknown.
	nodes []string
	parts []*restorePart
	// silent holds the addresses whose last attempt got no response.
	silent map[string]bool
}

// restorePart is one partition, or the only group of an unsharded cluster.
type restorePart struct {
	number uint64
	// done is set once the restore has ended in this partition.
	done bool
	// leader is the address to which the next request goes first, or "" if there is none.
	leader string
}

const (
	// restoreBytes and restorePairs limit the size of a request, because nodes delay larger writes.
	// A pair that exceeds restoreBytes gets a request to itself.
	restoreBytes = 60 << 10
	restorePairs = 128
	// restorePauseMin and restorePauseMax are the limits of the backoff between attempts.
	restorePauseMin = 10 * time.Millisecond
	restorePauseMax = time.Second
)

// NewRestorer starts or resumes the restore with this id. addresses are the addresses of one or
// more nodes.
func NewRestorer(id uint64, addresses []string) *Restorer {
	return &Restorer{BatchPairs: restorePairs, id: id, nodes: slices.Clone(addresses), table: &kvpb.RoutingTable{}, silent: map[string]bool{}}
}

// RestoreRequest is one idempotent request of a restore, together with its retry state.
type RestoreRequest struct {
	restorer *Restorer
	part     *restorePart
	request  *kvpb.Request
	// try counts the attempts. address is the node for the next attempt, or "" for any node.
	try     int
	address string
	pause   time.Duration
}

// Table returns the request for the routing table. It must succeed before any other request is
// made.
func (r *Restorer) Table() *RestoreRequest {
	return &RestoreRequest{restorer: r, part: &restorePart{}, request: &kvpb.Request{Kind: kvpb.RequestKind_TABLE}}
}

// Begin returns the requests that begin the restore, one for each partition. base must be at least
// the highest version that the old cluster had assigned. A partition in which this restore has
// already begun keeps its base.
//
// With a base of 0, the requests only check whether the restore could begin. This avoids blocking
// some partitions of a cluster that turns out to be in use.
func (r *Restorer) Begin(base uint64) []*RestoreRequest {
	return r.each(func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_BEGIN, RestoreBase: base} })
}

// End returns the requests that end the restore. All pairs must have been written.
func (r *Restorer) End() []*RestoreRequest { return r.EndAbove(0) }

// EndAbove is like End, but also makes the versions of later writes exceed floor if the cluster has
// feature level 7.
func (r *Restorer) EndAbove(floor uint64) []*RestoreRequest {
	return r.each(func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_END, VersionFloor: floor} })
}

// RaiseVersions returns the requests that make the versions of all later writes exceed floor. They
// are for a cluster that is not being restored, and the id of the Restorer must be 0.
func (r *Restorer) RaiseVersions(floor uint64) []*RestoreRequest {
	return r.each(func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_RAISE_VERSIONS, VersionFloor: floor} })
}

// Ended reports whether the restore has ended in all partitions.
func (r *Restorer) Ended() bool {
	return len(r.parts) > 0 && !slices.ContainsFunc(r.parts, func(p *restorePart) bool { return !p.done })
}

func (r *Restorer) each(request func() *kvpb.Request) (all []*RestoreRequest) {
	for _, p := range r.parts {
		all = append(all, r.request(p, request()))
	}
	return all
}

func (r *Restorer) request(p *restorePart, req *kvpb.Request) *RestoreRequest {
	req.Partition, req.Restore, req.ClusterId = p.number, r.id, r.table.ClusterId
	return &RestoreRequest{restorer: r, part: p, request: req}
}

// RestoreOp returns the operation that restores a pair. A key that belonged to a lease gets the
// remaining time of that lease. It stays attached to the lease, so that the lease can be revoked.
func RestoreOp(p *Pair) *kvpb.Op {
	op := &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: p.Key, Value: p.Value, Version: p.Version}
	setExpiry(op, 0, p.TTL)
	if p.TTL != 0 {
		op.RestoredLease = p.Lease
	}
	return op
}

// Put returns the requests that write pairs, each of which comes from RestoreOp.
//
// It leaves out the store's own records, so no lock is held in the new cluster. The keys of a lock
// are placed for the partitions of the old cluster: in the new one, waiters would not see them, but
// the guard of the former holder would hold.
func (r *Restorer) Put(pairs []*kvpb.Op) (all []*RestoreRequest) {
	waiting := make([][]*kvpb.Op, len(r.parts))
	for _, p := range pairs {
		if kvop.IsReserved(p.Key) {
			continue
		}
		at := r.partOf(p.Key)
		waiting[at] = append(waiting[at], p)
	}
	for more := true; more; { // alternate between partitions, which work in parallel
		more = false
		for i, ops := range waiting {
			if n := min(restoreBatch(ops), max(r.BatchPairs, 1)); n > 0 {
				all = append(all, r.request(r.parts[i], &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_PUT, Ops: ops[:n]}))
				waiting[i], more = ops[n:], true
			}
		}
	}
	return all
}

// Keyspace returns the request that executes a step in loading a keyspace. command is as for
// KeyspaceWrite, and its load must have the id of the restore.
func (r *Restorer) Keyspace(name, command []byte) *RestoreRequest {
	return r.request(r.parts[r.partOf(name)], &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_KEYSPACE, Ops: []*kvpb.Op{{Key: name, Value: command}}})
}

// partOf returns the position in parts of the partition of a key.
func (r *Restorer) partOf(key []byte) int {
	if r.table.Partitions == 0 {
		return 0
	}
	return PartitionOf(r.table, key) - 1
}

// restoreBatch returns how many pairs go into one request.
func restoreBatch(ops []*kvpb.Op) int {
	size := 0
	for i, op := range ops {
		size += len(op.Key) + len(op.Value)
		if i == restorePairs || i > 0 && size > restoreBytes {
			return i
		}
	}
	return len(ops)
}

// Next returns the next attempt, and how long to wait before sending it. needed is false if the
// restore has already ended in the request's partition.
func (q *RestoreRequest) Next(random *rand.Rand) (address string, req *kvpb.Request, pause time.Duration, needed bool) {
	if q.part.done {
		return "", nil, 0, false
	}
	if q.try == 0 {
		q.address = q.part.leader
	} else {
		q.pause = min(max(2*q.pause, restorePauseMin), restorePauseMax)
		pause = q.pause/2 + time.Duration(random.Int64N(int64(q.pause/2)))
	}
	if q.address == "" {
		q.address = q.restorer.nodes[(int(q.part.number)+q.try)%len(q.restorer.nodes)]
	}
	q.try++
	return q.address, q.request, pause, true
}

// Answered consumes the response to an attempt, which is nil if there was none. If the response is
// definite, done is true, and reason is 0 on success or says why the request was rejected.
// Otherwise message explains why the request must be retried.
func (q *RestoreRequest) Answered(resp *kvpb.Response) (done bool, reason Reason, message string) {
	last := q.address
	q.address = resp.GetLeaderAddress()
	q.restorer.silent[last] = resp == nil
	switch code := resp.GetCode(); {
	case resp == nil:
		return false, 0, "no response"
	case code == kvpb.Code_OK:
		q.part.leader, q.part.done = q.restorer.executor(resp, last), q.part.done || resp.Restored
		if q.request.Kind == kvpb.RequestKind_TABLE {
			q.restorer.learn(resp.Table)
		}
		return true, 0, ""
	case code == kvpb.Code_INVALID:
		return q.rejected(resp)
	case code == kvpb.Code_WRONG_CLUSTER:
		return true, ReasonWrongCluster, resp.Message
	default:
		return false, 0, fmt.Sprintf("%s: %s", code, resp.Message)
	}
}

// executor returns the address of the node that executed a request which was sent to asked. The two
// differ if the request was forwarded, which costs as much as executing it. A node that this client
// cannot reach is still addressed through asked.
func (r *Restorer) executor(resp *kvpb.Response, asked string) string {
	for _, n := range r.table.Nodes {
		if n.Node == resp.Node && n.Address != "" && !r.silent[n.Address] {
			return n.Address
		}
	}
	return asked
}

// rejected handles an INVALID response. Its results are the same as for Answered.
func (q *RestoreRequest) rejected(resp *kvpb.Response) (done bool, reason Reason, message string) {
	const tooOld = " requires feature level 7, which this node does not support: update all nodes, and run `holdfast cluster upgrade`"
	switch req, rejection := q.request, resp.RejectionReason(); {
	case rejection == kvpb.Reason_NO_SPACE: // Unlike in the next case, the keys keep their leases.
	case slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return op.RestoredLease != 0 }):
		// Below feature level 8, the keys of leases can only get plain TTLs.
		for _, op := range req.Ops {
			op.RestoredLease = 0
		}
		return false, 0, resp.Message
	case resp.Denied:
		return true, ReasonRefused, resp.Message
	case req.RestoreBase != 0 && rejection == kvpb.Reason_OTHER_RESTORE:
		// The base comes from the clock, so a resumed restore has a different one. A request
		// without a base succeeds in a partition where this restore has begun.
		q.request = q.restorer.request(q.part, &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_BEGIN}).request
		return false, 0, resp.Message
	case req.Kind == kvpb.RequestKind_RAISE_VERSIONS && rejection == kvpb.Reason_UNSUPPORTED_REQUEST:
		return true, ReasonInvalid, "raising versions" + tooOld
	case rejection == kvpb.Reason_UNSUPPORTED_RESTORE_OP && slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return op.TtlMs != 0 }):
		return true, ReasonInvalid, "restoring keys with a TTL" + tooOld
	}
	return true, ReasonInvalid, resp.Message
}

// learn takes the partitions and nodes from a routing table. The table is nil if it comes from an
// older, unsharded cluster.
func (r *Restorer) learn(table *kvpb.RoutingTable) {
	if table != nil {
		r.table = table
	}
	for _, n := range r.table.Nodes {
		if n.Address != "" && !slices.Contains(r.nodes, n.Address) {
			r.nodes = append(r.nodes, n.Address)
		}
	}
	r.parts = nil
	for i := range r.table.Partitions {
		r.parts = append(r.parts, &restorePart{number: uint64(i) + 1})
	}
	if r.parts == nil {
		r.parts = []*restorePart{{}}
	}
}
