package workload

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
)

// Process returns the process of a client that faults can target.
func (r *Run) Process(client int) *netsim.Process { return r.clients[client-1].Process }

// Crash restarts a client without its state. Its pending operations may still take effect, and its
// sessions stay open. A client that has not started yet is left alone.
func (r *Run) Crash(number int) {
	p := r.clients[number-1]
	if !p.shared {
		if p.Alive() {
			p.Crash(netsim.ProcessKill)
			MustStart(p.Process)
		}
		return
	}
	client := p.Program().(*Client)
	p.Crash(netsim.ProcessKill)
	r.pending -= r.injected[number-1]
	r.injected[number-1] = 0
	for _, call := range slices.Clone(client.calls) {
		call.Abandon(client)
		client.end(call)
	}
	MustStart(p.Process)
}

// floodIncarnation marks the request ids of FloodSessions. No client reaches this incarnation.
const floodIncarnation = 1<<(64-incarnationShift) - 1

// FloodSessions makes a client ask every node to open sessions in a partition (0 if the cluster is
// unsharded) and never use them, like a crowd of clients that disappear. Only the leader opens
// them. A client that is paused or down asks later or not at all.
func (r *Run) FloodSessions(client int, partition uint64, sessions int) {
	r.Process(client).Inject(func(p env.Program) {
		var requests []*kvpb.Request
		for i := range sessions {
			requests = append(requests, &kvpb.Request{
				Id: floodIncarnation<<incarnationShift | uint64(i), Kind: kvpb.RequestKind_OPEN_SESSION, Partition: partition,
			})
		}
		p.(*Client).broadcast(requests)
	})
}

// broadcast sends requests to every node, bypassing the core.
func (c *Client) broadcast(requests []*kvpb.Request) {
	payload := EncodeRequests(requests...)
	for node := 1; node <= c.run.Plan.Machines(); node++ {
		c.Host.Send(env.NodeID(node), env.ChannelControl, payload)
	}
}

func (c *Client) floodAnswered(from env.NodeID, resp *kvpb.Response) {
	if resp.Code == kvpb.Code_OK && resp.Session != 0 {
		c.run.SessionOpened(c.Number, int(from))
	}
}
