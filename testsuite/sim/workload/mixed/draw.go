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
	if s := netsim.NewStream(p.Seed, "plan/mixed"); s.IntN(2) == 0 || upgradesTTLs(p) {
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
	roundTrip := 2*(p.Network.DelayBase+p.Network.DelayJitter) + p.Disk.FsyncBase + p.Disk.FsyncJitter
	if s.IntN(2) == 0 {
		d.loseSessions(d.calmInstant(), roundTrip)
	}
	if p.Sharded() && s.IntN(4) == 0 {
		d.relay(d.calmInstant(), roundTrip)
	}
	n := len(d.drawn) + plan.Pick(s, 30, 60, 120)
	if p.Sharded() && p.Sharding.Partitions > 1 && s.IntN(2) == 0 {
		d.expireUnderLocks(roundTrip)
	}
	if upgradesTTLs(p) {
		d.writeBeforeUpgrade(roundTrip)
	}
	if s.IntN(2) == 0 {
		d.useLease(d.calmInstant(), roundTrip)
	}
	if scene := netsim.NewStream(p.Seed, "plan/mixed/shared-lease"); p.Sharded() && scene.IntN(2) == 0 {
		before := len(d.drawn)
		d.Rand = scene // the other calls keep their draws
		d.shareLease(d.calmInstant(), roundTrip)
		d.Rand, n = s, n+len(d.drawn)-before
	}
	for len(d.drawn) < n {
		at, gap := plan.Pick(s, d.instant(), d.calmInstant(), d.calmInstant()), plan.Pick[time.Duration](s, 1, 4, 16)*roundTrip
		if len(p.Faults) > 0 && s.IntN(4) == 0 {
			at = max(0, plan.Pick(s, p.Faults...).At-plan.Between(s, 0, 4*gap))
		}
		for range 1 + s.IntN(12) {
			d.add(at, d.client(), d.call())
			at += plan.Between(s, 0, gap)
		}
	}
	d.addWatches(plan.Pick(s, 0, 1, 1, 2), roundTrip)
	d.addLists(netsim.NewStream(p.Seed, "plan/mixed/lists"), roundTrip)
	w.Add(p, d.drawn...)
}

// addLists makes some transactions begin with a list, and adds lists beside some calls.
func (d *drawer) addLists(s *rand.Rand, roundTrip time.Duration) {
	share := plan.Pick(s, 0, 0.1, 0.3)
	for i := range len(d.drawn) {
		prefix, limit := plan.Pick(s, KeyPrefix, KeyPrefix, taggedPrefix), plan.Pick(s, 0, 0, 1, 2)
		switch c := &d.drawn[i]; {
		case c.Op == Txn && c.Prefix == "" && s.Float64() < 2*share:
			c.Prefix, c.Page = prefix, limit
		case s.Float64() < share/2:
			d.add(c.At+plan.Between(s, 0, 4*roundTrip), 1+s.IntN(d.plan.Clients), Call{Op: List, Prefix: prefix, Page: limit})
		}
	}
}

// addWatches adds n watches. Some begin during a burst, so that keys change while the watch reads
// their state.
func (d *drawer) addWatches(n int, roundTrip time.Duration) {
	for range n {
		early, duringBurst := plan.Between(d.Rand, 0, d.plan.HealAt/2), plan.Pick(d.Rand, d.drawn...).At
		c := d.watch()
		c.Pause = plan.Pick(d.Rand, 0, 4*roundTrip, 16*roundTrip, 500*time.Millisecond).Round(time.Microsecond)
		d.add(plan.Pick(d.Rand, early, duringBurst), d.client(), c)
	}
	if n > 0 {
		d.shrinkWatchLimits()
	}
}

func (d *drawer) instant() time.Duration { return time.Duration(d.Int64N(int64(d.plan.HealAt))) }

// calmInstant returns a time at which the cluster is likely to serve requests: it has had time to
// bootstrap, and few faults are near. At a random time, most calls of a sharded cluster just fail.
func (d *drawer) calmInstant() time.Duration { return d.calmPeriod(0, d.plan.HealAt) }

// calmPeriod is calmInstant for a period of some length that should be over by the time end. It
// returns the start of the period.
func (d *drawer) calmPeriod(length, end time.Duration) time.Duration {
	return CalmPeriod(d.plan, d.Rand, length, end)
}

// CalmPeriod draws the start of a period that should be over by the time end, and in which the
// cluster of a plan is likely to serve requests.
func CalmPeriod(p *plan.Plan, s *rand.Rand, length, end time.Duration) (best time.Duration) {
	fewest, recovery := math.MaxInt, 4*p.Settings.ElectionTimeout
	for range 8 {
		at, near := time.Duration(s.Int64N(int64(max(end-length, end/2, 1)))), 0
		if at < 3*recovery {
			near += 2
		}
		if p.Upgrade != nil && at < p.Upgrade.RaiseAt {
			near += 2
		}
		for i := range p.Faults {
			if f := &p.Faults[i]; f.Kind.Class != plan.ClassClock && f.At < at+length+recovery && at < f.At+f.For+recovery {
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

func (d *drawer) shuffledKeys() []string {
	keys := slices.Clone(d.keys)
	d.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys
}

// someKeys returns one to four different keys.
func (d *drawer) someKeys() []string { return d.shuffledKeys()[:1+d.IntN(min(4, len(d.keys)))] }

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
		c.Page, c.Pause = plan.Pick(d.Rand, 1, 2, 100), plan.Pick(d.Rand, 0, d.plan.Settings.ElectionTimeout/10)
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
		for range 2 + d.IntN(4) {
			basic := d.stepOf(d.pick(Get, GetTTL, Put, Delete, Increment), key)
			c.Steps = append(c.Steps, plan.Pick(d.Rand, d.step(key), basic, basic))
		}
		// A TTL makes the partition of another key the coordinator, so that these steps are
		// prepared.
		if other := (Step{Op: Put, Key: d.key(), Value: d.value(), TTL: d.ttl()}); d.IntN(4) != 0 {
			c.Steps = append(c.Steps, plan.Pick(d.Rand, other, other, d.step(other.Key)))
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
		// Later writes of a key build on the earlier ones, which are still in the client's buffer.
		for range plan.Pick(d.Rand, 1, 1, 2, 3) {
			c.Steps = append(c.Steps, d.txnWrite(key))
		}
		if last := &c.Steps[len(c.Steps)-1]; i == 0 && (last.Op != Put || last.Value == "") {
			*last = Step{Op: Put, Key: key, Value: d.value(), KeepTTL: d.IntN(2) == 0}
		}
	}
}

// txnWrite returns a write that core.Tx has a method for.
func (d *drawer) txnWrite(key string) Step {
	s := d.step(key)
	s.If, s.Lease = "", 0
	if s.Reads() || !s.inTxn() {
		s = d.stepOf(Put, key)
		s.If, s.Lease = "", 0
	}
	return s
}

func (d *drawer) step(key string) Step { return d.stepOf(d.pick(d.steps...), key) }

func (d *drawer) stepOf(op, key string) Step {
	s := Step{Op: op, Key: key}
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
