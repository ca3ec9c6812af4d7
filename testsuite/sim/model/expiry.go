package model

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// expiry is the deletion of a key whose term was over.
type expiry struct {
	key   string
	index uint64
	term  term
}

// sweepBudget returns how many TTLs and leases an advance of the lease time may expire. From level
// 7 on, the leader may ask for fewer than the store's limit.
func (p *partition) sweepBudget(c *machine.Command) int {
	budget := cmp.Or(p.model.cfg.SweepBudget, math.MaxInt)
	if p.level >= 7 && c.Acked > 0 {
		return int(min(c.Acked-1, uint64(budget)))
	}
	return budget
}

// advance advances the lease time, and deletes up to budget keys that have expired (MODEL-5).
// Keys that a prepared transaction has locked must stay.
func (p *partition) advance(e *Entry, step time.Duration, budget int) *verdict.Violation {
	now := p.leaseTime.now() + step
	p.leaseTime.set(e.Index, now)
	if budget == 0 {
		return nil
	}
	unfinished := false
	for _, k := range p.keys {
		s := k.states.now()
		if !s.found {
			continue
		}
		t := s.termAt(e.Index)
		for _, other := range s.also {
			if other.expires() && other.termAt(e.Index).over(now) {
				t = other.termAt(e.Index)
			}
		}
		over := s.expires() && t.over(now)
		due := over && !p.lockedKey(k.name, true, nil)
		deleted := due
		if e.Report != nil && (e.Report.Partial || !p.restore.inProgress) { // A restore hides the State.
			deleted = e.Report.swept(k.name)
		}
		switch {
		case deleted && !s.expires():
			return violationf("expiry/permanent", "entry %d deleted key %q (%v), which does not expire", e.Index, k.name, s)
		case deleted && !over:
			return violationf("expiry/early", "entry %d deleted key %q (%v), which had %v left", e.Index, k.name, s, t.left(now, 0))
		case deleted && !due:
			return violationf("expiry/locked", "entry %d deleted key %q, which a prepared transaction has locked", e.Index, k.name)
		case due && !deleted && p.expirable < budget:
			return violationf("expiry/late", "entry %d did not delete key %q (%v), which has expired", e.Index, k.name, s)
		case due && !deleted:
			unfinished = true
		case deleted:
			k.states.set(e.Index, state{version: e.Index + p.base})
			p.expiries = append(p.expiries, expiry{k.name, e.Index, t})
			p.model.counts.Expiries++
		}
	}
	if unfinished && len(p.prepared) == 0 { // The sweep must have used its whole budget.
		p.expirable -= budget
	}
	p.forgetLeases(e.Report != nil)
	return nil
}

// forgetLeases frees the IDs of the leases that have ended, have no keys left, and will get none
// from a prepared transaction. A locked key delays that even if it has been overwritten, which
// needs no prediction if the store reports its choices.
func (p *partition) forgetLeases(reported bool) {
	for id, l := range p.leases {
		if !l.terms.now().over(p.leaseTime.now()) {
			continue
		}
		maps.DeleteFunc(l.keys, func(k *key, _ bool) bool {
			s := k.states.now()
			return (!s.found || s.lease != l) && (reported || !p.lockedKey(k.name, true, nil))
		})
		usesLease := func(s step) bool { return s.op.Lease == id }
		if len(l.keys) == 0 && !slices.ContainsFunc(p.prepared, func(x *execution) bool { return slices.ContainsFunc(x.steps, usesLease) }) {
			delete(p.leases, id)
		}
	}
}

// swept reports whether an entry that only deletes keys has deleted one that existed.
func (r *Report) swept(key string) bool {
	if r.Partial {
		return slices.Contains(r.Written, key)
	}
	return !r.has(key)
}

func (r *Report) has(key string) bool {
	_, found := slices.BinarySearchFunc(r.State, key, func(p machine.Pair, key string) int { return strings.Compare(string(p.Key), key) })
	return found
}

// checkExpiries requires that each key lasted its TTL in real time, counted from the call that
// wrote it or renewed its lease. That holds only if the lease time does not run too fast.
func (m *Model) checkExpiries() *verdict.Violation {
	for _, p := range m.sortedPartitions() {
		for _, e := range p.expiries {
			if e.term.revoked || e.term.by == nil || e.term.by.call == nil {
				continue
			}
			call, least := e.term.by.call, time.Duration(float64(e.term.ttl)/(1+float64(m.cfg.MaxClockDrift)/1e6))
			if gone := p.commits[e.index].to; gone-call.Begin < least {
				return violationf("expiry/early", "key %q was deleted by %v, although %v gave it a TTL of %v", e.key, gone, call, e.term.ttl).On(p.id, 0)
			}
		}
	}
	return nil
}
