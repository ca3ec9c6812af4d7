package mixed

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
)

// This file draws the situations that independent calls and faults rarely produce.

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
	pace := plan.Pick(d.Rand, 2*roundTrip, 3*roundTrip, d.plan.Settings.AttemptTimeout/2)
	for i := 0; i < 16 && at < d.plan.HealAt; i++ {
		move := Call{Op: Batch}
		for j, key := range keys {
			move.Steps = append(move.Steps, Step{Op: Delete, Key: key})
			if j == i%len(keys) {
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

// expireUnderLocks lets all keys expire while transactions keep locking them, and other calls read
// them. A key lock normally lasts a few round trips, so all nodes apply entries slowly meanwhile.
func (d *drawer) expireUnderLocks(roundTrip time.Duration) {
	// A short TTL ends between these times, because the lease time advances in steps.
	const earliest, latest = 300 * time.Millisecond, 1800 * time.Millisecond
	p, delay := d.plan, plan.Pick[time.Duration](d.Rand, 30, 60, 90)*time.Millisecond
	at := d.calmPeriod(latest, p.HealAt)
	from, to := d.beforeHealing(at+earliest), d.beforeHealing(at+latest)
	if from == to {
		return
	}
	for _, key := range d.keys {
		d.add(at, d.client(), d.putExpiring(key, plan.Between(d.Rand, time.Millisecond, earliest)))
	}
	for node := 1; node <= p.Nodes; node++ {
		p.Faults = append(p.Faults, plan.Fault{At: from, For: to - from, Kind: plan.SlowApply, Targets: []int{node}, Param: delay.Milliseconds()})
	}
	p.SortFaults()
	ranges := netsim.NewStream(p.Seed, "plan/mixed/range-locks").IntN(3) == 0
	for pace := 3 * (delay + roundTrip); from < to; from += plan.Between(d.Rand, pace/2, pace) {
		c := Call{Op: Batch}
		for i, key := range d.shuffledKeys() {
			s := Step{Op: Put, Key: key, Value: d.value(), KeepTTL: true}
			if i > 0 && d.IntN(3) != 0 {
				s = Step{Op: Get, Key: key}
			}
			c.Steps = append(c.Steps, s)
		}
		if ranges { // Only the lock on the range then keeps the other keys from expiring.
			c = Call{Op: Txn, Prefix: KeyPrefix, Steps: c.Steps[:1]}
		}
		d.add(from, d.client(), c)
		scan := Call{Op: Scan, Prefix: KeyPrefix, Page: 1, Pause: plan.Between(d.Rand, 0, pace).Round(time.Microsecond)}
		d.add(from+plan.Between(d.Rand, 0, pace), d.client(), plan.Pick(d.Rand, scan, scan, d.call()))
	}
}

// putExpiring returns a call that stores a key with a TTL, or with a lease of that TTL.
func (d *drawer) putExpiring(key string, ttl time.Duration) Call {
	put := Step{Op: Put, Key: key, Value: d.value(), TTL: ttl.Round(time.Millisecond)}
	if d.IntN(2) == 0 {
		return Call{Op: Single, Steps: []Step{put}}
	}
	grant := Step{Op: GrantLease, Key: key, Lease: d.lease(), TTL: put.TTL}
	put.Lease, put.TTL = grant.Lease, 0
	return Call{Op: Batch, Steps: []Step{grant, put}}
}

// useLease adds a burst of operations on one lease. A lease belongs to a partition, so operations
// that each choose a key and a lease seldom find a lease that exists.
func (d *drawer) useLease(at, roundTrip time.Duration) {
	key, lease := d.key(), d.lease()
	gap := plan.Pick(d.Rand, 4*roundTrip, 200*time.Millisecond)
	for i := range 4 + d.IntN(6) {
		grant, put := Step{Op: GrantLease, Key: key, Lease: lease, TTL: d.ttl()}, Step{Op: Put, Key: key, Value: d.value(), Lease: lease}
		renew, revoke := Step{Op: RenewLease, Key: key, Lease: lease}, Step{Op: RevokeLease, Key: key, Lease: lease}
		c := Call{Op: Single, Steps: []Step{plan.Pick(d.Rand, grant, put, renew, renew, revoke, revoke, d.step(key))}}
		if i == 0 {
			c = Call{Op: Batch, Steps: []Step{grant, put}}
		}
		d.add(at, d.client(), c)
		at += plan.Between(d.Rand, roundTrip, roundTrip+gap)
	}
}

// shareLease puts all keys under one lease in a transaction, while the lease is being revoked. The
// partitions then have a prepared put of a lease that has ended.
func (d *drawer) shareLease(at, roundTrip time.Duration) {
	for range 1 + d.IntN(3) {
		lease, ttl, puts := d.lease(), d.ttl(), Call{Op: Batch}
		for _, key := range d.shuffledKeys() {
			d.add(at, d.client(), Call{Op: Single, Steps: []Step{{Op: GrantLease, Key: key, Lease: lease, TTL: ttl}}})
			puts.Steps = append(puts.Steps, Step{Op: Put, Key: key, Value: d.value(), Lease: lease})
		}
		at += plan.Between(d.Rand, 2*roundTrip, 6*roundTrip)
		d.add(at, d.client(), puts)
		for _, put := range puts.Steps {
			revoke := Call{Op: Single, Steps: []Step{{Op: RevokeLease, Key: put.Key, Lease: lease}}}
			d.add(at+plan.Between(d.Rand, 0, 2*roundTrip), d.client(), revoke)
		}
		at += plan.Between(d.Rand, 4*roundTrip, 200*time.Millisecond+4*roundTrip)
	}
}

// upgradesTTLs reports whether a plan raises the feature level from one that already has TTLs.
func upgradesTTLs(p *plan.Plan) bool { return p.OldLevel() >= feature.LevelLeases }

// writeBeforeUpgrade writes each key several times before the feature level rises, so that
// the new level inherits current and overwritten TTLs and leases.
func (d *drawer) writeBeforeUpgrade(roundTrip time.Duration) {
	u := d.plan.Upgrade
	raised := slices.Max(append([]time.Duration{u.RaiseAt}, u.At...))
	length := 16 * roundTrip
	from := d.calmPeriod(length, min(raised, d.plan.HealAt))
	for _, key := range d.keys {
		for range 2 + d.IntN(2) {
			d.add(from+plan.Between(d.Rand, 0, length), d.client(), d.putExpiring(key, plan.Between(d.Rand, time.Second, time.Minute)))
		}
	}
}

// shrinkWatchLimits lowers the limits that the watches of a few keys would otherwise never reach.
func (d *drawer) shrinkWatchLimits() {
	for _, names := range [][]limit.Name{
		{limit.WatchHistoryEntries}, {limit.WatchReadBytes}, {limit.PageBytes, limit.PagePairs, limits.WatchStateKeys}, {limit.Sweep},
	} {
		if d.IntN(3) == 0 {
			d.plan.Limits = d.plan.Limits.WithDrawn(d.Rand, names...)
		}
	}
}
