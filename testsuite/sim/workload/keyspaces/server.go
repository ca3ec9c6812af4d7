package keyspaces

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

const (
	// pollTimeout is how long the hub's query waits for changes. It is shorter than in production,
	// so that a lost message does not stall all watches for most of a run.
	pollTimeout = 300 * time.Millisecond
	// retryPause is the pause after a query has failed.
	retryPause = 100 * time.Millisecond
)

// server stands for a node that serves the watches of a keyspace. Like package etcd, it is a shell
// around a hub, its streams and a client of the cluster. It implements env.Program.
type server struct {
	workload.Shell
	*driver
	keyspace string
	// parity says whether the server has the streams of the odd or of the even clients.
	parity int
	proc   *netsim.Process
	limits stream.Limits
	hub    *stream.Hub
	// polling is set while the hub's query is in progress.
	polling bool
}

// serverOf returns the server of a call's stream. It adds a missing one, which is only possible
// before the run starts.
func (d *driver) serverOf(c *Call) *server {
	if i := slices.IndexFunc(d.servers, func(s *server) bool { return s.keyspace == c.Keyspace && s.parity == c.Client%2 }); i >= 0 {
		return d.servers[i]
	}
	p := d.run.Plan
	seed := netsim.Derive(p.Seed, "keyspaces/"+c.Keyspace, uint64(c.Client%2))
	random, usual := netsim.NewStream(seed, "limits"), stream.DefaultLimits()
	s := &server{driver: d, keyspace: c.Keyspace, parity: c.Client % 2, limits: stream.Limits{
		Window:   plan.Pick(random, 1, 3*eventSize, 10*eventSize, usual.Window),
		Response: plan.Pick(random, 1, 2*eventSize, 4*eventSize, usual.Response),
		Revision: plan.Pick(random, 2*eventSize, usual.Revision, usual.Revision, usual.Revision),
		Page:     plan.Pick[uint32](random, 1, 1, 2, 5, usual.Page),
	}}
	s.hub = stream.NewHub(s.limits)
	s.proc = d.run.AddProcess(d.run.NextSlot(), func(h env.Host) (env.Program, error) {
		return s, s.Connect(core.Config{
			Endpoints: p.Machines(), Seed: seed, AttemptTimeout: p.Settings.AttemptTimeout, Sharded: p.Sharded(), Addresses: d.run.Addresses(),
		}, h)
	})
	d.servers = append(d.servers, s)
	return s
}

// after calls fn as an input of the process after a delay.
func (s *server) after(delay time.Duration, fn func()) {
	s.run.World.After(delay, func() { s.proc.Inject(func(env.Program) { fn() }) })
}

// Turn implements env.Program.
func (s *server) Turn() {
	for again := true; again; {
		for _, w := range s.watchers {
			for w.server == s && w.step() {
			}
		}
		s.poll()
		out := s.Core.Output()
		for _, x := range out.Sends {
			s.Host.Send(env.NodeID(x.Endpoint+1), env.ChannelControl, workload.EncodeRequests(x.Request))
		}
		again = len(out.Done) > 0
		for i := range out.Done {
			out.Done[i].Tag.(func(*core.Completion))(&out.Done[i])
		}
	}
	s.Arm(s.Core.Deadline())
}

// poll keeps the hub's query in progress.
func (s *server) poll() {
	if s.polling {
		return
	}
	if q := s.hub.Query(); q != nil {
		s.polling = true
		s.query(q, pollTimeout, func(reply *etcdpb.Reply) {
			s.polling = false
			if reply != nil {
				s.hub.Add(q, reply)
			}
		})
	}
}

// query executes a query, and calls done with the reply, or with nil if the query has failed. The
// changes in a reply are checked when they reach a watch.
func (s *server) query(q *etcdpb.Query, wait time.Duration, done func(*etcdpb.Reply)) {
	committed := s.run.Oracle.Committed()
	complete := func(d *core.Completion) {
		if d.Outcome != core.OK {
			s.after(retryPause, func() { done(nil) })
			return
		}
		// A query that waits may get old changes from a deposed leader, but not that there are none.
		reply := decode(d.Result.Value)
		if wait == 0 || q.Changes.From.Revision > reply.Revision {
			want := s.checkRead(s.keyspace, committed, &d.Result).Query(&etcdpb.Query{})
			s.compare("read", q, &etcdpb.Reply{Revision: reply.Revision, Compacted: reply.Compacted}, want)
		}
		done(reply)
	}
	s.Core.Submit(s.Host.Now(), core.Op{
		Kind: core.KeyspaceRead, Key: []byte(s.keyspace), Value: encode(q), TTL: wait,
		Deadline: s.Host.Now().Add(s.run.Plan.Settings.OperationTimeout + wait), Tag: complete,
	})
}
