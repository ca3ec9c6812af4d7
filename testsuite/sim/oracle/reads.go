package oracle

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// ReadIndex requires that a read of a keyspace, or a new watch, sees everything that was committed
// when it began. Linearizability requires that only for acknowledged writes, and detects a
// violation only if another client wrote the same key at just that time.
const ReadIndex = "read-index"

// Requested implements cluster.Watcher: it follows writes, linearizable reads, lists and
// transactions from their request to their response.
func (o *Oracle) Requested(m *cluster.Member, client env.NodeID, req *kvpb.Request) (answered func(*kvpb.Response)) {
	switch req.Kind {
	case kvpb.RequestKind_WRITE:
		return o.specification.followWrite(client, req)
	case kvpb.RequestKind_READ, kvpb.RequestKind_SCAN, kvpb.RequestKind_KEYSPACE_READ:
		return o.followRead(m, client, req)
	case kvpb.RequestKind_WATCH:
		if req.WatchAfter == 0 {
			return o.followWatchStart(m, client, req)
		}
	case kvpb.RequestKind_RANGE, kvpb.RequestKind_RANGE_CHECK:
		return o.specification.followList(m, req)
	case kvpb.RequestKind_TXN:
		return o.specification.followTxn(m, req)
	}
	return nil
}

func (o *Oracle) followRead(m *cluster.Member, client env.NodeID, req *kvpb.Request) (answered func(*kvpb.Response)) {
	rep := m.Replica(raft.GroupID(req.Partition))
	if rep == nil || req.Stale {
		return nil
	}
	counter := ""
	switch {
	case rep.Raft().Role() != raft.Leader:
		counter = "follower reads served"
	case o.leases && rep.Raft().Status().Lease:
		counter = "lease reads served"
	}
	responded := o.specification.followRead(rep, client, req)
	return func(resp *kvpb.Response) {
		responded(resp)
		if resp.Code == kvpb.Code_OK && counter != "" {
			o.Count(counter, 1)
		}
	}
}

// followWatchStart checks the position of a new watch like the index of a read.
func (o *Oracle) followWatchStart(m *cluster.Member, client env.NodeID, req *kvpb.Request) (answered func(*kvpb.Response)) {
	committed, read := o.Committed(), o.followRead(m, client, req)
	return func(resp *kvpb.Response) {
		if resp.Code == kvpb.Code_OK {
			o.ObserveRead(committed, req.Partition, resp.Index)
		}
		if read != nil {
			read(resp)
		}
	}
}

// Committed returns the highest committed index of each partition, by partition number. An
// unsharded cluster counts as partition 1.
func (o *Oracle) Committed() []uint64 {
	var out []uint64
	for _, g := range o.groups {
		if g.id == uint64(placement.MetaGroup) {
			continue
		}
		for uint64(len(out)) <= g.id {
			out = append(out, 0)
		}
		out[g.id] = g.newestCommit
	}
	return out
}

// ObserveRead checks a read that a partition answered with its state at an index. committed is what
// Committed returned when the read began.
func (o *Oracle) ObserveRead(committed []uint64, partition, index uint64) {
	partition = max(partition, 1)
	if partition >= uint64(len(committed)) || index >= committed[partition] {
		return
	}
	o.Check(verdict.Violationf(ReadIndex, "old-state", "a read saw the state of partition %d at entry %d, but entry %d was committed when it began",
		partition, index, committed[partition]).On(partition, 0))
}
