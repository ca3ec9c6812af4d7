package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Restorer fills a new cluster with the keys of a backup (CORE-21). It is single-threaded and
// deterministic, like Core. The shell sends its requests, several at a time, each until it has a
// definite answer.
type Restorer struct {
	id    uint64
	table *kvpb.RoutingTable
	// nodes are addresses to try when the leader is unknown.
	nodes []string
	parts []*restorePart
}

// restorePart is one partition, or the only group of an unsharded cluster.
type restorePart struct {
	number uint64
	// done: the restore has ended there.
	done bool
	// leader is the address of the last node that answered as the leader, "" if unknown.
	leader string
}

const (
	// restoreBytes and restorePairs bound a request; a large pair has one of its own. Nodes hold
	// back larger writes.
	restoreBytes = 60 << 10
	restorePairs = 128
	// restorePauseMin and restorePauseMax bound the pause between two attempts.
	restorePauseMin = 10 * time.Millisecond
	restorePauseMax = time.Second
)

// NewRestorer begins or continues the restore with this id. Addresses are those of any nodes.
func NewRestorer(id uint64, addresses []string) *Restorer {
	return &Restorer{id: id, nodes: slices.Clone(addresses), table: &kvpb.RoutingTable{}}
}

// RestoreRequest is a request of a restore that may be repeated until it has a definite answer.
type RestoreRequest struct {
	restorer *Restorer
	part     *restorePart
	request  *kvpb.Request
	// try counts the attempts. address is the node of the next one, "" if it is any.
	try     int
	address string
	pause   time.Duration
}

// Table asks for the routing table, which all other requests need.
func (r *Restorer) Table() *RestoreRequest {
	return &RestoreRequest{restorer: r, part: &restorePart{}, request: &kvpb.Request{Kind: kvpb.RequestKind_TABLE}}
}

// Begin returns a request for each partition. With a base of 0 they only ask whether the restore
// could begin, so that a cluster in use is not blocked in part. The base is at least the highest
// version that the old cluster had given. A partition in which this restore has begun keeps its
// base.
func (r *Restorer) Begin(base uint64) []*RestoreRequest {
	return r.each(func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_BEGIN, RestoreBase: base} })
}

// End returns the requests that end the restore. All pairs must have been written.
func (r *Restorer) End() []*RestoreRequest { return r.EndAbove(0) }

// EndAbove is End, and also makes the versions of later writes exceed floor if the cluster has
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
// remaining time of that lease as a plain TTL, since nobody can renew the lease in the new cluster.
func RestoreOp(p *Pair) *kvpb.Op {
	op := &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: p.Key, Value: p.Value, Version: p.Version}
	setExpiry(op, 0, p.TTL)
	return op
}

// Put returns the requests that write pairs, which RestoreOp makes.
func (r *Restorer) Put(pairs []*kvpb.Op) (all []*RestoreRequest) {
	waiting := make([][]*kvpb.Op, len(r.parts))
	for _, p := range pairs {
		at := 0
		if r.table.Partitions > 0 {
			at = PartitionOf(r.table, p.Key) - 1
		}
		waiting[at] = append(waiting[at], p)
	}
	for more := true; more; { // one for each partition in turn, since these work in parallel
		more = false
		for i, ops := range waiting {
			if n := restoreBatch(ops); n > 0 {
				all = append(all, r.request(r.parts[i], &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_PUT, Ops: ops[:n]}))
				waiting[i], more = ops[n:], true
			}
		}
	}
	return all
}

// restoreBatch returns how many pairs go into one request.
func restoreBatch(ops []*kvpb.Op) int {
	size := 0
	for i, op := range ops {
		if size += len(op.Key) + len(op.Value); i == restorePairs || i > 0 && size > restoreBytes {
			return i
		}
	}
	return len(ops)
}

// Next returns the next attempt, and how long to wait before it. needed is false if there is
// nothing to do, since the restore has ended in the partition.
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

// Answered handles the answer to an attempt, nil if there is none. If the answer is definite, done
// is true, and reason is why the request was refused, 0 if it was carried out. Otherwise message
// says why it has to be repeated.
func (q *RestoreRequest) Answered(resp *kvpb.Response) (done bool, reason Reason, message string) {
	last := q.address
	q.address = resp.GetLeaderAddress()
	switch code := resp.GetCode(); {
	case resp == nil:
		return false, 0, "no answer"
	case code == kvpb.Code_OK:
		q.part.leader, q.part.done = last, q.part.done || resp.Restored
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

// rejected handles an INVALID response, with the results of Answered.
func (q *RestoreRequest) rejected(resp *kvpb.Response) (done bool, reason Reason, message string) {
	const tooOld = " requires feature level 7, which this node does not support: update all nodes, and run `holdfast cluster upgrade`"
	switch req, rejection := q.request, resp.RejectionReason(); {
	case resp.Denied:
		return true, ReasonRefused, resp.Message
	case req.RestoreBase != 0 && rejection == kvpb.Reason_OTHER_RESTORE:
		// The base comes from the clock, so a restore that is resumed has another one. A request
		// without a base succeeds where this restore has begun.
		q.request = q.restorer.request(q.part, &kvpb.Request{Kind: kvpb.RequestKind_RESTORE_BEGIN}).request
		return false, 0, resp.Message
	case req.Kind == kvpb.RequestKind_RAISE_VERSIONS && rejection == kvpb.Reason_UNSUPPORTED_REQUEST:
		return true, ReasonInvalid, "raising versions" + tooOld
	case rejection == kvpb.Reason_UNSUPPORTED_RESTORE_OP && slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return op.TtlMs != 0 }):
		return true, ReasonInvalid, "restoring keys with a TTL" + tooOld
	}
	return true, ReasonInvalid, resp.Message
}

// learn makes the partitions those of a table, nil in an unsharded cluster of an older version.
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
