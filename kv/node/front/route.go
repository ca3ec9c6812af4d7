package front

import (
	"fmt"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// routingTable handles TABLE.
func (f *Front) routingTable(q *request) {
	t := f.Directory.RoutingTable()
	if t == nil {
		q.reject(kvpb.Code_UNAVAILABLE, f.Directory.NoTableMessage())
		return
	}
	q.respond(&kvpb.Response{Code: kvpb.Code_OK, Table: t})
}

// checkCluster reports whether the request is meant for this cluster, and rejects it otherwise. The
// sessions and the routing of another cluster's client mean something else here.
func (q *request) checkCluster() bool {
	id := q.Directory.ClusterID()
	if q.req.ClusterId == 0 || q.req.ClusterId == id {
		return true
	}
	if id == 0 {
		// This may be a new cluster at the addresses of the client's, or a node that lags behind.
		q.reject(kvpb.Code_UNAVAILABLE, q.Directory.NoTableMessage())
		return false
	}
	q.reject(kvpb.Code_WRONG_CLUSTER, fmt.Sprintf("node %d belongs to cluster %016x, but the request is for another cluster (%016x): use a new client",
		q.cfg.ID, id, q.req.ClusterId))
	return false
}

// route sets q.replica and reports whether it succeeded. It rejects the request if the node has no
// replica of the partition, or if a key belongs to another partition. A key's partition never
// changes, so a write to any other would be lost (NODE-14).
func (q *request) route() bool {
	if !q.cfg.sharded() {
		return q.routeUnsharded()
	}
	t := q.Directory.Table()
	if t == nil {
		q.reject(kvpb.Code_UNAVAILABLE, q.Directory.NoTableMessage())
		return false
	}
	partition, err := partitionOf(&t.Cluster, q.req)
	if err == nil && !q.kind.spansPartitions {
		err = checkKeys(&t.Cluster, partition, q.req)
	}
	if err != nil {
		q.rejectInvalid(err)
		return false
	}
	r := q.Replicas.Replica(raft.GroupID(partition))
	if r == nil || r.Stopped() {
		q.redirect(t, raft.GroupID(partition))
		return false
	}
	q.replica = r
	return true
}

func (q *request) routeUnsharded() bool {
	g := raft.GroupID(q.req.Partition)
	if err := checkUnshardedRanges(q.req); err != nil {
		q.rejectInvalid(err)
		return false
	}
	if q.replica = q.Replicas.Replica(g); q.replica != nil {
		return true
	}
	code := kvpb.Code_WRONG_PARTITION
	if g == 0 || g == q.cfg.OnlyGroup {
		code = kvpb.Code_UNAVAILABLE
	}
	q.reject(code, q.Directory.NoReplicaMessage(g))
	return false
}

// partitionOf returns the partition that a request names. A request without a session may leave it
// out, and then goes to the partition of its first key.
func partitionOf(c *placement.Cluster, req *kvpb.Request) (uint64, error) {
	switch {
	case req.Partition > uint64(c.Partitions):
		// Released clients match the text before the number.
		return 0, reasonf(kvpb.Reason_NO_SUCH_PARTITION, "there is no partition %d: the cluster has %d", req.Partition, c.Partitions)
	case req.Partition != 0:
		return req.Partition, nil
	case len(req.Ops) == 0 || req.Ops[0] == nil || req.Session != 0:
		return 0, fmt.Errorf("the request must name a partition: the cluster has %d partitions", c.Partitions)
	}
	return uint64(c.Partition(req.Ops[0].Key)), nil
}

// checkKeys returns an error if the key or the range of an operation is not in the partition.
func checkKeys(c *placement.Cluster, partition uint64, req *kvpb.Request) (err error) {
	for _, op := range req.Ops {
		switch {
		case op == nil: // Validation rejects the request.
		case usesRange(op):
			err = checkRangeRoute(c, partition, req, op)
		default:
			err = checkKey(c, partition, op.Key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkKey returns an error if a key is not in the partition.
func checkKey(c *placement.Cluster, partition uint64, key []byte) error {
	actual := uint64(c.Partition(key))
	switch {
	case actual == partition:
		return nil
	case uint64(hashing.Partition(c.Seed, c.Partitions, key)) == partition:
		// A client without support for key tags hashes the whole key.
		return fmt.Errorf("this cluster uses key tags: key %q is in the partition of its {tag}, %d, not in %d: use a client that supports key tags",
			key, actual, partition)
	}
	// Released clients match the text from the colon on.
	return reasonf(kvpb.Reason_KEY_IN_OTHER_PARTITION,
		"key %q is in partition %d, not in partition %d: the keys of a request must be of one partition", key, actual, partition)
}

// checkTagSupport returns an error if the page of a scan has a tagged key that the client would
// report as misplaced, because it does not support key tags. Clients that do support them send the
// ID of the cluster.
func (q *request) checkTagSupport() error {
	if len(q.pairs) == 0 || !q.cfg.sharded() || q.req.ClusterId != 0 {
		return nil
	}
	c := &q.Directory.Table().Cluster
	if !c.KeyTags {
		return nil
	}
	for i := range q.pairs {
		if key := q.pairs[i].Key; hashing.Partition(c.Seed, c.Partitions, key) != int(q.replica.Group()) {
			return fmt.Errorf("this cluster uses key tags, and the scan found the tagged key %q: use a client that supports key tags", key)
		}
	}
	return nil
}

// redirect rejects a request for a partition that the node does not have, and names a node to try.
func (q *request) redirect(t *placement.State, g raft.GroupID) {
	resp := &kvpb.Response{Code: kvpb.Code_WRONG_PARTITION, Partition: uint64(g), TableVersion: t.Version, Message: q.Directory.NoReplicaMessage(g)}
	leader := q.Directory.LeaderOf(g)
	if p := t.Partition(uint64(g)); leader == 0 && p != nil {
		leader = env.NodeID(p.Replicas[0])
	}
	if leader != q.cfg.ID {
		resp.LeaderNode, resp.LeaderAddress = uint64(leader), q.Directory.AddressOf(leader)
	}
	q.respond(resp)
}
