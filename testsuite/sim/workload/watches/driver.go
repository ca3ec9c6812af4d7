package watches

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// Driver runs the clients that watch.
type Driver struct {
	run     *workload.Run
	clients []*client
}

// client is a client that only watches. Like kv/client, it is a shell around core.Core and
// core.Watcher. It implements env.Program.
type client struct {
	Watch
	workload.Shell
	run     *workload.Run
	number  int
	proc    *netsim.Process
	watcher *core.Watcher
	// batches counts the batches of events since the last restart.
	batches int
	paused  bool
	// progress is nil until the first batch.
	progress *progress
	// observe may be nil.
	observe func(events []core.Event, synced bool)
}

// pollTimeout is how long a node waits for changes. It is shorter than in production, so that a
// lost message does not stall a watch for most of a run.
const pollTimeout = 300 * time.Millisecond

func (def definition) NewDriver(r *workload.Run) workload.Driver {
	d := &Driver{run: r}
	for _, spec := range def.Of(r.Plan) {
		d.Add(spec, nil)
	}
	return d
}

// Add adds a watch before the run starts. observe, which may be nil, gets each batch of events, and
// whether the watch has started in all partitions.
func (d *Driver) Add(spec Watch, observe func(events []core.Event, synced bool)) {
	r := d.run
	r.Oracle.KeepHistory()
	w := &client{Watch: spec, run: r, number: len(d.clients), observe: observe}
	w.proc = r.AddProcess(r.NextSlot(), func(h env.Host) (env.Program, error) { return w, w.boot(h) })
	d.clients = append(d.clients, w)
}

// Start implements workload.Driver.
func (d *Driver) Start() {
	for _, w := range d.clients {
		d.run.World.After(w.At, func() {
			workload.MustStart(w.proc)
			w.proc.Inject(func(env.Program) {})
		})
	}
}

func (w *client) boot(h env.Host) error {
	p := w.run.Plan
	w.begin(nil)
	return w.Connect(core.Config{
		Endpoints: p.Machines(), Seed: netsim.Derive(p.Seed, "watch", uint64(w.number)), AttemptTimeout: p.Settings.AttemptTimeout,
		Sharded: p.Sharded(), Addresses: w.run.Addresses(),
	}, h)
}

// begin starts the watch, or resumes it from a token.
func (w *client) begin(token []byte) {
	spec := core.WatchSpec{Prefix: []byte(w.Prefix), State: w.State, Token: token, Wait: pollTimeout, Buffer: w.Buffer}
	for _, key := range w.Keys {
		spec.Keys = append(spec.Keys, []byte(key))
	}
	w.run.Plan.Limits.ApplyToWatch(&spec)
	w.watcher, w.batches = core.NewWatcher(spec), 0
}

// tagged is the tag of a watcher's operation. Operations of earlier watchers are ignored.
type tagged struct {
	watcher *core.Watcher
	tag     any
}

// Turn implements env.Program.
func (w *client) Turn() {
	for w.submit() {
	}
	w.Arm(w.Core.Deadline())
}

// submit submits and sends the operations that are due, and reports whether more may be due: an
// operation has ended, or a partition has been relieved of its events.
func (w *client) submit() bool {
	if !w.paused {
		ops := w.watcher.Ops()
		w.run.CountWatchLimits(ops)
		for _, op := range ops {
			w.probe(op.Watch)
			op.Tag = &tagged{w.watcher, op.Tag}
			w.Core.Submit(w.Host.Now(), op)
		}
	}
	out := w.Core.Output()
	for _, s := range out.Sends {
		w.Host.Send(env.NodeID(s.Endpoint+1), env.ChannelControl, workload.EncodeRequests(s.Request))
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
				panic("workload: a watch cannot continue: " + err.Error())
			}
		}
	}
	return w.take() || len(out.Done) > 0
}

// probe asks for the position at which a new watch of the same keys would start. It ignores the
// result.
func (w *client) probe(of *core.WatchOp) {
	if w.Probe && of != nil && of.After > 0 && !w.healed() {
		start := &core.WatchOp{Partition: of.Partition, Keys: of.Keys, Prefix: of.Prefix}
		w.Core.Submit(w.Host.Now(), core.Op{Kind: core.Watch, Watch: start, Tag: &tagged{}})
	}
}

func (w *client) healed() bool { return w.run.World.Now() >= env.Instant(w.run.Plan.HealAt) }

// take takes the next batch of events and checks it. It reports whether there were any.
func (w *client) take() bool {
	if w.paused {
		return false
	}
	w.run.CountLimit(limits.WatchStateBytes, w.watcher.Buffered())
	events, token := w.watcher.Take()
	if token == nil {
		return false
	}
	if w.observe != nil {
		w.observe(events, w.watcher.Synced())
	}
	w.check(events)
	// A watch that restarts in the middle of a state reads it again. After healing it must finish.
	healed := w.healed()
	mustFinish := len(w.progress.states) > 0 && healed
	w.batches++
	if w.RestartEvery > 0 && w.batches >= w.RestartEvery && !mustFinish {
		w.begin(token)
	}
	if w.Pause > 0 && !healed {
		w.paused = true
		w.run.World.After(w.Pause, func() { w.proc.Inject(func(env.Program) { w.paused = false }) })
	}
	return len(events) > 0
}
