package workload

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// strayIncarnation marks the ids of stray requests. No client reaches this incarnation. The rest of
// the id encodes the strayRead.
const strayIncarnation = floodIncarnation - 1

// strayRead is a read that only the key's own partition may serve. If it is addressed to a foreign
// cluster, no partition may.
type strayRead struct {
	key, partition uint64
	foreign        bool
}

const foreignCluster = 0x5354524159

func (r strayRead) id() uint64 {
	id := strayIncarnation<<incarnationShift | r.key<<16 | r.partition<<1
	if r.foreign {
		id |= 1
	}
	return id
}

func strayOf(id uint64) strayRead {
	return strayRead{key: id & (1<<incarnationShift - 1) >> 16, partition: id & (1<<16 - 1) >> 1, foreign: id&1 != 0}
}

// Stray makes a client ask every node for a key in each partition, for this cluster and for another
// one. A client that is down or paused asks later or not at all.
func (r *Run) Stray(client int) {
	r.Process(client).Inject(func(p env.Program) { p.(*Client).stray() })
}

func (c *Client) stray() {
	if len(c.run.Keys) == 0 {
		return
	}
	c.strays++
	key := c.strays % uint64(len(c.run.Keys))
	var requests []*kvpb.Request
	for partition := 1; partition <= c.run.Plan.Sharding.Partitions; partition++ {
		for _, foreign := range []bool{false, true} {
			req := &kvpb.Request{
				Id: strayRead{key, uint64(partition), foreign}.id(), Kind: kvpb.RequestKind_READ, Partition: uint64(partition),
				Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(c.run.Keys[key])}},
			}
			if foreign {
				req.ClusterId = foreignCluster
			}
			requests = append(requests, req)
		}
	}
	c.broadcast(requests)
}

// strayAnswered checks the response to a stray request.
func (c *Client) strayAnswered(resp *kvpb.Response) {
	r, wrong := strayOf(resp.Id), ""
	switch {
	case resp.Code == kvpb.Code_INVALID || resp.Code == kvpb.Code_WRONG_CLUSTER:
	case resp.Code != kvpb.Code_OK:
		return // the node could not have served a valid request either
	case r.foreign:
		wrong = fmt.Sprintf("was answered by partition %d, though its request was for another cluster", r.partition)
	default:
		key := c.run.Keys[r.key]
		owner, known := c.run.strayOwners[key]
		c.run.strayOwners[key] = r.partition
		if !known || owner == r.partition {
			return
		}
		wrong = fmt.Sprintf("got key %q from partition %d, and before from partition %d", key, r.partition, owner)
	}
	c.run.StrayAnswered(c.Number, wrong)
}
