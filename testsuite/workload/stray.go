package workload

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// stray is the life in the ids of stray requests, which no client reaches. The rest of the id says
// what was requested.
const stray = crowd - 1

// strayRead is a read that only the key's own partition may answer, and nobody if it is for another
// cluster.
type strayRead struct {
	key, partition uint64
	foreign        bool
}

const foreignCluster = 0x5354524159

func (r strayRead) id() uint64 {
	id := stray<<lifeShift | r.key<<16 | r.partition<<1
	if r.foreign {
		id |= 1
	}
	return id
}

func strayOf(id uint64) strayRead {
	return strayRead{key: id & (1<<lifeShift - 1) >> 16, partition: id & (1<<16 - 1) >> 1, foreign: id&1 != 0}
}

// Stray makes a client ask every node for a key in each partition, for this cluster and for another
// one. A client that is down or paused asks later or not at all.
func (c *Clients) Stray(number int) {
	c.procs[number-1].Inject(func(p env.Program) { p.(*Client).stray() })
}

func (c *Client) stray() {
	if len(c.all.keys) == 0 {
		return
	}
	c.strays++
	key := c.strays % uint64(len(c.all.keys))
	batch := new(kvpb.RequestBatch)
	for partition := 1; partition <= c.all.plan.Sharding.Partitions; partition++ {
		for _, foreign := range []bool{false, true} {
			req := &kvpb.Request{
				Id: strayRead{key, uint64(partition), foreign}.id(), Kind: kvpb.RequestKind_READ, Partition: uint64(partition),
				Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(c.all.keys[key])}},
			}
			if foreign {
				req.ClusterId = foreignCluster
			}
			batch.Requests = append(batch.Requests, req)
		}
	}
	payload, err := batch.MarshalVT()
	if err != nil {
		panic("workload: encoding requests: " + err.Error())
	}
	for ep := range c.all.plan.Machines() {
		c.host.Send(env.NodeID(ep+1), env.ChannelControl, payload)
	}
}

// strayed judges the answer to a stray request.
func (c *Client) strayed(resp *kvpb.Response) {
	r, wrong := strayOf(resp.Id), ""
	switch {
	case resp.Code == kvpb.Code_INVALID || resp.Code == kvpb.Code_WRONG_CLUSTER:
	case resp.Code != kvpb.Code_OK:
		return // a node that could not answer anybody
	case r.foreign:
		wrong = fmt.Sprintf("was answered by partition %d, though its request was for another cluster", r.partition)
	default:
		key := c.all.keys[r.key]
		owner, known := c.all.owner[key]
		if c.all.owner[key] = r.partition; !known || owner == r.partition {
			return
		}
		wrong = fmt.Sprintf("got key %q from partition %d, and before from partition %d", key, r.partition, owner)
	}
	if c.all.Strayed != nil {
		c.all.Strayed(c.number, wrong)
	}
}
