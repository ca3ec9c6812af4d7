package control

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
)

// layout maps keys to partitions as docs/concepts/sharding.md specifies. Clients and nodes share
// package hashing, so they would agree on a wrong mapping, and only stored data would be lost
// (RING-1).
type layout struct {
	seed, partitions uint64
	keyTags          bool
}

// partitionOf returns floor(xxhash64(seed, key) × partitions / 2^64) + 1.
func (l layout) partitionOf(key []byte) uint64 {
	if open := bytes.IndexByte(key, '{'); l.keyTags && open >= 0 {
		if length := bytes.IndexByte(key[open+1:], '}'); length > 0 {
			key = key[open+1:][:length]
		}
	}
	digest := xxhash.NewWithSeed(l.seed)
	_, _ = digest.Write(key) // never fails
	quotient, _ := bits.Mul64(digest.Sum64(), l.partitions)
	return quotient + 1
}

// covers reports whether the response to a RANGE includes a partition.
func covers(req *kvpb.Request, resp *kvpb.Response, partition uint64) bool {
	return slices.Contains(req.Range.Partitions, partition) &&
		!slices.ContainsFunc(resp.Range.GetElsewhere(), func(p *kvpb.RoutingPartition) bool { return p.Partition == partition })
}

// checkRouting requires that a node serves only requests for its own cluster, and each key only
// from the key's partition (NODE-14).
func checkRouting(s *subject, req *kvpb.Request, resp *kvpb.Response) {
	t := s.Table()
	if t == nil || resp.Code != kvpb.Code_OK && resp.Code != kvpb.Code_CONDITION_FAILED {
		return
	}
	if req.ClusterId != 0 && req.ClusterId != t.Cluster.ID() {
		s.broken("serves-another-cluster", 0, "belongs to cluster %016x, and serves a request for cluster %016x", t.Cluster.ID(), req.ClusterId)
	}
	l := layout{seed: t.Cluster.Seed, partitions: uint64(t.Cluster.Partitions), keyTags: t.Cluster.KeyTags}
	check := func(key []byte) {
		if want := l.partitionOf(key); want != resp.Partition {
			s.broken("key-in-wrong-partition", raft.GroupID(resp.Partition), "serves key %q from partition %d, but it belongs to partition %d", key, resp.Partition, want)
		}
	}
	switch req.Kind {
	case kvpb.RequestKind_READ, kvpb.RequestKind_WRITE,
		kvpb.RequestKind_KEYSPACE_READ, kvpb.RequestKind_KEYSPACE_WAIT, kvpb.RequestKind_KEYSPACE_WRITE:
		for _, op := range req.Ops {
			if op.Kind != kvpb.OpKind_CHECK_RANGE && op.Kind != kvpb.OpKind_DELETE_RANGE { // Its key is only a bound.
				check(op.Key)
			}
		}
	}
	for _, p := range resp.Pairs {
		switch req.Kind {
		case kvpb.RequestKind_RANGE:
			if want := l.partitionOf(p.Key); !covers(req, resp, want) {
				s.broken("key-in-wrong-partition", raft.GroupID(want), "serves key %q in a range read that does not cover its partition", p.Key)
			}
		case kvpb.RequestKind_RANGE_NEXT: // Only the first page names the partitions.
		default:
			check(p.Key)
		}
	}
	for _, c := range resp.Changes {
		check(c.Key)
	}
}
