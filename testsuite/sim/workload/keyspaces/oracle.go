package keyspaces

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// Oracle requires that keyspaces and their watches behave like the model, in real-time order.
const Oracle = "keyspaces"

func (definition) Oracles() []string { return []string{Oracle} }

// replay executes the committed logs in the model.
type replay struct {
	run *workload.Run
	// names are the keyspaces of the plan. home has the partition of those that have been used.
	names      []string
	home       map[string]uint64
	partitions map[uint64]*partition
	// writes has every write that has begun, by its encoded command.
	writes   map[string]*write
	maxSweep int
}

// partition has a model of every keyspace, because it is not known in advance which it holds.
type partition struct {
	reference *reference
	// index is that of the last committed entry.
	index    uint64
	level    uint64
	restored bool
	spaces   map[string]*space
}

// space is a keyspace of a partition.
type space struct {
	// states are in log order.
	states []state
	// terms has the last grant or renewal of each lease.
	terms map[int64]term
	// audited has the last audit of each node.
	audited map[int]audited
}

// state is the state of a keyspace from a log index on.
type state struct {
	index uint64
	*etcdmodel.Model
	// summary is that of the reference. sweeps counts the entries that have made its history smaller.
	summary *etcdpb.Summary
	sweeps  int
}

// term is a TTL, and the time at which a client began to ask for it.
type term struct {
	ttl   time.Duration
	began env.Instant
}

func newReplay(r *workload.Run, names []string) *replay {
	o := &replay{
		run: r, names: names, home: map[string]uint64{}, partitions: map[uint64]*partition{}, writes: map[string]*write{},
		maxSweep: cluster.NodeLimits(r.Plan).Limits.MaxSweep,
	}
	r.Oracle.OnEntry(o.committed)
	return o
}

func (o *replay) violate(aspect, format string, args ...any) {
	o.run.Oracle.Check(verdict.Violationf(Oracle, aspect, format, args...))
}

func (o *replay) count(what string, n int) { o.run.Oracle.Count("keyspace "+what, int64(n)) }

// partition returns a partition. An unsharded cluster has only one, which is called 0 or 1.
func (o *replay) partition(id uint64) *partition {
	id = max(id, 1)
	if o.partitions[id] == nil {
		p := &partition{reference: newReference(), spaces: map[string]*space{}}
		for _, name := range o.names {
			first := state{Model: etcdmodel.NewOld(machine.LeaseResolution), summary: p.reference.summary(name)}
			p.spaces[name] = &space{states: []state{first}, terms: map[int64]term{}, audited: map[int]audited{}}
		}
		o.partitions[id] = p
	}
	return o.partitions[id]
}

// spaceIn returns a keyspace that a partition has served. The rule `key-in-wrong-partition` checks
// that it is always the same partition.
func (o *replay) spaceIn(partition uint64, name string) *space {
	o.home[name] = partition
	return o.space(name)
}

func (o *replay) space(name string) *space { return o.partition(o.home[name]).spaces[name] }

// newest returns the committed state.
func (k *space) newest() *etcdmodel.Model { return k.states[len(k.states)-1].Model }

// at returns the state after an entry.
func (k *space) at(index uint64) state {
	return k.states[sort.Search(len(k.states), func(i int) bool { return k.states[i].index > index })-1]
}

// next adds the state of an entry, which begins as a copy of the last one.
func (k *space) next(index uint64) *etcdmodel.Model {
	next := k.states[len(k.states)-1]
	next.index = index
	next.Model = next.Clone()
	k.states = append(k.states, next)
	return k.newest()
}

func (o *replay) committed(e *oracle.CommittedEntry) {
	p := o.partition(e.Group)
	p.index = e.Entry.Index
	if e.Entry.Kind != raft.EntryNormal || e.Result.Status != machine.StatusOK || e.Result.Duplicate {
		return
	}
	switch c, err := machine.DecodeCommand(e.Entry.Data); {
	case err != nil:
	case c.Kind == machine.CmdKeyspace:
		o.execute(e, c.Keyspace)
	default:
		o.maintain(p, e.Entry.Index, &c)
	}
	for _, name := range o.names {
		o.follow(p, name)
	}
}

// follow completes the state that the last entry has added, if any.
func (o *replay) follow(p *partition, name string) {
	states := p.spaces[name].states
	s := &states[len(states)-1]
	if s.index != p.index {
		return
	}
	before := s.summary
	s.summary = p.reference.summary(name)
	watchable := s.FirstWatchable()
	if err := s.Follow(s.summary); err != nil {
		o.violate("summary", "after entry %d, %v", p.index, err)
	}
	if s.FirstWatchable() > watchable {
		o.count("automatic compactions", 1)
	}
	if s.summary.HistoryBytes < before.HistoryBytes {
		s.sweeps++
	}
	if before.Full && !s.summary.Full && before.Quota == s.summary.Quota {
		o.count("alarms cleared", 1)
	}
	if len(states)%auditEvery == 0 && p == o.partition(o.home[name]) {
		o.auditReplicas(name)
	}
}

func (o *replay) upgrade(p *partition) {
	p.reference.inBatch(p.reference.Upgrade)
	for _, name := range o.names {
		p.spaces[name].next(p.index).Upgrade()
		if p.reference.summary(name).HistoryBytes > 0 {
			o.count("upgrades with a history", 1)
		}
	}
}

// maintain executes the commands that concern all keyspaces of a partition.
func (o *replay) maintain(p *partition, index uint64, c *machine.Command) {
	switch {
	case c.Kind == machine.CmdRaiseLevel:
		p.level = max(p.level, c.Seq)
		p.reference.Level = p.level
		if p.level >= feature.LevelQuotas && !p.reference.Upgraded {
			o.upgrade(p)
		}
	case c.Kind == machine.CmdEndRestore && !p.restored:
		// The backups of the simulation have no keyspaces, and clients wait for the restore.
		p.restored = true
		if p.level < feature.LevelKeyspaces {
			return
		}
		wall := min(c.Seq, machine.MaxRestoreBase)
		p.reference.inBatch(func(w keyspace.Writer) error { return p.reference.Raise(wall, c.Session, p.reference.now, w) })
		for _, name := range o.names {
			p.spaces[name].next(index).StartAt(p.reference.Floor(0, wall))
		}
	case c.Kind == machine.CmdAdvanceLeaseTime:
		budget := int(min(c.Acked-1, uint64(o.maxSweep)))
		p.reference.advance(min(time.Duration(c.Seq), machine.MaxAdvance), budget)
		for _, name := range o.names {
			k := p.spaces[name]
			for _, id := range k.next(index).Advance(p.reference.now.Lease, budget) {
				o.checkExpiry(name, id, k.terms[id])
			}
		}
	}
}

// checkExpiry requires that a lease has lasted for its TTL in real time (ETCD-4).
func (o *replay) checkExpiry(name string, id int64, t term) {
	o.count("leases expired", 1)
	if lasted := o.run.World.Now().Sub(t.began); float64(lasted)*(1+float64(o.run.Plan.FastestClock())/1e6) < float64(t.ttl) {
		o.violate("lease/early", "lease %d of keyspace %q expired %v after a client asked for a TTL of %v", id, name, lasted, t.ttl)
	}
}

// execute executes a write, and compares the reply with the store's.
func (o *replay) execute(e *oracle.CommittedEntry, part *machine.KeyspacePart) {
	w := o.writes[string(part.Request)]
	switch {
	case w == nil || w.keyspace != string(part.Name):
		o.violate("write/unknown", "entry %d has a command for keyspace %q that no client has sent", e.Entry.Index, part.Name)
		return
	case w.reply != nil:
		o.violate("write/twice", "entry %d executes %v again", e.Entry.Index, w)
	case w.failed:
		o.violate("write/failed", "entry %d executes %v, which has failed", e.Entry.Index, w)
	}
	k := o.spaceIn(e.Group, w.keyspace)
	w.reply = k.next(e.Entry.Index).Apply(w.command)
	o.partition(e.Group).reference.execute(part)
	if w.reply.Failure == etcdpb.Failure_QUOTA_EXCEEDED {
		o.count("writes beyond the quota", 1)
	}
	for _, l := range w.reply.Leases {
		k.terms[l.ID] = term{time.Duration(l.TTL) * time.Second, w.began}
	}
	o.count("commands executed", 1)
	o.compare("entry", w, decode(e.Result.Ops[0].Value), w.reply)
}

// checkWrite checks the outcome of a write. An entry is committed before any client hears of it.
func (o *replay) checkWrite(w *write, done *core.Completion) {
	w.failed = done.Outcome == core.Failed
	switch {
	case w.failed && w.reply != nil:
		o.violate("write/failed", "%v has failed, but was executed: %v", w, done.Err)
	case done.Outcome != core.OK:
	case w.reply == nil:
		o.violate("write/lost", "%v was acknowledged, but not executed", w)
	default:
		o.compare("write/reply", w, decode(done.Result.Value), w.reply)
	}
}

// checkRead requires that a read was linearizable, and returns the state that it must have seen.
// committed is what Oracle.Committed returned when the read began.
func (o *replay) checkRead(name string, committed []uint64, r *core.Result) *etcdmodel.Model {
	o.count("reads checked", 1)
	o.run.Oracle.ObserveRead(committed, r.Partition, r.Index)
	return o.spaceIn(r.Partition, name).at(r.Index).Model
}

func (o *replay) compare(aspect string, request fmt.Stringer, got, want proto.Message) {
	if !proto.Equal(got, want) {
		o.violate(aspect, "the response to %v is {%v}, but the model has {%v}", request, got, want)
	}
}

// unexpired describes a lease with a short TTL that still exists, or returns "".
func (o *replay) unexpired() string {
	for _, name := range o.names {
		k := o.space(name)
		ids := k.newest().Leases()
		if i := slices.IndexFunc(ids, func(id int64) bool { return k.terms[id].ttl < time.Minute }); i >= 0 {
			return fmt.Sprintf("lease %d of keyspace %q has not expired", ids[i], name)
		}
	}
	return ""
}

func encode(m proto.Message) []byte {
	encoded, err := proto.Marshal(m)
	if err != nil {
		panic("workload: encoding a request to a keyspace: " + err.Error())
	}
	return encoded
}

func decode(encoded []byte) *etcdpb.Reply {
	reply := &etcdpb.Reply{}
	if proto.Unmarshal(encoded, reply) != nil {
		panic("workload: the reply of a keyspace does not decode")
	}
	return reply
}
