package leases

import (
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// Oracle requires that no key expires early. A key that never expires keeps the run from ending,
// which is a liveness violation.
const Oracle = "leases"

func (definition) Oracles() []string { return []string{Oracle} }

type driver struct {
	run *workload.Run
	// expired counts the keys that were seen to expire. violation is the first early expiry.
	expired   int64
	violation *verdict.Violation
}

func (definition) NewDriver(r *workload.Run) workload.Driver { return &driver{run: r} }

func (d *driver) Start() {
	for i, k := range Workload.Of(d.run.Plan) {
		t := &trackedKey{spec: k, driver: d, renewalsLeft: k.Renewals, id: netsim.Derive(d.run.Plan.Seed, "lease", uint64(i)) | 1<<63}
		d.run.AddWork() // until the key is gone
		d.run.World.At(env.Instant(k.At), func() { t.next(core.Put) })
	}
}

// Check implements workload.Checker.
func (d *driver) Check(evidence *verdict.Evidence) *verdict.Violation {
	evidence.Add("keys expired", d.expired)
	return d.violation
}

// trackedKey follows a key from its write to its expiry.
type trackedKey struct {
	spec   Key
	driver *driver
	// id is the random id of the key's lease.
	id uint64
	// aliveUntil is the earliest time at which the key may expire: one TTL after the call of the
	// last acknowledged write or renewal. It is 0 if the key may never have been written.
	aliveUntil   env.Instant
	renewalsLeft int
	// scheduled numbers the steps, and started is the last step that the client has started.
	scheduled, started int
}

// Bits of trackedKey.id select variants.
const (
	// byExpire: the key has no lease, and is renewed with core.Expire.
	byExpire = 1 << iota
	// rewritten: the key is overwritten between the other operations, and must keep its TTL.
	rewritten
)

// writtenTwice is appended to the name of a key whose first command writes it twice.
const writtenTwice = "-twice"

// step is one operation on a key.
type step struct {
	*trackedKey
	kind  core.Kind
	began env.Instant
}

// lostStepTimeout is how long it takes to notice that a client crashed before it started a step.
const lostStepTimeout = time.Second

// next schedules the next step.
func (t *trackedKey) next(kind core.Kind) {
	run := t.driver.run
	t.scheduled++
	number := t.scheduled
	run.World.After(lostStepTimeout, func() {
		if t.scheduled == number && t.started != number {
			t.next(kind)
		}
	})
	run.Inject(t.spec.Client, func(c *workload.Client) {
		if t.scheduled != number {
			run.DoneWork()
			return
		}
		t.started = number
		op := t.operation(kind)
		op.Deadline = c.Deadline()
		s := &step{t, kind, run.World.Now()}
		c.Begin(s)
		c.Submit(s, op)
	})
}

// operation returns the operation of a step in the key's variant.
func (t *trackedKey) operation(kind core.Kind) core.Op {
	op, ttl := core.Op{Kind: kind, Key: []byte(t.spec.Key)}, t.spec.TTL
	twice := t.spec.Renewals == 0 && t.id&rewritten != 0
	if twice {
		op.Key = append(op.Key, writtenTwice...)
	}
	switch {
	case kind == core.KeepLease && t.id&byExpire != 0:
		op.Kind, op.TTL = core.Expire, ttl
	case kind == core.KeepLease:
		op.Lease = t.id
	case kind == core.CASValue: // succeeds only while the key exists
		op.KeepTTL = true
	case kind == core.Put && twice: // only the second TTL may count
		op.Kind, op.Items = core.Batch, []core.Item{
			{Kind: core.Put, Key: op.Key, TTL: time.Millisecond}, {Kind: core.Expire, Key: op.Key, TTL: ttl},
		}
	case kind == core.Put && (t.spec.Renewals == 0 || t.id&byExpire != 0):
		op.TTL = ttl
	case kind == core.Put:
		op.Kind, op.Items = core.Batch, []core.Item{
			{Kind: core.BeginLease, Key: op.Key, Lease: t.id, TTL: ttl}, {Kind: core.Put, Key: op.Key, Lease: t.id},
		}
	}
	return op
}

// Complete implements workload.Call. It checks the result and schedules the next step.
func (s *step) Complete(_ *workload.Client, d *core.Completion) bool {
	run := s.driver.run
	ok := d.Outcome == core.OK && !d.Result.ConditionFailed
	if s.kind == core.KeepLease {
		ok = ok && d.Result.Applied
	}
	now := run.World.Now()
	switch {
	case s.kind == core.CASValue:
	case s.kind == core.Put && d.Outcome == core.Failed:
		run.DoneWork() // for example because the cluster's feature level has no leases
		return true
	case s.kind != core.Get && ok:
		s.aliveUntil = s.began.Add(minLifetime(run.Plan, s.spec.TTL))
	case s.kind == core.KeepLease && d.Outcome == core.OK && now < s.aliveUntil:
		s.expiredEarly("its lease had expired")
	case s.kind == core.Get && ok && !d.Result.Found:
		if now < s.aliveUntil {
			s.expiredEarly("it was gone")
		}
		s.driver.expired++
		run.DoneWork()
		return true
	}
	kind := core.Get
	if s.kind != core.KeepLease && s.renewalsLeft > 0 && now < env.Instant(run.Plan.HealAt) {
		kind = core.KeepLease
		s.renewalsLeft--
	} else if s.kind == core.Get && s.id&rewritten != 0 {
		kind = core.CASValue
	}
	run.World.After(s.spec.TTL/6, func() { s.next(kind) })
	return true
}

// Abandon implements workload.Call.
func (s *step) Abandon(c *workload.Client) { s.Complete(c, &core.Completion{Outcome: core.Unknown}) }

func (t *trackedKey) expiredEarly(how string) {
	if d := t.driver; d.violation == nil {
		d.violation = verdict.Violationf(Oracle, "early", "key %q must not expire before %v, but at %v %s",
			t.spec.Key, time.Duration(t.aliveUntil), time.Duration(d.run.World.Now()), how)
	}
}
