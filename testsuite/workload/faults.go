package workload

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
)

// errClientCrashed ends the operations of a client that crashed.
var errClientCrashed = errors.New("the client crashed")

// Process is a client's process. Clients of locks come after the others.
func (c *Clients) Process(number int) *netsim.Process {
	if number > c.plan.Clients {
		return c.locks[number-c.plan.Clients-1].proc
	}
	return c.procs[number-1]
}

// Crash restarts a client without its state. Its pending operations may still take effect, and its
// sessions stay open.
func (c *Clients) Crash(number int) {
	p := c.Process(number)
	if number > c.plan.Clients {
		if p.Alive() {
			p.Crash(netsim.ProcessKill)
			c.locks[number-c.plan.Clients-1].restart()
		}
		return
	}
	client := p.Program().(*Client)
	p.Crash(netsim.ProcessKill)
	c.open -= c.injected[number-1]
	c.injected[number-1] = 0
	for _, tag := range slices.Clone(client.underWay) {
		client.abandon(tag)
	}
	if err := p.Start(); err != nil {
		panic(fmt.Sprintf("workload: client process %d: %v", p.ID(), err))
	}
}

// abandon records that the outcome of an operation stays unknown. A read is dropped.
func (c *Client) abandon(tag any) {
	end := func(p *pending) {
		outcome := core.Unknown
		if p.input.Kind == history.Get {
			outcome = core.Failed
		}
		c.complete(p, outcome, errClientCrashed, nil)
	}
	switch tag := tag.(type) {
	case *multi:
		for i := range tag.items {
			end(&tag.items[i])
		}
	case *scan:
		for i := range tag.reads {
			end(&tag.reads[i])
		}
	case *transaction:
		c.transacted(tag, &core.Completion{Outcome: core.Unknown})
	case *counted:
		c.counts(tag, &core.Completion{Outcome: core.Unknown})
	case *step:
		c.stepped(tag, &core.Completion{Outcome: core.Unknown})
	case *pending:
		end(tag)
	}
	c.ends(tag)
}

// begins and ends maintain the pending operations.
func (c *Client) begins(tag any) any {
	c.underWay = append(c.underWay, tag)
	return tag
}

func (c *Client) ends(tag any) {
	c.all.open--
	c.underWay = slices.DeleteFunc(c.underWay, func(x any) bool { return x == tag })
}

// crowd is the life in the requests of a crowd, which no client reaches.
const crowd = 1<<(64-lifeShift) - 1

// Crowd makes a client ask every node for unused sessions of a partition (0: unsharded), like a
// crowd of clients that disappear. Only the leader grants them. A client that is down or paused
// asks later or not at all.
func (c *Clients) Crowd(number int, partition uint64, sessions int) {
	c.procs[number-1].Inject(func(p env.Program) { p.(*Client).crowd(partition, sessions) })
}

func (c *Client) crowd(partition uint64, sessions int) {
	batch := new(kvpb.RequestBatch)
	for i := range sessions {
		batch.Requests = append(batch.Requests, &kvpb.Request{
			Id: crowd<<lifeShift | uint64(i), Kind: kvpb.RequestKind_OPEN_SESSION, Partition: partition,
		})
	}
	payload, err := batch.MarshalVT()
	if err != nil {
		panic("workload: encoding requests: " + err.Error())
	}
	for ep := range c.all.plan.Machines() {
		c.host.Send(env.NodeID(ep+1), env.ChannelControl, payload)
	}
}

// crowded reports that a node opened a session for a crowd.
func (c *Client) crowded(from env.NodeID, resp *kvpb.Response) {
	if resp.Code == kvpb.Code_OK && resp.Session != 0 && c.all.Opened != nil {
		c.all.Opened(c.number, int(from))
	}
}
