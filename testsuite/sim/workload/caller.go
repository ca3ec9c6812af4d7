package workload

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
)

// Caller is a client process that sends each request as a separate call, as kv/client does for
// cluster snapshots and restores. It implements env.Program.
type Caller struct {
	world     *netsim.World
	proc      *netsim.Process
	host      env.Host
	addresses []string
	// timeout limits one call.
	timeout time.Duration
	// calls are the callbacks of the pending calls, by request id.
	calls  map[uint64]func(*kvpb.Response)
	nextID uint64
}

// NewCaller adds a Caller in a process slot (see NextSlot).
func (r *Run) NewCaller(slot int, timeout time.Duration) *Caller {
	c := &Caller{world: r.World, addresses: r.Addresses(), timeout: timeout, calls: map[uint64]func(*kvpb.Response){}}
	c.proc = r.AddProcess(slot, func(h env.Host) (env.Program, error) {
		c.host = h
		return c, nil
	})
	return c
}

// Start starts the process.
func (c *Caller) Start() { MustStart(c.proc) }

// After calls fn as an input of the process after a delay.
func (c *Caller) After(d time.Duration, fn func()) {
	c.world.After(d, func() { c.proc.Inject(func(env.Program) { fn() }) })
}

// Receive implements env.Program.
func (c *Caller) Receive(_ env.NodeID, payload []byte) {
	for _, resp := range DecodeResponses(payload) {
		c.complete(resp.Id, resp)
	}
}

// Tick implements env.Program.
func (c *Caller) Tick() {}

// Turn implements env.Program.
func (c *Caller) Turn() {}

// Call sends a request and calls done with the response, or with nil after the timeout.
func (c *Caller) Call(address string, req *kvpb.Request, done func(*kvpb.Response)) {
	c.nextID++
	id := c.nextID
	c.calls[id] = done
	req.Id = id
	index := slices.Index(c.addresses, address)
	if index < 0 {
		c.After(0, func() { c.complete(id, nil) })
		return
	}
	c.host.Send(env.NodeID(index+1), env.ChannelControl, EncodeRequests(req))
	c.After(c.timeout, func() { c.complete(id, nil) })
}

func (c *Caller) complete(id uint64, resp *kvpb.Response) {
	if done := c.calls[id]; done != nil {
		delete(c.calls, id)
		done(resp)
	}
}
