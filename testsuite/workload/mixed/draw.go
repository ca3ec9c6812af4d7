package mixed

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// KeyPrefix begins every key that Draw uses.
const KeyPrefix = "m/"

// taggedPrefix begins the keys that share a partition if the cluster has key tags.
const taggedPrefix = KeyPrefix + "{t}"

func (w definition) Draw(p *plan.Plan) {
	if s := netsim.NewStream(p.Seed, "plan/mixed"); s.IntN(2) == 0 {
		w.draw(p, s)
	}
}

// Ensure implements plan.Ensurer.
func (w definition) Ensure(p *plan.Plan) {
	if !w.In(p) {
		w.draw(p, netsim.NewStream(p.Seed, "plan/always-mixed"))
	}
}

// drawer draws the calls of one plan.
type drawer struct {
	*rand.Rand
	plan  *plan.Plan
	drawn []Call
	keys  []string
	// calls and steps list the names to draw from. A name occurs once for each unit of its weight.
	calls, steps []string
	// conditional is the probability that a put has a condition, and noSession that a call has no
	// session.
	conditional, noSession float64
	// serial makes values and deltas unique.
	serial int64
}

// draw adds bursts of calls. The calls of a burst overlap, and the pauses let keys expire.
func (w definition) draw(p *plan.Plan, s *rand.Rand) {
	if p.HealAt <= 0 {
		return
	}
	d := newDrawer(p, s)
	for range plan.Pick(s, 0, 1, 1, 2) {
		d.add(plan.Between(s, 0, p.HealAt/2), d.client(), d.watch())
	}
	roundTrip := 2*(p.Network.DelayBase+p.Network.DelayJitter) + p.Disk.FsyncBase + p.Disk.FsyncJitter
	if s.IntN(2) == 0 {
		d.loseSessions(d.calmInstant(), roundTrip)
	}
	if p.Sharded() && s.IntN(4) == 0 {
		d.relay(d.calmInstant(), roundTrip)
	}
	for n := len(d.drawn) + plan.Pick(s, 30, 60, 120); len(d.drawn) < n; {
		at, gap := plan.Pick(s, d.instant(), d.calmInstant(), d.calmInstant()), plan.Pick[time.Duration](s, 1, 4, 16)*roundTrip
		if len(p.Faults) > 0 && s.IntN(4) == 0 {
			at = max(0, plan.Pick(s, p.Faults...).At-plan.Between(s, 0, 4*gap))
		}
		for range 1 + s.IntN(12) {
			d.add(at, d.client(), d.call())
			at += plan.Between(s, 0, gap)
		}
	}
	w.Add(p, d.drawn...)
}

func (d *drawer) instant() time.Duration { return time.Duration(d.Int64N(int64(d.plan.HealAt))) }

// calmInstant returns a time at which the cluster is likely to serve requests: it has had time to
// bootstrap, and few faults are near. At a random time, most calls of a sharded cluster just fail.
func (d *drawer) calmInstant() (best time.Duration) {
	p, fewest := d.plan, math.MaxInt
	recovery := 4 * p.Settings.ElectionTimeout
	for range 8 {
		at, near := d.instant(), 0
		if at < 3*recovery || p.Upgrade != nil && at < p.Upgrade.RaiseAt {
			near += 2
		}
		for i := range p.Faults {
			if f := &p.Faults[i]; f.Kind.Class != plan.ClassClock && f.At < at+recovery && at < f.At+f.For+recovery {
				near++
			}
		}
		if near < fewest {
			best, fewest = at, near
		}
	}
	return best
}

func (d *drawer) client() int { return 1 + d.IntN(d.plan.Clients) }

// beforeHealing rounds a time, and limits it to the time of healing.
func (d *drawer) beforeHealing(at time.Duration) time.Duration {
	return min(at.Round(time.Microsecond), d.plan.HealAt)
}

func (d *drawer) add(at time.Duration, client int, c Call) {
	c.At, c.Client = d.beforeHealing(at), client
	d.drawn = append(d.drawn, c)
}

// loseSessions adds a burst whose responses are lost, and lets all sessions expire before the
// client retries. Random faults rarely end a session while the outcome of a write is in doubt.
func (d *drawer) loseSessions(at, roundTrip time.Duration) {
	p, client := d.plan, d.client()
	writeAll := func() Call {
		c := Call{Op: MultiPut}
		for _, key := range d.keys {
			c.Steps = append(c.Steps, Step{Op: Put, Key: key, Value: d.value()})
		}
		return c
	}
	jump := at + 10*roundTrip
	if jump >= p.HealAt {
		return
	}
	for _, before := range []time.Duration{4, 2} { // These calls open the sessions and find the leaders.
		d.add(max(0, at-before*p.Settings.ElectionTimeout-8*roundTrip), client, writeAll())
	}
	for range 1 + d.IntN(2) {
		c := writeAll()
		c.Op = Batch
		d.add(at+plan.Between(d.Rand, 0, 2*roundTrip), client, plan.Pick(d.Rand, c, c, d.call()))
	}
	p.Faults = append(p.Faults, plan.Fault{At: d.beforeHealing(at), For: jump - at, Kind: plan.DeafClient, Param: int64(client)})
	for node := 1; node <= p.Nodes; node++ {
		p.Faults = append(p.Faults, plan.Fault{
			At: d.beforeHealing(jump), Kind: plan.ClockJump, Targets: []int{node}, Param: 2 * p.Settings.SessionTTL.Milliseconds(),
		})
	}
	p.SortFaults()
}

// relay adds a burst in which batches pass one value around among some keys, and other batches read
// those keys. A read that is not atomic finds the value twice, or not at all.
func (d *drawer) relay(at, roundTrip time.Duration) {
	keys := d.keys[:min(len(d.keys), plan.Pick(d.Rand, 2, 2, 3))]
	// A TTL makes the partition of its key the coordinator, so that the partitions take turns.
	ttl := plan.Pick(d.Rand, 0, time.Minute, time.Minute, time.Minute)
	// At the slow pace, a read whose request is lost and retried overlaps several moves.
	pace := plan.Pick(d.Rand, 2*roundTrip, d.plan.Settings.AttemptTimeout/2)
	for i := 0; i < 16 && at < d.plan.HealAt; i++ {
		move := Call{Op: Batch}
		for j, key := range keys {
			if move.Steps = append(move.Steps, Step{Op: Delete, Key: key}); j == i%len(keys) {
				move.Steps[j] = Step{Op: Put, Key: key, Value: d.value(), TTL: ttl}
			}
		}
		d.add(at, d.client(), move)
		for range 2 {
			d.add(at+plan.Between(d.Rand, 0, pace), d.client(), Call{Op: Batch, Steps: d.gets(keys), Read: d.pick("", Follower)})
		}
		at += plan.Between(d.Rand, pace/2, 2*pace)
	}
}

// newDrawer draws the keys and the mixture of operations. Each plan favors other operations,
// because a delete in every burst would keep TTLs from ever running out.
func newDrawer(p *plan.Plan, s *rand.Rand) *drawer {
	d := &drawer{Rand: s, plan: p, conditional: plan.Pick(s, 0, 0.2, 0.5), noSession: plan.Pick(s, 0, 0, 0.2)}
	for i := range 2 + s.IntN(4) {
		d.keys = append(d.keys, fmt.Sprintf("%s%c", plan.Pick(s, KeyPrefix, KeyPrefix, taggedPrefix), 'a'+i))
	}
	weigh := func(names ...string) (weighted []string) {
		for _, name := range names {
			weighted = append(weighted, slices.Repeat([]string{name}, plan.Pick(s, 0, 1, 1, 4))...)
		}
		return weighted
	}
	d.calls = append(weigh(Single, Single, Single, Batch, Batch, Batch, Txn, Txn, MultiGet, MultiPut, Request, Scan), Single, Batch, Snapshot)
	d.steps = append(weigh(Get, GetTTL, Put, Put, Delete, Increment, Expire, GrantLease, RenewLease, RevokeLease), Put, Get)
	return d
}

func (d *drawer) pick(names ...string) string { return plan.Pick(d.Rand, names...) }

func (d *drawer) key() string { return d.pick(d.keys...) }

// someKeys returns one to four different keys.
func (d *drawer) someKeys() []string {
	keys := slices.Clone(d.keys)
	d.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys[:1+d.IntN(min(4, len(keys)))]
}

func (d *drawer) watch() Call {
	c := Call{Op: Watch, State: d.IntN(2) == 0, ResumeEvery: plan.Pick(d.Rand, 0, 0, 1, 5)}
	if d.IntN(2) == 0 {
		c.Steps = d.gets(d.someKeys())
	} else {
		c.Prefix = d.pick(KeyPrefix, KeyPrefix, taggedPrefix)
	}
	return c
}

func (d *drawer) call() Call {
	c := Call{Op: d.pick(d.calls...)}
	switch c.Op {
	case Single:
		c.Steps = []Step{d.step(d.key())}
	case Batch:
		d.batch(&c)
	case MultiGet:
		c.Steps = d.gets(d.someKeys())
	case MultiPut:
		for _, key := range d.someKeys() {
			c.Steps = append(c.Steps, plan.Pick(d.Rand, Step{Op: Put, Key: key, Value: d.value()}, Step{Op: Delete, Key: key}))
		}
	case Txn:
		d.txn(&c)
	case Request:
		c.Steps = []Step{d.step(d.key())}
		c.Steps[0].If = d.condition()
		return c
	case Snapshot:
		c.Page = 100
		return c
	case Scan:
		c.Page = plan.Pick(d.Rand, 1, 2, 100)
		c.Prefix = d.pick(KeyPrefix, KeyPrefix, taggedPrefix)
	}
	switch {
	case c.Op == Txn:
	case c.firstWrite() == nil && c.Lock == "":
		c.Read = d.pick("", "", Follower, Stale)
		if c.Op == Batch && c.Read == Stale {
			c.Read = ""
		}
	default:
		c.NoSession = d.Float64() < d.noSession
	}
	return c
}

func (d *drawer) gets(keys []string) (steps []Step) {
	for _, key := range keys {
		steps = append(steps, Step{Op: d.pick(Get, Get, Get, GetTTL), Key: key})
	}
	return steps
}

func (d *drawer) batch(c *Call) {
	key := d.key()
	switch d.IntN(8) {
	case 0, 1:
		c.Steps = d.gets(d.someKeys())
	case 2: // A client stores a key with its lease in this way.
		lease := d.lease()
		c.Steps = []Step{{Op: GrantLease, Key: key, Lease: lease, TTL: d.ttl()}, {Op: Put, Key: key, Value: d.value(), Lease: lease}}
	case 3, 4: // The steps see each other's effects.
		for range 2 + d.IntN(3) {
			c.Steps = append(c.Steps, d.step(key))
		}
		if d.IntN(2) == 0 {
			c.Steps = append(c.Steps, d.step(d.key()))
		}
	default:
		for _, key := range d.someKeys() {
			c.Steps = append(c.Steps, d.step(key))
		}
		if d.IntN(4) == 0 {
			c.Lock, c.UnlockEarly = "mixed", d.IntN(2) == 0
		}
	}
}

func (d *drawer) txn(c *Call) {
	c.Steps, c.Abort = d.gets(d.someKeys()), d.IntN(8) == 0
	if d.Float64() < d.conditional {
		c.Steps = append(c.Steps, Step{Op: Get, Key: d.key(), If: d.condition()})
	}
	if d.IntN(4) == 0 {
		return
	}
	for i, key := range d.someKeys() {
		s := d.step(key)
		if s.If, s.Lease = "", 0; i == 0 && s.Op != Put || s.Reads() || !s.inTxn() {
			s = Step{Op: Put, Key: key, Value: d.value()}
		}
		if i == 0 && s.Value == "" {
			s.Value = d.value()
		}
		c.Steps = append(c.Steps, s)
	}
}

func (d *drawer) step(key string) Step {
	s := Step{Op: d.pick(d.steps...), Key: key}
	switch s.Op {
	case Get:
		if d.Float64() < d.conditional/2 {
			s.If = d.condition()
		}
	case Put:
		d.put(&s)
	case Increment:
		d.serial++
		s.Delta, s.KeepTTL = plan.Pick(d.Rand, d.serial, d.serial, -d.serial), d.IntN(2) == 0
	case Expire:
		s.TTL, s.ExpireIf = plan.Pick(d.Rand, 0, d.ttl(), d.ttl()), d.pick("", "", "", "no-ttl", "ttl", "longer", "shorter")
	case GrantLease:
		s.Lease, s.TTL = d.lease(), d.ttl()
	case RenewLease, RevokeLease:
		s.Lease = d.lease()
	}
	return s
}

func (d *drawer) put(s *Step) {
	if d.IntN(20) != 0 {
		s.Value = d.value()
	}
	if d.Float64() < d.conditional {
		s.If = d.condition()
	}
	switch d.IntN(8) {
	case 0, 1:
		s.TTL = d.ttl()
	case 2, 3:
		s.KeepTTL = true
	case 4:
		s.Lease = d.lease()
	}
}

func (d *drawer) condition() string { return d.pick(IfAbsent, IfVersion, IfValue) }

func (d *drawer) lease() int { return plan.Pick(d.Rand, 1, 1, 1, 2) }

// ttl returns a TTL, which usually runs out during the run.
func (d *drawer) ttl() time.Duration {
	longest := plan.Pick(d.Rand, 100*time.Millisecond, time.Second, 3*time.Second, time.Minute)
	return plan.Between(d.Rand, time.Millisecond, longest).Round(time.Millisecond)
}

// value returns a unique value. Most values are integers, and some of those are so large that an
// increment overflows.
func (d *drawer) value() string {
	d.serial++
	switch d.IntN(10) {
	case 0:
		return fmt.Sprintf("text%d", d.serial)
	case 1:
		return strconv.FormatInt(plan.Pick(d.Rand, math.MaxInt64-d.serial, math.MinInt64+d.serial), 10)
	}
	return strconv.FormatInt(d.serial*1_000_000, 10)
}
