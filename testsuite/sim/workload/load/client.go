package load

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// client is a client process with the default settings. It implements env.Program.
type client struct {
	workload.Shell
	proc *netsim.Process
	// sent is called for each request that the client sends.
	sent func(*kvpb.Request)
	// resender is nil unless the client imitates a released one.
	resender *resender
	// operations counts the submitted operations. attempts counts the requests for their keys, except
	// those that a node has rejected, and counted has the ids of the unanswered ones.
	operations, attempts int
	counted              map[uint64]bool
}

func (d *driver) newClient() *client {
	r := d.run
	slot := r.NextSlot()
	cfg := core.Config{
		Endpoints: r.Plan.Machines(), Addresses: r.Addresses(), Sharded: r.Plan.Sharded(),
		Seed: netsim.Derive(r.Plan.Seed, "load/client", uint64(slot)),
	}
	r.Plan.Limits.ApplyToClient(&cfg)
	c := &client{sent: d.sent, counted: map[uint64]bool{}}
	if d.Released {
		if !d.hasVictim() { // Otherwise the core has to look for another node.
			cfg.AttemptTimeout = time.Hour
		}
		c.resender = &resender{
			client: c, world: r.World, rand: netsim.NewStream(cfg.Seed, "backoff"), pending: map[uint64]*resent{},
			callTimeout: d.Timeout,
		}
	}
	c.proc = r.AddProcess(slot, func(h env.Host) (env.Program, error) { return c, c.Connect(cfg, h) })
	return c
}

// submit starts an operation, and calls done when it has ended.
func (c *client) submit(op core.Op, timeout time.Duration, done func(ok bool, err error)) {
	c.operations++
	op.Tag = func(d *core.Completion) { done(succeeded(op.Kind, d), workload.ErrorOf(d)) }
	c.proc.Inject(func(env.Program) {
		op.Deadline = c.Host.Now().Add(timeout)
		c.Core.Submit(c.Host.Now(), op)
	})
}

// Receive implements env.Program.
func (c *client) Receive(from env.NodeID, payload []byte) {
	for _, resp := range workload.DecodeResponses(payload) {
		if c.resender != nil && !c.resender.received(resp) {
			continue
		}
		if c.counted[resp.Id] && resp.Code != kvpb.Code_OK {
			c.attempts--
		}
		delete(c.counted, resp.Id)
		c.Core.Response(c.Host.Now(), int(from)-1, resp)
	}
}

// Turn implements env.Program.
func (c *client) Turn() {
	out := c.Core.Output()
	for _, s := range out.Sends {
		c.sent(s.Request)
		if c.resender != nil {
			c.resender.sending(s)
		}
		if len(s.Request.Ops) > 0 {
			c.attempts++
			c.counted[s.Request.Id] = true
		}
	}
	c.Send(out.Sends)
	for i := range out.Done {
		out.Done[i].Tag.(func(*core.Completion))(&out.Done[i])
	}
	c.Arm(c.Core.Deadline())
}
