package workload

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/cluster"
)

// caller is a client process that sends each request as a call of its own, as kv/client does for
// snapshots and restores. It implements env.Program.
type caller struct {
	all   *Clients
	proc  *netsim.Process
	host  env.Host
	nodes map[string]env.NodeID
	// timeout bounds one call.
	timeout time.Duration
	// calls are the pending ones, by request id.
	calls  map[uint64]func(*kvpb.Response)
	nextID uint64
}

// newCaller adds the process behind the plan's clients.
func (c *Clients) newCaller(number int, timeout time.Duration) *caller {
	s := &caller{all: c, nodes: map[string]env.NodeID{}, timeout: timeout, calls: map[uint64]func(*kvpb.Response){}}
	for n := 1; n <= c.plan.Machines(); n++ {
		s.nodes[cluster.Address(n)] = env.NodeID(n)
	}
	s.proc = c.world.AddProcess(netsim.FirstClient+env.NodeID(c.plan.AllClients()+number), func(h env.Host, _ *netsim.Disk) (env.Program, error) {
		s.host = h
		return s, nil
	})
	return s
}

func (c *caller) start() {
	if err := c.proc.Start(); err != nil {
		panic(fmt.Sprintf("workload: client process %d: %v", c.proc.ID(), err))
	}
}

// after calls fn as an input of the client.
func (c *caller) after(d time.Duration, fn func()) {
	c.all.world.After(d, func() { c.proc.Inject(func(env.Program) { fn() }) })
}

// Receive implements env.Program.
func (c *caller) Receive(_ env.NodeID, payload []byte) {
	var batch kvpb.ResponseBatch
	if batch.UnmarshalVT(payload) != nil {
		panic("workload: a node sent bytes that do not decode")
	}
	for _, resp := range batch.Responses {
		c.answered(resp.Id, resp)
	}
}

// Tick implements env.Program.
func (c *caller) Tick() {}

// Turn implements env.Program.
func (c *caller) Turn() {}

// call sends a request, and passes on its answer, or nil after a time.
func (c *caller) call(address string, req *kvpb.Request, answered func(*kvpb.Response)) {
	c.nextID++
	id := c.nextID
	c.calls[id] = answered
	req.Id = id
	node, known := c.nodes[address]
	if !known {
		c.after(0, func() { c.answered(id, nil) })
		return
	}
	payload, err := (&kvpb.RequestBatch{Requests: []*kvpb.Request{req}}).MarshalVT()
	if err != nil {
		panic("workload: encoding a request: " + err.Error())
	}
	c.host.Send(node, env.ChannelControl, payload)
	c.after(c.timeout, func() { c.answered(id, nil) })
}

func (c *caller) answered(id uint64, resp *kvpb.Response) {
	if answered := c.calls[id]; answered != nil {
		delete(c.calls, id)
		answered(resp)
	}
}
