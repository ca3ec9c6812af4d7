package rafttest

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/raft"
)

// maxRounds bounds the rounds until a cluster settles. Beyond it the core is in a loop.
const maxRounds = 10_000

// Cluster is a group of replicas with their messages, disks and clock, all as data. It only changes
// by calls. It is not safe for concurrent use. Create it with New.
type Cluster struct {
	now      time.Duration
	replicas []*replica
	mail     []raft.Message
	trace    strings.Builder
	audit    audit
	spec     specification
	err      error
}

type replica struct {
	id  raft.ReplicaID
	cfg raft.Config
	// core is nil while the replica is down.
	core    *raft.Raft
	disk    Disk
	pending []raft.Persist
	manual  bool
	cut     bool
	fetches []raft.Fetch
	// sendings are the followers that wait for a snapshot from this replica.
	sendings []raft.ReplicaID
	shown    shown
}

// shown is the state that the trace last showed.
type shown struct {
	role         raft.Role
	term, commit uint64
	leader       raft.ReplicaID
	config       string
	quiescent    bool
}

// DefaultConfig is a configuration for n replicas with all production features, large limits and
// round timeouts.
func DefaultConfig(n int) raft.Config {
	c := raft.Config{
		Group: 1, Seed: 1, HeartbeatInterval: 20 * time.Millisecond, ElectionTimeout: 100 * time.Millisecond,
		PreVote: true, CheckQuorum: true, MaxAppendBytes: 1 << 20, MaxInflightAppends: 64, MaxInflightBytes: 1 << 20,
		MaxUncommittedBytes: 1 << 20, MaxCacheBytes: 1 << 20, MaxPendingReads: 100,
	}
	for i := range n {
		c.Voters = append(c.Voters, raft.ReplicaID(i+1))
	}
	return c
}

// New starts a replica with an empty disk for each voter of the configuration, with an ID and a
// Seed of its own. The Cluster is the Observer of each replica.
func New(cfg raft.Config) (*Cluster, error) {
	c := &Cluster{}
	c.attachSpecification()
	for _, id := range cfg.Voters {
		own := cfg
		own.ID, own.Seed = id, cfg.Seed*1000+uint64(id)
		c.replicas = append(c.replicas, &replica{id: id, cfg: own})
	}
	for _, p := range c.replicas {
		if err := c.start(p, math.MaxInt); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// start creates a core from the replica's disk.
func (c *Cluster) start(p *replica, tail int) error {
	p.disk.repair()
	p.cfg.Observer = observer{&c.spec, p.id}
	core, err := raft.New(p.cfg, p.disk.Restored(tail), c.now)
	if err != nil {
		return err
	}
	p.core, p.pending, p.fetches, p.sendings = core, nil, nil, nil
	p.shown = shown{term: core.Term(), config: core.Configuration().String()}
	c.settle(p)
	return nil
}

// find returns the replica, nil if there is none.
func (c *Cluster) find(id raft.ReplicaID) *replica {
	for _, p := range c.replicas {
		if p.id == id {
			return p
		}
	}
	return nil
}

func (c *Cluster) replica(id raft.ReplicaID) *replica {
	if p := c.find(id); p != nil {
		return p
	}
	panic(fmt.Sprintf("rafttest: there is no replica %d", id))
}

// running returns a replica that must be up.
func (c *Cluster) running(id raft.ReplicaID) *replica {
	p := c.replica(id)
	if p.core == nil {
		panic(fmt.Sprintf("rafttest: replica %d is down", id))
	}
	return p
}

// Raft returns the replica's core, nil while it is down. Inputs must go through the Cluster, or
// their outputs are lost.
func (c *Cluster) Raft(id raft.ReplicaID) *raft.Raft { return c.replica(id).core }

// Now returns the current time.
func (c *Cluster) Now() time.Duration { return c.now }

// Err returns the first violation of an invariant.
func (c *Cluster) Err() error { return c.err }

// Trace returns the events since the last call.
func (c *Cluster) Trace() string {
	s := c.trace.String()
	c.trace.Reset()
	return s
}

func (c *Cluster) say(format string, args ...any) { fmt.Fprintf(&c.trace, format+"\n", args...) }

// settle processes everything that the last input of a replica led to.
func (c *Cluster) settle(p *replica) {
	for range maxRounds {
		c.checkReplica(p)
		out := p.core.Output()
		c.showChanges(p)
		c.take(p, out)
		c.checkReplica(p)
		if p.manual || len(p.pending) == 0 {
			c.apply(p)
			c.checkGroup(p)
			return
		}
		c.complete(p, p.pending[len(p.pending)-1].Seq)
	}
	c.violate("%v does not settle", name(p.id))
}

// take carries out an Output.
func (c *Cluster) take(p *replica, out raft.Output) {
	for i := range out.Messages {
		c.post(p, &out.Messages[i])
	}
	if out.HasPersist {
		// The core reuses the slice.
		out.Persist.Entries = slices.Clone(out.Persist.Entries)
		p.pending = append(p.pending, out.Persist)
		verb := "writes"
		if p.manual {
			verb = "submits"
		}
		c.say("  %v %s %s", name(p.id), verb, persistText(&out.Persist))
	}
	for _, g := range out.Reads {
		c.auditGrant(p, g)
		c.say("  %v grants read %d at index %d", name(p.id), g.ID, g.Index)
	}
	for _, id := range out.DroppedReads {
		c.say("  %v drops read %d", name(p.id), id)
	}
	for _, f := range out.Fetches {
		p.fetches = append(p.fetches, f)
		c.say("  %v requests entries %d..%d from disk for %v", name(p.id), f.Lo, f.Hi, name(f.Peer))
	}
	for _, id := range out.Cancelled {
		p.sendings = slices.DeleteFunc(p.sendings, func(to raft.ReplicaID) bool { return to == id })
		c.say("  %v cancels the snapshot to %v", name(p.id), name(id))
	}
	for _, id := range out.Snapshots {
		p.sendings = append(p.sendings, id)
		c.say("  %v requests a snapshot for %v", name(p.id), name(id))
	}
}

// complete makes the writes up to seq durable and reports it.
func (c *Cluster) complete(p *replica, seq uint64) {
	for len(p.pending) > 0 && p.pending[0].Seq <= seq {
		p.disk.Write(p.pending[0])
		c.spec.written(p.id, &p.pending[0])
		p.pending = p.pending[1:]
	}
	p.core.Persisted(seq)
}

// apply applies what is applicable.
func (c *Cluster) apply(p *replica) {
	for next := p.core.Applied() + 1; next <= p.core.Applicable(); next++ {
		e := c.entry(p, next)
		c.auditApplied(p, e)
		c.say("  %v applies %s", name(p.id), entryText(&e))
		p.core.SetApplied(next)
	}
}

// entry returns an entry of the log, from memory or from disk.
func (c *Cluster) entry(p *replica, index uint64) raft.Entry {
	if p.core != nil {
		if es, ok := p.core.Slice(index, index, 1); ok {
			return es[0]
		}
	}
	return p.disk.at(index)
}

// Log returns the replica's log, durable or not; the durable one while it is down.
func (c *Cluster) Log(id raft.ReplicaID) []raft.Entry {
	p := c.replica(id)
	first, last := p.disk.Mark.Index+1, p.disk.last()
	if p.core != nil {
		first, last = p.core.FirstIndex(), p.core.LastIndex()
	}
	entries := make([]raft.Entry, 0, last+1-first)
	for i := first; i <= last; i++ {
		entries = append(entries, c.entry(p, i))
	}
	return entries
}

// Disk returns the replica's durable state.
func (c *Cluster) Disk(id raft.ReplicaID) Disk { return c.replica(id).disk }

// Pending returns the sequence numbers of the writes in progress, ascending.
func (c *Cluster) Pending(id raft.ReplicaID) []uint64 {
	var seqs []uint64
	for _, p := range c.replica(id).pending {
		seqs = append(seqs, p.Seq)
	}
	return seqs
}
