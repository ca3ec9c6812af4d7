package workload

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/cluster"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// WatchWatcher sees what watches return. They are numbered from 0, as in the plan.
type WatchWatcher interface {
	Watched(watch int, events []core.Event)
}

// watchClient is a client that only watches. Like kv/client it is a shell of core.Core and
// core.Watcher. It implements env.Program.
type watchClient struct {
	*plan.ClientWatch
	all     *Clients
	number  int
	proc    *netsim.Process
	host    env.Host
	core    *core.Core
	armed   env.Instant
	watcher *core.Watcher
	// batches counts those since the last restart.
	batches int
	paused  bool
}

// watchNodesFor is how long nodes wait for changes: shorter than in production, so that a lost
// message does not stop a watch for most of a run.
const watchNodesFor = 300 * time.Millisecond

// firstWatch is the number of the first watching process behind the plan's clients.
const firstWatch = 3

func (c *Clients) addWatches() {
	for i := range c.plan.ClientWatches {
		w := &watchClient{ClientWatch: &c.plan.ClientWatches[i], all: c, number: i, armed: env.Never}
		w.proc = c.world.AddProcess(netsim.FirstClient+env.NodeID(c.plan.AllClients()+firstWatch+i), func(h env.Host, _ *netsim.Disk) (env.Program, error) {
			return w, w.boot(h)
		})
		c.watches = append(c.watches, w)
	}
}

func (w *watchClient) boot(h env.Host) error {
	p := w.all.plan
	cfg := core.Config{
		Endpoints: p.Machines(), Seed: netsim.Derive(p.Seed, "watch", uint64(w.number)), AttemptTimeout: p.Settings.AttemptTimeout, Sharded: p.Sharded(),
	}
	for n := 1; n <= p.Machines(); n++ {
		cfg.Addresses = append(cfg.Addresses, cluster.Address(n))
	}
	if err := cfg.Check(); err != nil {
		return err
	}
	w.host, w.core = h, core.New(cfg, h.Now())
	for ep := range p.Machines() {
		w.core.Connected(h.Now(), ep)
	}
	w.begin(nil)
	return nil
}

// begin begins the watch, or continues it from a token.
func (w *watchClient) begin(token []byte) {
	spec := core.WatchSpec{State: w.State, Token: token, Wait: watchNodesFor, Buffer: w.Buffer}
	for _, key := range w.Keys {
		spec.Keys = append(spec.Keys, []byte(key))
	}
	w.watcher, w.batches = core.NewWatcher(spec), 0
}

// start begins the watch at its time.
func (w *watchClient) start() {
	w.all.world.After(w.At, func() {
		if err := w.proc.Start(); err != nil {
			panic(fmt.Sprintf("workload: watching process %d: %v", w.proc.ID(), err))
		}
		w.proc.Inject(func(env.Program) {})
	})
}

// tagged is the tag of an operation of one watcher. Those of earlier ones are ignored.
type tagged struct {
	watcher *core.Watcher
	tag     any
}

// Receive implements env.Program.
func (w *watchClient) Receive(from env.NodeID, payload []byte) {
	var batch kvpb.ResponseBatch
	if batch.UnmarshalVT(payload) != nil {
		panic("workload: a node sent bytes that do not decode")
	}
	for _, resp := range batch.Responses {
		w.core.Response(w.host.Now(), int(from)-1, resp)
	}
}

// Tick implements env.Program.
func (w *watchClient) Tick() {
	w.armed = env.Never
	w.core.Tick(w.host.Now())
}

// Turn implements env.Program.
func (w *watchClient) Turn() {
	for w.submit() {
	}
	if at := w.core.Deadline(); at < w.armed {
		w.armed = at
		w.host.Arm(at)
	}
}

// submit submits and sends what is due, and reports whether something has ended.
func (w *watchClient) submit() bool {
	if !w.paused {
		for _, op := range w.watcher.Ops() {
			op.Tag = &tagged{w.watcher, op.Tag}
			w.core.Submit(w.host.Now(), op)
		}
	}
	out := w.core.Output()
	for _, s := range out.Sends {
		payload, err := (&kvpb.RequestBatch{Requests: []*kvpb.Request{s.Request}}).MarshalVT()
		if err != nil {
			panic("workload: encoding a request: " + err.Error())
		}
		w.host.Send(env.NodeID(s.Endpoint+1), env.ChannelControl, payload)
	}
	for i := range out.Done {
		d := &out.Done[i]
		tag := d.Tag.(*tagged)
		switch {
		case tag.watcher != w.watcher:
		case d.Err != nil:
			panic("workload: a watch failed: " + d.Err.Error())
		default:
			if err := w.watcher.Done(tag.tag, &d.Result); err != nil {
				panic("workload: a watch cannot go on: " + err.Error())
			}
		}
	}
	w.take()
	return len(out.Done) > 0
}

// take passes events on.
func (w *watchClient) take() {
	if w.paused {
		return
	}
	events, token := w.watcher.Take()
	if token == nil {
		return
	}
	w.all.Watches.Watched(w.number, events)
	if w.batches++; w.RestartEvery > 0 && w.batches >= w.RestartEvery {
		w.begin(token)
	}
	if w.Pause > 0 {
		w.paused = true
		w.all.world.After(w.Pause, func() { w.proc.Inject(func(env.Program) { w.paused = false }) })
	}
}
