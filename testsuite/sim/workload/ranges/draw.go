package ranges

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/mixed"
)

// Every key begins with keyPrefix and is less than keyEnd. The keys with taggedPrefix share a
// partition if the cluster has key tags.
const (
	keyPrefix    = "r/"
	keyEnd       = "r0"
	taggedPrefix = keyPrefix + "{t}"
)

// families are the prefixes that divide the keys into ranges.
var families = []string{keyPrefix + "a", keyPrefix + "b", taggedPrefix}

func (w definition) Draw(p *plan.Plan) {
	if s := netsim.NewStream(p.Seed, "plan/ranges"); s.IntN(4) == 0 {
		w.draw(p, s)
	}
}

// Ensure implements plan.Ensurer.
func (w definition) Ensure(p *plan.Plan) {
	if !w.In(p) {
		w.draw(p, netsim.NewStream(p.Seed, "plan/always-ranges"))
	}
}

// drawer draws the calls of one plan.
type drawer struct {
	*rand.Rand
	plan      *plan.Plan
	roundTrip time.Duration
	keys      []string
	drawn     []Call
}

func (w definition) draw(p *plan.Plan, s *rand.Rand) {
	if p.HealAt <= 0 {
		return
	}
	d := &drawer{Rand: s, plan: p, roundTrip: 2*(p.Network.DelayBase+p.Network.DelayJitter) + p.Disk.FsyncBase + p.Disk.FsyncJitter}
	for _, family := range families {
		// The prefix is a key too, so that ranges begin and end exactly at keys.
		for _, suffix := range []string{"", "1", "2", "3"}[:2+s.IntN(3)] {
			d.keys = append(d.keys, family+suffix)
		}
	}
	if p.Settings.NoCheckQuorum && p.Nodes >= 3 && p.Clients >= 2 {
		d.deposeLeader()
	} else if p.Sharded() && p.Sharding.Partitions > 1 && s.IntN(2) == 0 {
		d.storm()
	}
	scenes := []func(){d.burst, d.burst, d.relay, d.relay, d.skew, d.aroundFault}
	for n := len(d.drawn) + plan.Pick(s, 30, 60); len(d.drawn) < n; {
		plan.Pick(s, scenes...)()
	}
	if s.IntN(2) == 0 { // Otherwise a few keys would always fit into one page.
		p.Limits = p.Limits.With(plan.Pick(s, limit.PagePairs, limit.PagePairs, limit.PageBytes), 1+s.IntN(3))
	}
	if s.IntN(4) == 0 {
		p.Limits = p.Limits.WithDrawn(s, limit.RecentWriteBytes)
	}
	if p.Sharded() && p.Sharding.GatherAfter > 0 && s.IntN(2) == 0 {
		p.Sharding.Busy = 0 // One node then leads all partitions, as it does by default.
	}
	d.addRangeDeletes()
	w.Add(p, d.drawn...)
}

func (d *drawer) add(at time.Duration, c Call) { d.addFor(1+d.IntN(d.plan.Clients), at, c) }

func (d *drawer) addFor(client int, at time.Duration, c Call) {
	c.At, c.Client = max(0, min(at.Round(time.Microsecond), d.plan.HealAt)), client
	if !c.IsList() {
		c.Value = fmt.Sprintf("r%d", len(d.drawn)+1)
	}
	d.drawn = append(d.drawn, c)
}

func (d *drawer) between(least, most time.Duration) time.Duration {
	return plan.Between(d.Rand, least, most).Round(time.Microsecond)
}

// calm returns a time at which the cluster is likely to serve requests for a while.
func (d *drawer) calm(length time.Duration) time.Duration {
	return mixed.CalmPeriod(d.plan, d.Rand, length, d.plan.HealAt)
}

// undisturbed is calm for a scene that only works if nearly all its calls succeed. It removes the
// passing faults that would still interfere.
func (d *drawer) undisturbed(length time.Duration) time.Duration {
	p := d.plan
	recovery := 4 * p.Settings.ElectionTimeout
	from := max(d.calm(length), min(3*recovery, p.HealAt-length))
	p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool {
		passing := slices.Contains([]plan.Class{plan.ClassNetwork, plan.ClassProcess, plan.ClassSpeed, plan.ClassClient}, f.Kind.Class)
		return passing && f.At < from+length && from < f.At+f.For+recovery
	})
	return from
}

// burst adds overlapping calls of all kinds.
func (d *drawer) burst() {
	gap := plan.Pick[time.Duration](d.Rand, 1, 3, 8) * d.roundTrip
	at := d.calm(8 * gap)
	for range 4 + d.IntN(12) {
		d.add(at, plan.Pick(d.Rand, d.batch, d.batch, d.list, d.list, d.txn, d.txn)())
		at += d.between(0, gap)
	}
}

// relay passes one key around among a few names while others list them. A list that is not atomic
// finds the key twice, or not at all. Sometimes the nodes apply entries slowly meanwhile, which
// keeps transactions prepared and replicas behind their commit index.
func (d *drawer) relay() {
	keys, delay := d.someKeys(2, 4), plan.Pick[time.Duration](d.Rand, 0, 0, 5, 30)*time.Millisecond
	pace := plan.Pick[time.Duration](d.Rand, 1, 2, 4) * (d.roundTrip + delay)
	from := d.calm(10 * pace)
	at := from
	for i := range 4 + d.IntN(6) {
		move := Call{Steps: []Step{{Op: Put, Key: keys[(i+1)%len(keys)]}, {Op: Delete, Key: keys[i%len(keys)]}}}
		if d.IntN(4) == 0 { // Two separate writes have an order too.
			d.add(at+d.between(0, pace), Call{Steps: move.Steps[1:]})
			move.Steps = move.Steps[:1:1]
		}
		d.add(at, move)
		all := Call{Steps: []Step{{Op: List, Prefix: keyPrefix, Reverse: d.IntN(4) == 0, CountOnly: d.IntN(8) == 0}}}
		d.add(at+d.between(0, pace), all)
		d.add(at+d.between(0, pace), plan.Pick(d.Rand, all, d.list(), d.readSeparately(keys, pace)).clone())
		at += d.between(pace/2, 2*pace)
	}
	d.applySlowly(from, at, delay)
}

// applySlowly lets all nodes apply entries with a delay, which may be 0.
func (d *drawer) applySlowly(from, to, delay time.Duration) {
	for node := 1; node <= d.plan.Nodes && delay > 0; node++ {
		d.addFault(from, to, plan.Fault{Kind: plan.SlowApply, Targets: []int{node}, Param: delay.Milliseconds()})
	}
}

func (d *drawer) addFault(from, to time.Duration, f plan.Fault) {
	f.At = max(0, from.Round(time.Microsecond))
	f.For = min(to.Round(time.Microsecond), d.plan.HealAt) - f.At
	if f.For > 0 {
		d.plan.Faults = append(d.plan.Faults, f)
		d.plan.SortFaults()
	}
}

// storm adds so many single writes that some are committed while a node takes the views of a list.
func (d *drawer) storm() {
	delay := plan.Pick[time.Duration](d.Rand, 0, 1, 1) * max(d.roundTrip/2, time.Millisecond)
	length := 8 * (d.roundTrip + delay)
	warmUp := 2*d.plan.Settings.ElectionTimeout + 8*d.roundTrip
	from := d.undisturbed(warmUp+length) + warmUp
	writer, reader := 1+d.IntN(d.plan.Clients), 1+d.IntN(d.plan.Clients)
	put := func(at time.Duration, key string) { d.addFor(writer, at, Call{Steps: []Step{{Op: Put, Key: key}}}) }
	for _, key := range d.keys { // These calls open the sessions, and the list finds the leaders.
		put(from-warmUp, key)
	}
	d.listAll(from-warmUp, reader)
	const calls = 32
	for i := range time.Duration(calls) {
		if at := from + length*i/calls; i%4 == 3 {
			d.listAll(at, reader)
		} else {
			put(at, plan.Pick(d.Rand, d.keys...))
		}
	}
	d.applySlowly(from, from+length, delay)
}

// deposeLeader cuts a leader off from the other nodes, but not from the clients. One client pauses
// while the others write through the new leader, and then lists keys. It still trusts the old
// leader, which without check-quorum still believes that it leads.
func (d *drawer) deposeLeader() {
	p := d.plan
	length := 4*p.Settings.ElectionTimeout + 3*p.Settings.AttemptTimeout
	from, reader := d.undisturbed(length), 1+d.IntN(p.Clients)
	d.listAll(from-8*d.roundTrip, reader)
	d.addFault(from, from+length+p.Settings.ElectionTimeout, plan.Fault{Kind: plan.Isolate, Param: 1, Leader: true, Targets: []int{1 + d.IntN(p.Nodes)}})
	d.addFault(from, from+length, plan.Fault{Kind: plan.SilentClient, Param: int64(reader)})
	for range 4 {
		d.add(from+d.between(p.Settings.ElectionTimeout, length), d.batch())
	}
	d.listAll(from+length, reader)
}

func (d *drawer) listAll(at time.Duration, client int) {
	d.addFor(client, at, Call{Steps: []Step{{Op: List, Prefix: keyPrefix}}})
}

func (c Call) clone() Call {
	c.Steps = slices.Clone(c.Steps)
	return c
}

// readSeparately returns a read-only transaction with one read for each key.
func (d *drawer) readSeparately(keys []string, pace time.Duration) Call {
	c := Call{Txn: true, Think: d.between(0, pace)}
	for _, key := range keys {
		only := Step{Op: List, From: key, To: key + "!"}
		c.Steps = append(c.Steps, plan.Pick(d.Rand, only, only, Step{Op: Get, Key: key}))
	}
	return c
}

// skew adds concurrent transactions that list the same range and write different keys in it.
// Without protection against phantoms, they all commit and none sees the others.
func (d *drawer) skew() {
	at := d.calm(40 * d.roundTrip)
	for range 1 + d.IntN(3) {
		list := d.listStep()
		for _, key := range d.someKeys(2, 3) {
			write := Step{Op: plan.Pick(d.Rand, Put, Put, Delete), Key: key}
			d.add(at+d.between(0, 2*d.roundTrip), plan.Pick(d.Rand, Call{Txn: true, Steps: []Step{list, write}}, Call{Txn: true, Steps: []Step{list, write}}, d.batch()))
		}
		at += d.between(4*d.roundTrip, 20*d.roundTrip)
	}
}

// aroundFault adds writes and lists from just before a fault until the cluster has replaced its
// leaders, so that lists reach leaders that were deposed without knowing it.
func (d *drawer) aroundFault() {
	if len(d.plan.Faults) == 0 {
		return
	}
	f := plan.Pick(d.Rand, d.plan.Faults...)
	for i := 0; i < 4 && f.Kind.Class != plan.ClassNetwork && f.Kind.Class != plan.ClassProcess; i++ {
		f = plan.Pick(d.Rand, d.plan.Faults...)
	}
	from, to := f.At-4*d.roundTrip, f.At+max(f.For, 2*d.plan.Settings.ElectionTimeout)
	for range 6 + d.IntN(8) {
		at := d.between(from, plan.Pick(d.Rand, f.At, to, to, to))
		d.add(at, plan.Pick(d.Rand, d.batch, d.batch, d.txn)())
		d.add(at+d.between(0, d.plan.Settings.ElectionTimeout), d.list())
	}
}

// someKeys returns least to most different keys.
func (d *drawer) someKeys(least, most int) []string {
	keys := slices.Clone(d.keys)
	d.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys[:least+d.IntN(most-least+1)]
}

func (d *drawer) write(key string) Step {
	return Step{Op: plan.Pick(d.Rand, Put, Put, Delete), Key: key}
}

func (d *drawer) batch() (c Call) {
	for _, key := range d.someKeys(1, plan.Pick(d.Rand, 1, 3, 6)) {
		c.Steps = append(c.Steps, d.write(key))
	}
	return c
}

func (d *drawer) list() Call { return Call{Steps: []Step{d.listStep()}} }

func (d *drawer) listStep() Step {
	s := Step{
		Op: List, Limit: plan.Pick(d.Rand, 0, 0, 0, 1, 2, 4), MaxBytes: plan.Pick(d.Rand, 0, 0, 0, 0, 0, 1+d.IntN(40)),
		Reverse: d.IntN(3) == 0, KeysOnly: d.IntN(6) == 0, CountOnly: d.IntN(8) == 0,
	}
	bounds := d.someKeys(2, 2)
	slices.Sort(bounds)
	switch d.IntN(8) {
	case 0, 1:
		s.Prefix = plan.Pick(d.Rand, families...)
	case 2:
		s.From, s.To = bounds[0], plan.Pick(d.Rand, bounds[1], keyEnd)
	case 3:
		s.Prefix, s.From, s.To = keyPrefix, plan.Pick(d.Rand, "", bounds[0]), plan.Pick(d.Rand, "", bounds[1])
	default:
		s.Prefix = keyPrefix
	}
	return s
}

// txn returns a transaction with at least one list, which may follow its own writes.
func (d *drawer) txn() Call {
	c := Call{Txn: true, Steps: []Step{d.listStep()}, Think: plan.Pick(d.Rand, 0, d.between(0, 4*d.roundTrip))}
	readOnly := d.IntN(4) == 0
	for range 1 + d.IntN(4) {
		key := plan.Pick(d.Rand, d.keys...)
		s := plan.Pick(d.Rand, d.write(key), d.write(key), d.write(key), d.listStep(), Step{Op: Get, Key: key})
		if readOnly && s.Writes() {
			s = d.listStep()
		}
		c.Steps = slices.Insert(c.Steps, d.IntN(len(c.Steps)+1), s)
	}
	return c
}
