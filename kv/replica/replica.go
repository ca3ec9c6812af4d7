package replica

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/kv/watch"
	"github.com/holdfastdb/holdfast/raft"
)

// Config is fixed for the lifetime of a Replica.
type Config struct {
	Raft raft.Config
	// MaxApplyBytes bounds the entries of one apply job. A job applies at least one entry.
	MaxApplyBytes int
	// ApplyDelay is how long a follower may delay committed entries in order to apply them in
	// larger batches; 0 disables the delay. It is capped at the election timeout, because a new
	// leader has to apply those entries before it can respond to clients.
	ApplyDelay time.Duration
	// MaxWaitingReads bounds the pending reads. It must not exceed Raft.MaxPendingReads, so that
	// the Raft core never drops reads out of order.
	MaxWaitingReads int
	// CompactBytes is the size of the entries that are applied between two flushes of the engine.
	// After each flush the log is compacted up to the previous flush. 0 disables compaction.
	CompactBytes int
	// SharedFlush leaves it to the node to flush the engine, for all its replicas at once (see
	// Compactor.BeginFlush).
	SharedFlush bool
	// Snapshots limits the transfers of Raft snapshots.
	Snapshots transfer.Limits
	Limits    Limits
	Watch     watch.Limits
}

// Replica is one replica of one partition. It proposes writes, serves reads and applies committed
// entries, and calls its parts in the right order.
type Replica struct {
	core
	cfg     Config
	node    Node
	log     LogReader
	machine *machine.Machine

	writes writeQueue
	// appended are the writes whose entries are in the log, sorted by index. They were proposed in
	// appendedTerm.
	appended     fifo[appendedWrite]
	appendedTerm uint64
	reads        readState

	// machineState is the state after the last finished apply job.
	machineState
	// applying is set while job owns machine. applySince is when the job was submitted.
	applying   bool
	applySince env.Instant
	job        applyJob
	// fetching is set while entries to apply are read back from the log. fetched holds those
	// entries until they are applied.
	fetching bool
	fetched  []raft.Entry

	applyDelay applyDelay
	replay     replay
	freshness  freshness
	stuck      stuckWatch
	barrier    Barrier
	pinned     PinnedReads
	lockWait   lockWaiters
	leaseClock leaseClock
	levels     Levels
	membership Membership
	compactor  Compactor
	sender     SnapshotSender
	receiver   SnapshotReceiver
	watches    *watch.Hub
	hashes     HashChecker
	digester   Digester
}

// New starts a replica from its recovered state. restored.Applied is ignored, because the state
// machine knows its applied index. If the log and the state machine contradict each other, the
// error wraps ErrDamaged. If the state machine has failed, the replica starts halted.
func New(cfg Config, restored raft.Restored, m *machine.Machine, log LogReader, node Node, now env.Instant) (*Replica, error) {
	if cfg.MaxWaitingReads > cfg.Raft.MaxPendingReads {
		return nil, fmt.Errorf("partition %d: MaxWaitingReads (%d) must not exceed Raft.MaxPendingReads (%d)",
			cfg.Raft.Group, cfg.MaxWaitingReads, cfg.Raft.MaxPendingReads)
	}
	mark, err := reconcile(cfg.Raft.Group, &restored, m)
	if err != nil {
		return nil, err
	}
	rf, err := raft.New(cfg.Raft, restored, time.Duration(now))
	if err != nil {
		return nil, fmt.Errorf("partition %d: %w", cfg.Raft.Group, err)
	}
	if mark != nil {
		if err := rf.Restore(time.Duration(now), *mark); err != nil {
			return nil, damaged(cfg.Raft.Group, "the snapshot at entry %d that was installed: %v", mark.Index, err)
		}
	}
	r := &Replica{
		core: core{raft: rf, now: now, group: cfg.Raft.Group, id: cfg.Raft.ID, electionTimeout: cfg.Raft.ElectionTimeout, limits: cfg.Limits},
		cfg:  cfg, node: node, log: log, machine: m, machineState: stateOf(m),
	}
	r.health = node.Health()
	r.job.replica = r
	r.connectParts(restored.Tail)
	r.beginReplay(now)
	if err = m.Failed(); err == nil {
		err = r.receiver.adoptLeftover(m)
	}
	if err != nil && !IsDamage(err) {
		return nil, err
	}
	if err != nil {
		r.cannotApply(err)
	}
	return r, nil
}

// connectParts gives each part its dependencies. tail holds the newest entries of the log.
func (r *Replica) connectParts(tail []raft.Entry) {
	c, state, cfg := &r.core, &r.machineState, &r.cfg
	host := &boundNode{r.node, r}
	r.writes = writeQueue{core: c, maxBytes: 2 * cfg.Raft.MaxUncommittedBytes}
	r.applyDelay = applyDelay{core: c, delay: cfg.ApplyDelay, until: env.Never}
	r.barrier = Barrier{core: c, state: state, reads: r, pause: pause{until: env.Never}}
	r.pinned = PinnedReads{core: c, readState: &r.reads, admit: r.admit}
	r.lockWait = lockWaiters{core: c, writeQueue: &r.writes, readState: &r.reads}
	r.leaseClock = leaseClock{core: c, state: state, levels: &r.levels}
	r.levels = Levels{core: c, state: state}
	r.membership = Membership{core: c}
	r.hashes = HashChecker{core: c, host: host}
	r.digester = Digester{core: c, state: state, host: host}
	r.sender = SnapshotSender{core: c, host: host, limits: cfg.Snapshots, seed: cfg.Raft.Seed}
	r.receiver = SnapshotReceiver{
		core: c, host: host, chunkBytes: cfg.Snapshots.ChunkBytes,
		protocol: transfer.NewReceiver(r.group, r.id, cfg.Snapshots),
	}
	r.receiver.installed, _ = r.machine.Installed()
	r.compactor = Compactor{
		core: c, state: state, host: host, engine: r.machine, snapshots: &r.sender,
		interval: cfg.CompactBytes, sharedFlush: cfg.SharedFlush,
		logUsage: newLogUsage(r.raft.FirstIndex()-1, r.applied, tail, cfg.CompactBytes),
	}
	source := &watchSource{core: c, Journal: r.machine.Journal(), state: state, usage: &r.compactor.logUsage, log: r.log, host: host}
	r.watches = watch.NewHub(source, source, cfg.Watch)
}

// ID returns the replica's id.
func (r *Replica) ID() raft.ReplicaID { return r.id }

// Group returns the partition's Raft group.
func (r *Replica) Group() raft.GroupID { return r.group }

// Raft returns the Raft core for inspection. Callers must not change it.
func (r *Replica) Raft() *raft.Raft { return r.raft }

// Now returns the latest time that the replica was given.
func (r *Replica) Now() env.Instant { return r.now }

// Barrier returns the part that pauses writes for cluster snapshots.
func (r *Replica) Barrier() *Barrier { return &r.barrier }

// PinnedReads returns the part that reads the state at exactly the commit index.
func (r *Replica) PinnedReads() *PinnedReads { return &r.pinned }

// Levels returns the part that raises the group's feature level.
func (r *Replica) Levels() *Levels { return &r.levels }

// Membership returns the part that changes the group's members and transfers its leadership.
func (r *Replica) Membership() *Membership { return &r.membership }

// Hashes returns the part that compares state hashes with the other replicas.
func (r *Replica) Hashes() *HashChecker { return &r.hashes }

// Digester returns the part that computes a checksum of all records.
func (r *Replica) Digester() *Digester { return &r.digester }

// Compactor returns the part that flushes the engine and compacts the log.
func (r *Replica) Compactor() *Compactor { return &r.compactor }

// SnapshotSender returns the part that sends Raft snapshots to followers.
func (r *Replica) SnapshotSender() *SnapshotSender { return &r.sender }

// SnapshotReceiver returns the part that receives Raft snapshots from the leader.
func (r *Replica) SnapshotReceiver() *SnapshotReceiver { return &r.receiver }

// Watches returns the replica's watches. Callers only add watches; the replica drives the hub.
func (r *Replica) Watches() *watch.Hub { return r.watches }

// Transfers returns the Raft snapshots that this replica is sending or receiving.
func (r *Replica) Transfers() []Transfer {
	return r.receiver.appendTransfer(r.sender.transfers())
}

// Idle reports whether no job of the replica is in progress, so that its data may be replaced.
func (r *Replica) Idle() bool {
	return !r.applying && !r.fetching && r.compactor.idle() && r.sender.idle() && r.receiver.idle() && r.watches.Idle() &&
		r.digester.idle()
}

// Stopped reports whether Stop was called.
func (r *Replica) Stopped() bool { return r.stopped }

// Deadline returns when the next Tick is due.
func (r *Replica) Deadline() env.Instant {
	if r.stopped {
		return env.Never
	}
	return min(env.Instant(r.raft.Deadline()), r.applyDelay.deadline(r.applying), r.sender.deadline(), r.receiver.deadline(),
		r.grantDeadline(), r.barrier.until, r.watches.Deadline(), r.leaseClock.deadline(r.barrier.active() || r.halt.damage != nil), r.lockWait.deadline(),
		r.digester.deadline())
}

// Tick advances the time.
func (r *Replica) Tick(now env.Instant) {
	r.advance(now)
	if !r.stopped {
		r.raft.SetWriteLatency(r.health.QuorumWriteLatency(now, r.voterNodes))
		r.raft.Tick(time.Duration(now))
	}
}

// Receive handles a Raft message from a peer.
func (r *Replica) Receive(now env.Instant, m raft.Message) {
	r.advance(now)
	if r.stopped {
		return
	}
	r.raft.Receive(time.Duration(now), m)
	if m.From == r.raft.Leader() && m.Term == r.raft.Term() {
		r.freshness.observe(now, &m)
		r.freshness.update(r.raft, r.applied)
	}
}

// Wake ends the quiescence of an idle group. If a node that the group depends on has fallen silent,
// heard is when that node was last heard from; otherwise it is now (see raft.Raft.WakeSilent).
func (r *Replica) Wake(now, heard env.Instant) {
	r.advance(now)
	if !r.stopped {
		r.raft.WakeSilent(time.Duration(now), time.Duration(heard))
	}
}

// SuspectLeader reports that the leader's process has probably exited. heard is when the leader's
// node was last heard from (see raft.Raft.SuspectLeader).
func (r *Replica) SuspectLeader(now, heard env.Instant) {
	r.advance(now)
	if !r.stopped {
		r.raft.SuspectLeader(time.Duration(now), time.Duration(heard))
	}
}

// Persisted reports that the log writes up to seq are durable.
func (r *Replica) Persisted(seq uint64) {
	if !r.stopped {
		r.raft.Persisted(seq)
	}
}

// Turn ends a turn of the event loop: it acts on everything that was passed in since the last turn.
func (r *Replica) Turn(now env.Instant) {
	r.advance(now)
	if r.stopped {
		return
	}
	r.membership.leaveIfWithdrawn(now)
	r.membership.turn(now)
	if r.lockWait.any() {
		r.lockWait.expire(now)
	}
	r.leaseClock.observe(now)
	if r.halt.damage == nil {
		r.propose(now)
	}
	r.requestReadIndex(now)
	out := r.raft.Output()
	if out.ConfigChanged {
		r.node.ConfigChanged(r)
	}
	for i := range out.Messages {
		r.node.Send(&out.Messages[i])
	}
	if out.HasPersist {
		r.node.Persist(r, out.Persist)
	}
	for _, f := range out.Fetches {
		r.node.Submit(r, env.LaneFetch, &peerFetch{replica: r, term: r.raft.Term(), fetch: f})
	}
	r.settleReads(&out)
	r.expireGranted(now)
	if r.halt.damage != nil {
		r.dropRequests()
	}
	if !r.leadsIn(r.appendedTerm) {
		r.abandonAppended()
	}
	r.sender.update(&out)
	r.sender.turn(now)
	r.receiver.turn(now)
	r.digester.turn(now)
	r.startApply(now)
	r.watches.Turn(now)
	r.compactor.startFlush()
	if now >= r.stuck.nextCheck {
		r.watchProgress(now)
	}
	r.raft.SetUnfit(r.health.Stalled() || r.machineHangs(now) || r.membership.tooFullToLead() || now < r.stuck.yieldUntil)
	r.raft.SetWriteLatency(r.health.QuorumWriteLatency(now, r.voterNodes))
}

// Stop ends the replica. Pending requests end with their true outcome, and later requests are
// rejected (REP-15).
func (r *Replica) Stop() {
	if r.stopped {
		return
	}
	r.stopped = true
	r.writes.dropAll(Stopped)
	r.abandonAppended()
	r.barrier.lift()
	r.lockWait.stop()
	r.pinned.dropAll(Stopped)
	r.reads.dropAll(Stopped)
	r.watches.Stop()
	r.sender.stop()
	r.receiver.stop()
	r.digester.stop()
}
