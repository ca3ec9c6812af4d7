package keyspaces

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

type driver struct {
	// replay is nil if the plan has no calls.
	*replay
	calls    []Call
	servers  []*server
	watchers []*watcher
}

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	d := &driver{calls: w.Of(r.Plan)}
	var names []string
	for _, c := range d.calls {
		names = append(names, c.Keyspace)
	}
	slices.Sort(names)
	if len(names) > 0 {
		d.replay = newReplay(r, slices.Compact(names))
	}
	for i := range d.calls {
		if c := &d.calls[i]; slices.Contains(streamOps, c.Op) {
			d.watcherOf(c)
		}
	}
	return d
}

func (d *driver) Start() {
	for _, s := range d.servers {
		workload.MustStart(s.proc)
	}
	for i := range d.calls {
		switch c := &d.calls[i]; c.Op {
		case Write, Drop, Set:
			d.run.InjectAt(c.At, c.Client, func(client *workload.Client) {
				g := d.generator(c)
				w := &write{keyspace: c.Keyspace, command: g.Command(), noSession: g.Rand.IntN(8) == 0}
				switch c.Op {
				case Drop:
					w.command = &etcdpb.Command{Drop: true}
				case Set:
					w.command = g.Settings()
				}
				d.write(client, w)
			})
		case Read, Count:
			d.run.InjectAt(c.At, c.Client, (&read{driver: d, Call: c}).begin)
		default:
			d.run.World.At(env.Instant(c.At), func() { d.watcherOf(c).inject(c) })
		}
	}
}

// generator returns the source of a call's request.
func (d *driver) generator(c *Call) etcdmodel.Generator {
	return etcdmodel.Generator{Rand: rand.New(rand.NewPCG(uint64(c.Seed), 0)), Model: d.space(c.Keyspace).newest()}
}

// Healed implements workload.Healer. Each stream gets one more watch, and a request for progress.
func (d *driver) Healed() {
	for i, w := range d.watchers {
		w.inject(&Call{Keyspace: w.keyspace, Op: Watch, Seed: uint32(d.run.Plan.Seed) + uint32(i)})
		w.inject(&Call{Keyspace: w.keyspace, Op: Progress})
	}
}

// Final implements workload.Finisher. Each keyspace must execute a write.
func (d *driver) Final() {
	for i := 0; d.replay != nil && i < len(d.names); i++ {
		clear(d.space(d.names[i]).audited)
		d.auditReplicas(d.names[i])
		d.writeFinal(d.names[i])
	}
}

func (d *driver) writeFinal(name string) {
	put := &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte("a")}}}
	d.run.Inject(1, func(c *workload.Client) { d.write(c, &write{keyspace: name, command: put, final: true}) })
}

// Lagging implements workload.Follower.
func (d *driver) Lagging() (text string) {
	if d.replay == nil {
		return ""
	}
	for _, w := range d.watchers {
		text = cmp.Or(text, w.lagging())
	}
	return cmp.Or(text, d.unexpired())
}

// write is the call of a command.
type write struct {
	driver           *driver
	keyspace         string
	command          *etcdpb.Command
	noSession, final bool
	client           int
	began            env.Instant
	// reply is the model's reply, once the command has been executed.
	reply  *etcdpb.Reply
	failed bool
}

func (w *write) String() string {
	return fmt.Sprintf("the command {%v} of client %d for keyspace %q", w.command, w.client, w.keyspace)
}

// serialField is a field that commands do not have. It makes the encoding of each write unique.
const serialField = 1000

func (d *driver) write(c *workload.Client, w *write) {
	w.driver, w.client, w.began = d, c.Number, d.run.World.Now()
	op := core.Op{Kind: core.KeyspaceWrite, Key: []byte(w.keyspace), NoSession: w.noSession}
	op.Value = protowire.AppendVarint(protowire.AppendTag(encode(w.command), serialField, protowire.VarintType), uint64(len(d.writes)))
	if !w.final {
		op.Deadline = c.Deadline()
	}
	d.writes[string(op.Value)] = w
	c.Begin(w)
	c.Submit(w, op)
}

// Complete implements workload.Call. A final write is repeated, unless the cluster rejects it
// because a node that stays down keeps the feature level low.
func (w *write) Complete(_ *workload.Client, done *core.Completion) bool {
	w.driver.checkWrite(w, done)
	if w.final && done.Outcome != core.OK && (done.Err.Reason != core.ReasonInvalid || w.driver.run.Plan.ReachesMaxLevel()) {
		w.driver.writeFinal(w.keyspace)
	}
	return true
}

// Abandon implements workload.Call.
func (*write) Abandon(*workload.Client) {}

// read is the call of a query. It reads a range in pages, as a node that serves the API does.
type read struct {
	*driver
	*Call
	query *etcdpb.Query
	// random chooses the replicas.
	random *rand.Rand
	// pages is nil unless the query is a range. want is the model's result at the first page.
	pages *keyspace.RangeRead
	want  *etcdpb.RangeResponse
	// sent is the query in progress, and committed is what was committed when it began. That is nil
	// for a stale read.
	sent      *etcdpb.Query
	committed []uint64
}

func (r *read) begin(c *workload.Client) {
	g := r.generator(r.Call)
	r.query = g.Query()
	if r.Op == Count {
		r.query = g.Count()
	}
	r.random = g.Rand
	if r.query.Page != nil {
		r.pages = keyspace.NewRangeRead(r.query.Page)
	}
	r.send(c)
}

func (r *read) send(c *workload.Client) {
	op := core.Op{Kind: core.KeyspaceRead, Key: []byte(r.Keyspace), Deadline: c.Deadline()}
	r.sent = r.query
	if r.pages != nil {
		r.sent = &etcdpb.Query{PageSize: r.query.PageSize}
		r.sent.Page, op.Stale = r.pages.Next()
	}
	r.committed = nil
	if !op.Stale {
		r.committed = r.run.Oracle.Committed()
		op.Follower = r.random.IntN(2) == 0
	}
	op.Value = encode(r.sent)
	c.Begin(r)
	c.Submit(r, op)
}

// Complete implements workload.Call.
func (r *read) Complete(_ *workload.Client, done *core.Completion) bool {
	if done.Outcome != core.OK {
		return true
	}
	model, reply := r.checkRead(r.Keyspace, r.committed, &done.Result), decode(done.Result.Value)
	if want := model.Query(r.sent); r.pages == nil || want.Failure != 0 || reply.Failure != 0 {
		r.compare("read", r.sent, reply, want)
	}
	if r.pages != nil && r.addPage(model, &done.Result) {
		r.run.InjectAfter(r.pause(r.Pause), r.Client, r.send)
	}
	return true
}

// addPage adds a page that was read from the state of a model, and reports whether the range needs
// another.
func (r *read) addPage(model *etcdmodel.Model, res *core.Result) (more bool) {
	if !r.pages.Begun() {
		r.want = model.Query(r.query).Op.GetResponseRange()
	}
	reply, keys, err := keyspace.DecodePage(res.Value)
	mustSucceed(err)
	failure, err := r.pages.Add(reply, keys, res.Index)
	mustSucceed(err)
	switch {
	case failure == etcdpb.Failure_FUTURE_REVISION && r.pages.Begun():
		r.violate("range", "a page of {%v} was read from a replica that is behind the first page", r.query)
	case failure != etcdpb.Failure_SUCCESS:
	case r.pages.Done():
		got, err := r.pages.Response().Decode()
		mustSucceed(err)
		r.compare("range", r.query, got, r.want)
	case !r.pages.Begun():
		r.count("ranges restarted", 1)
		return true
	default:
		return true
	}
	return false
}

// Abandon implements workload.Call.
func (*read) Abandon(*workload.Client) {}

// pause shortens a pause of a client, so that it ends when the faults do.
func (d *driver) pause(length time.Duration) time.Duration {
	return max(0, min(length, d.run.Plan.HealAt-time.Duration(d.run.World.Now())))
}
