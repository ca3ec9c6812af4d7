package sim

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/coverage"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
)

// Options change what is recorded of a run, but never its execution.
type Options struct {
	// Sink receives the trace; nil for none.
	Sink func(netsim.Event)
	// Sent is called for each message when it is sent; may be nil. It must not change the message.
	// The trace has its end, with the same sender, receiver and ordinal.
	Sent func(now time.Duration, m *netsim.Message)
	// Look is called every LookEvery of virtual time until healing; may be nil. It must not change
	// the cluster.
	Look      func(now time.Duration, c *cluster.Cluster)
	LookEvery time.Duration
	// Events receives the log of events; may be nil.
	Events *events.Log
	// Seen receives the abstract states of the cluster; may be nil.
	Seen coverage.Seen
	// FaultBegan is called for each fault when it begins; may be nil.
	FaultBegan func(FaultBegan)
	// Restores is called before the cluster that a backup is restored into begins, again at time 0;
	// may be nil.
	Restores func()
	// Mute names oracles (verdict.Violation.Oracle) whose violations are ignored.
	Mute func(oracle string) bool
	// Linear bounds the check of the history. Lower bounds than the defaults may leave it
	// undecided.
	Linear linear.Options
}

// Result is a finished run.
type Result struct {
	Plan *plan.Plan
	// Restored is the plan of the cluster that a backup was restored into, or nil. If it is set,
	// History and Linear belong to that cluster.
	Restored *plan.Plan
	Verdict  verdict.Verdict
	History  *history.History
	Linear   *linear.Result
	// Transactions is nil if the run had none.
	Transactions *txn.Result
	TraceHash    uint64
	// Virtual is how long the run was in virtual time.
	Virtual time.Duration
	// HealedAt is when all faults ended: at Plan.HealAt, or later after overtime. It is 0 if the
	// run ended before that.
	HealedAt time.Duration
	Events   uint64
	// Undecided are the checks that reached their bounds, and Requirements are what the evidence
	// must show for the run to be conclusive.
	Undecided    []string
	Requirements []verdict.Requirement
	// exported is the input of the second cluster, or nil.
	exported any
}

// auditEvery is the number of acknowledged writes between two audits of durable bytes. An audit
// costs as much as several hundred events.
const auditEvery = 16

// runner is one run in progress.
type runner struct {
	plan     *plan.Plan
	world    *netsim.World
	cluster  *cluster.Cluster
	oracle   *oracle.Oracle
	clients  *workload.Run
	nemesis  *nemesis
	observer *observer

	violations []verdict.Violation
	evidence   verdict.Evidence
	began      func(FaultBegan)
	mute       func(oracle string) bool
	// drawn has the effects until healing; nil before.
	drawn *drawn
	// committed is what every member of a group must reach after healing.
	committed map[raft.GroupID]uint64
}

// Execute runs a plan, which must be valid, and checks the run. If the run was sound, the plan of
// the cluster that a backup is restored into runs next, starting at time 0 again.
func Execute(p *plan.Plan, o Options) *Result {
	first := execute(p, o, sabotage{}, nil)
	if p.Restored == nil || first.exported == nil || !Sound(&first.Verdict) {
		return first
	}
	if o.Restores != nil {
		o.Restores()
	}
	if o.Events != nil {
		o.Events.Reset()
	}
	return first.then(execute(p.Restored, o, sabotage{}, first.exported))
}

// sabotage disables effects, so that tests can see that the verdict then is not pass.
type sabotage struct {
	// kinds do nothing.
	kinds map[plan.FaultKind]bool
	// world removes what the plan asks for; may be nil.
	world func(*netsim.Config)
}

// execute executes the plan of one cluster. imported is nil for the first cluster.
func execute(p *plan.Plan, o Options, s sabotage, imported any) *Result {
	cfg := worldConfig(p)
	if s.world != nil {
		s.world(&cfg)
	}
	r := &runner{plan: p, world: netsim.New(p.Seed, cfg), oracle: oracle.New(auditEvery), began: o.FaultBegan, mute: o.Mute, committed: map[raft.GroupID]uint64{}}
	r.oracle.Mute = o.Mute
	r.world.Sink = o.Sink
	r.oracle.Report = func(v *verdict.Violation) {
		r.violations = append(r.violations, *v)
		r.world.Stop()
	}
	r.world.OnPanic = r.panicked
	watcher := cluster.Watcher(r.oracle)
	if r.observer = observe(r.world, o.Events, r.oracle); r.observer != nil {
		watcher = r.observer
	}
	var seer *coverage.Watcher
	if o.Seen != nil {
		seer = coverage.Watch(watcher, o.Seen)
		watcher = seer
	}
	checkers := &rules.Watcher{Watcher: watcher}
	r.cluster = cluster.New(r.world, p, checkers)
	seer.Of(r.cluster)
	r.oracle.Watch(r.cluster)
	r.nemesis = newNemesis(r)
	r.nemesis.inert = s.kinds
	r.nemesis.lulls = lulls{nemesis: r.nemesis, nodes: cfg.Link, clients: *cfg.ClientLink}
	if r.observer != nil {
		r.world.AfterEvent = r.nemesis.recordFirstEffects
	}
	r.oracle.MayFail = r.nemesis.diskFailing
	r.world.OnSend = r.nemesis.sent
	if o.Sent != nil {
		r.world.OnSend = func(m *netsim.Message) {
			r.nemesis.sent(m)
			o.Sent(time.Duration(r.world.Now()), m)
		}
	}
	r.oracle.Damaged = r.nemesis.lostCopy
	r.oracle.Forced = func(number int) bool { return r.nemesis.forced[number] }
	r.world.OnBoot = r.booted
	r.cluster.OnDamage = r.nemesis.discardLater
	r.addRules(checkers)
	if imported != nil {
		r.oracle.Restored()
	}
	r.clients = workload.New(workload.Config{
		World: r.world, Plan: p, Cluster: r.cluster, Oracle: r.oracle, Imported: imported, Abort: r.abort, Violate: r.violate,
		Acknowledged: r.nemesis.acknowledged, SessionOpened: r.nemesis.opened, StrayAnswered: r.nemesis.strayed,
	}, all.Workloads)
	if err := r.cluster.Start(); err == nil {
		r.phases(&o)
	}
	checkers.End()
	exported := r.export()
	res := r.check(o.Linear)
	res.exported = exported
	return res
}

// phases runs the phases of the plan.
func (r *runner) phases(o *Options) {
	r.clients.Start()
	r.nemesis.schedule()
	for at := o.LookEvery; o.Look != nil && at < r.plan.HealAt; at += o.LookEvery {
		if !r.world.RunUntil(env.Instant(at)) {
			return
		}
		o.Look(at, r.cluster)
	}
	if !r.world.RunUntil(env.Instant(r.plan.HealAt)) || !r.nemesis.repeater.overtime() {
		return
	}
	r.nemesis.heal()
	r.clients.Final()
	limit := r.world.Now().Add(recoveryBound(r.plan))
	for r.clients.Pending() != 0 && r.world.Now() < limit {
		if !r.world.RunUntil(min(limit, r.world.Now().Add(50*time.Millisecond))) {
			return
		}
	}
	for repair := (repairing{}); repair.inProgress(r); {
		if !r.pass(100 * time.Millisecond) {
			return
		}
	}
	if !r.removedLeaderRemains() {
		r.checkRecovered()
		r.maintain()
	}
	r.oracle.Finish()
}

// checkRecovered requires that the clients have finished, and that the cluster is repaired.
func (r *runner) checkRecovered() {
	if late := r.clients.Unfinished(); late != "" {
		r.violate(verdict.Violationf(verdict.OracleLiveness, "no-progress-after-healing",
			"%v after everything was healed %s", recoveryBound(r.plan), late))
	} else if n := r.clients.Pending(); n > 0 {
		r.violate(verdict.Violationf(verdict.OracleLiveness, "operations-without-end",
			"%v after everything was healed %d operations have not ended, though they have deadlines", recoveryBound(r.plan), n))
	}
	if missing := r.unrepaired(); missing != "" {
		r.violate(verdict.Violationf(verdict.OracleLiveness, "not-repaired",
			"%v after everything was healed %s", time.Duration(r.world.Now())-r.nemesis.healedAt, missing))
	}
}

// recoveryBound returns how long the clients may take after healing. It allows for several
// elections and retries with the plan's own timeouts, and for whatever the workloads add.
func recoveryBound(p *plan.Plan) time.Duration {
	s := &p.Settings
	bound := 10*time.Second + 40*s.ElectionTimeout + 4*s.OperationTimeout
	if p.Sharded() {
		bound += 2 * p.Sharding.ExpectFor // until the partitions are created, perhaps by a second driver
	}
	for w := range plan.Workloads[plan.RecoveryExtender] {
		bound += w.RecoveryTime(p)
	}
	return bound
}

// abort reports a violation and ends the run.
func (r *runner) abort(v *verdict.Violation) {
	r.violate(v)
	r.world.Stop()
}

func (r *runner) violate(v *verdict.Violation) {
	v.At = int64(r.world.Now())
	r.violations = append(r.violations, *v)
}

// panicked turns a panic of a node or client into a violation.
func (r *runner) panicked(p *netsim.Process, value any, stack []byte) {
	r.abort(verdict.Violationf(OracleCrash, panicAspect(value), "process %d panicked: %v\n%s", p.ID(), value, stack))
}

// panicAspect is the message of a panic without numbers.
func panicAspect(value any) string {
	text := []byte(fmt.Sprint(value))
	out := text[:0]
	for _, c := range text {
		switch {
		case c == '\n':
			return string(out)
		case c >= '0' && c <= '9':
			continue
		}
		out = append(out, c)
	}
	return string(out[:min(len(out), 80)])
}

// booted is called for each start of a process. A start that fails without cause is a violation.
func (r *runner) booted(p *netsim.Process, err error) {
	if err == nil || r.nemesis.mayNotBoot(p) {
		return
	}
	r.abort(verdict.Violationf("recovery", "does-not-start", "process %d cannot start: %v", p.ID(), err))
}

func worldConfig(p *plan.Plan) netsim.Config {
	cfg := netsim.DefaultConfig()
	n, d := &p.Network, &p.Disk
	cfg.Link = netsim.LinkConfig{
		Delay: netsim.Dist{Base: n.DelayBase, Jitter: n.DelayJitter, Tail: n.Tail, TailMax: n.TailMax},
		Loss:  n.Loss, Duplicate: n.Duplicate, FIFO: n.FIFO,
	}
	client := cfg.Link
	// A client's stream never duplicates a request, and the client relies on that. Retries produce
	// enough duplicates.
	client.Duplicate = 0
	client.BytesPerSecond = p.Costs.ClientBytesPerSecond
	cfg.ClientLink = &client
	cfg.Link.BytesPerSecond = p.Costs.LinkBytesPerSecond
	cfg.Link.SharedBandwidth = p.Costs.LinkBytesPerSecond > 0
	cfg.Lanes[env.LaneWAL].BytesPerSecond = p.Costs.DiskBytesPerSecond
	cfg.Lanes[env.LaneWAL].Run = netsim.Dist{Base: d.FsyncBase, Jitter: d.FsyncJitter, Tail: d.StallChance, TailMax: d.StallMax}
	cfg.Lanes[env.LaneApply].Run = netsim.Dist{Jitter: d.ApplyJitter}
	cfg.InputsPerTurn = p.Quirks.Crowd
	return cfg
}
