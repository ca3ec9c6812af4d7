package bulk

import (
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

const (
	// maxTries limits the attempts of one request, and retryPause separates them.
	maxTries   = 6
	retryPause = 20 * time.Millisecond
)

// protocolClient sends requests without kv/client/core. It never writes a key, so it needs no place
// in the history, and it sends nothing after healing.
type protocolClient struct {
	*workload.Caller
	*driver
	random *rand.Rand
	// table is nil until a node has sent it. It never matters that it is old.
	table *kvpb.RoutingTable
	// leaders holds the node that is tried next for each partition.
	leaders map[uint64]int
}

func newProtocolClient(d *driver) *protocolClient {
	p := d.run.Plan
	return &protocolClient{
		Caller: d.run.NewCaller(d.run.NextSlot(), p.Settings.AttemptTimeout), driver: d,
		random: netsim.NewStream(p.Seed, "bulk"), leaders: map[uint64]int{},
	}
}

func (c *protocolClient) schedule(call *Call) {
	c.run.World.At(env.Instant(call.At), func() {
		c.run.WhenUnpaused(func() { c.After(0, func() { c.begin(call) }) })
	})
}

func (c *protocolClient) begin(call *Call) {
	if c.run.Plan.Sharded() && c.table == nil {
		c.send(&kvpb.Request{Kind: kvpb.RequestKind_TABLE}, func(resp *kvpb.Response) {
			if resp.GetTable().GetPartitions() > 0 {
				c.table = resp.Table
				c.begin(call)
			}
		})
		return
	}
	key := []byte(call.Keys[0])
	switch call.Op {
	case Session:
		c.openSession(call)
	case Leases:
		for range call.Count {
			op := &kvpb.Op{Kind: kvpb.OpKind_LEASE, Key: key, Lease: c.random.Uint64() | kvop.LeaseBit, TtlMs: uint64(call.For.Milliseconds())}
			c.send(&kvpb.Request{Kind: kvpb.RequestKind_WRITE, Partition: c.partitionOf(key), User: call.User, Ops: []*kvpb.Op{op}}, nil)
		}
	case Watches:
		c.watch(call, key)
	case Oversize:
		c.oversize(key)
	}
}

func (c *protocolClient) partitionOf(key []byte) uint64 {
	switch t := c.table; {
	case t == nil:
		return 0
	case t.KeyTags:
		return uint64(hashing.TaggedPartition(t.Seed, int(t.Partitions), key))
	default:
		return uint64(hashing.Partition(t.Seed, int(t.Partitions), key))
	}
}

// send sends a request until a leader has decided on it, and then calls done unless that is nil.
// The response is nil if the client has given up.
func (c *protocolClient) send(req *kvpb.Request, done func(*kvpb.Response)) {
	c.run.AddWork()
	c.try(req, maxTries, func(resp *kvpb.Response) {
		c.run.DoneWork()
		if done != nil {
			done(resp)
		}
	})
}

func (c *protocolClient) try(req *kvpb.Request, tries int, done func(*kvpb.Response)) {
	if tries == 0 || c.run.World.Now() >= env.Instant(c.run.Plan.HealAt) {
		done(nil)
		return
	}
	node := max(c.leaders[req.Partition], 1)
	c.Call(cluster.Address(node), req, func(resp *kvpb.Response) {
		switch code := resp.GetCode(); {
		case resp.GetLeaderNode() != 0:
			c.leaders[req.Partition] = int(resp.LeaderNode)
		case resp == nil, code == kvpb.Code_NOT_LEADER, code == kvpb.Code_WRONG_PARTITION, code == kvpb.Code_UNAVAILABLE, code == kvpb.Code_OUTCOME_UNKNOWN:
			c.leaders[req.Partition] = node%c.run.Plan.Machines() + 1
		default:
			done(resp)
			return
		}
		c.After(retryPause, func() { c.try(req, tries-1, done) })
	})
}

// maxWatchLag is how many log entries before the newest a watch may begin.
const maxWatchLag = 30

func (c *protocolClient) watch(call *Call, key []byte) {
	request := func(after uint64) *kvpb.Request {
		return &kvpb.Request{
			Kind: kvpb.RequestKind_WATCH, Partition: c.partitionOf(key), WatchKeys: [][]byte{key}, WatchAfter: after,
			WatchWaitMs: uint32(min(call.For, c.run.Plan.Settings.AttemptTimeout/2).Milliseconds()),
		}
	}
	c.send(request(0), func(now *kvpb.Response) {
		if now.GetCode() != kvpb.Code_OK || now.GetIndex() == 0 {
			return
		}
		for i := range call.Count {
			after := now.Index
			if i < 4 { // the others stay open, and take up room
				after -= c.random.Uint64N(min(now.Index, maxWatchLag))
			}
			c.send(request(after), func(resp *kvpb.Response) {
				for _, change := range resp.GetChanges() {
					c.check(string(change.Key), change.Value)
				}
			})
		}
	})
}

func (c *protocolClient) oversize(key []byte) {
	size := valueLimit(c.run.Plan.Limits) + 1
	op := &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: key, Value: make([]byte, size)}
	c.send(&kvpb.Request{Kind: kvpb.RequestKind_WRITE, Partition: c.partitionOf(key), Ops: []*kvpb.Op{op}}, func(resp *kvpb.Response) {
		switch {
		case resp == nil:
		case resp.Code == kvpb.Code_INVALID:
			c.run.Oracle.Count(limits.Counter(limit.ValueBytes), 1)
		default:
			c.violate("oversized-value", "node %d responds with %v to a value of %d bytes, which exceeds the limit", resp.Node, resp.Code, size)
		}
	})
}
