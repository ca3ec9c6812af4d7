package workload

import (
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/cluster"
)

// shell carries the messages of a client's core, like kv/client.
type shell struct {
	host env.Host
	core *core.Core
	// life is the number of the client's starts. Connections end with the process, but here all
	// lives share the simulated links, so requests carry it.
	life  uint64
	armed env.Instant
}

// lifeShift is the position of the life in request ids.
const lifeShift = 48

// boot begins a life of a client.
func (s *shell) boot(all *Clients, number int, h env.Host) error {
	t := &all.plan.Settings
	cfg := core.Config{
		Endpoints: all.plan.Machines(), Seed: netsim.Derive(all.plan.Seed, "client", uint64(number)),
		AttemptTimeout: t.AttemptTimeout, SessionWindow: t.SessionWindow, KeepAlive: t.SessionTTL / 4,
	}
	if all.plan.Sharded() {
		cfg.Sharded = true
		for n := 1; n <= all.plan.Machines(); n++ {
			cfg.Addresses = append(cfg.Addresses, cluster.Address(n))
		}
	}
	if err := cfg.Check(); err != nil {
		return err
	}
	*s = shell{host: h, core: core.New(cfg, h.Now()), life: all.Process(number).Incarnation() - 1, armed: env.Never}
	for ep := range all.plan.Machines() {
		s.core.Connected(h.Now(), ep)
	}
	return nil
}

// answered passes an answer to the core, unless it is for an earlier life.
func (s *shell) answered(from env.NodeID, resp *kvpb.Response) {
	if resp.Id>>lifeShift == s.life {
		resp.Id &= 1<<lifeShift - 1
		s.core.Response(s.host.Now(), int(from)-1, resp)
	}
}

// Tick implements env.Program.
func (s *shell) Tick() {
	s.armed = env.Never
	s.core.Tick(s.host.Now())
}

func (s *shell) arm(at env.Instant) {
	if at < s.armed {
		s.armed = at
		s.host.Arm(at)
	}
}

// send batches requests by endpoint, in the order of their first request.
func (s *shell) send(sends []core.Send) {
	batches := make(map[int]*kvpb.RequestBatch, 1)
	var order []int
	for _, x := range sends {
		b := batches[x.Endpoint]
		if b == nil {
			b = new(kvpb.RequestBatch)
			batches[x.Endpoint] = b
			order = append(order, x.Endpoint)
		}
		x.Request.Id |= s.life << lifeShift
		b.Requests = append(b.Requests, x.Request)
	}
	for _, ep := range order {
		payload, err := batches[ep].MarshalVT()
		if err != nil {
			panic("workload: encoding requests: " + err.Error())
		}
		s.host.Send(env.NodeID(ep+1), env.ChannelControl, payload)
		for _, r := range batches[ep].Requests {
			r.Id &= 1<<lifeShift - 1 // the core may send it again
		}
	}
}
