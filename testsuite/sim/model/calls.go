package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// checkCalls checks the calls whose outcome is OK.
func (m *Model) checkCalls() *verdict.Violation {
	for _, c := range m.calls {
		if !c.ok() {
			continue
		}
		m.counts.Responses++
		check := m.checkWrite
		switch {
		case len(c.results) != len(c.ops):
			return violationf("result", "%v has %d results", c, len(c.results))
		case !m.partition(c.at.partition).committed(c.at.index):
			return violationf("not-committed", "%v names entry %d, which is not committed", c, c.at.index).On(c.at.partition, 0)
		case c.reads():
			check = m.checkRead
		}
		if v := check(c); v != nil {
			return v.On(c.at.partition, 0)
		}
	}
	return nil
}

// checkWrite checks MODEL-1.
func (m *Model) checkWrite(c *call) *verdict.Violation {
	x := m.partition(c.at.partition).executionAt(c.at.index)
	switch {
	case x == nil || x.aborted || x.command.Kind == machine.CmdPrepare:
		return violationf("not-executed", "%v was acknowledged with entry %d, which executed nothing", c, c.at.index)
	case m.commitTime(c.at).intersect(c.interval()).empty():
		return violationf("real-time/write", "%v was executed by entry %d, which cannot have been committed during the call", c, c.at.index)
	case x.failed != c.conditionFailed:
		return violationf("condition", "%v reports that its conditions failed: %t, but the model expects %t", c, c.conditionFailed, x.failed)
	case x.failed:
		return m.checkFailed(c, x)
	}
	parts := m.parts(x)
	steps, unmatched := match(c.ops, parts, describeOp)
	if slices.Contains(steps, nil) || unmatched > 0 && !c.shared {
		return violationf("not-executed", "%v was acknowledged with entry %d, which has other operations or belongs to another call", c, c.at.index)
	}
	for i, s := range steps {
		if wrong := s.contradicts(&c.results[i]); wrong != "" {
			return violationf("result", "%v has %s for operation %d, but the model expects %s", c, describeResult(&c.results[i]), i+1, wrong)
		}
		s.claimed = true
	}
	for _, part := range parts {
		part.call = &c.Span
	}
	return nil
}

// match finds the unclaimed step of each operation, or nil. The operations on one key must be in
// the same order. unmatched counts the other steps that have a description.
func match(ops []kvop.Op, parts []*execution, describe func(*kvop.Op) string) (steps []*step, unmatched int) {
	steps = make([]*step, len(ops))
	for _, x := range parts {
		for i := range x.steps {
			s := &x.steps[i]
			text := describe(s.op)
			if text == "" {
				continue
			}
			next := 0
			for next < len(ops) && (steps[next] != nil || string(ops[next].Key) != string(s.op.Key)) {
				next++
			}
			if next < len(ops) && !s.claimed && describe(&ops[next]) == text {
				steps[next] = s
			} else {
				unmatched++
			}
		}
	}
	return steps, unmatched
}

// contradicts returns the result that the model expects, or "" if r agrees with it.
func (s *step) contradicts(r *core.ItemResult) (want string) {
	var ok bool
	switch written := r.Applied && r.Version == s.result.version; s.op.Kind {
	case kvop.Get:
		if !sees(r, s.result) || s.op.Expiry && !sameTTL(r.TTL, s.left) {
			return fmt.Sprintf("%v with a TTL of %v", s.result, s.left)
		}
		return ""
	case kvop.Put, kvop.LeasedPut:
		ok = written
	case kvop.Increment:
		ok = written && string(r.Value) == s.result.value
	case kvop.Delete:
		ok = r.Found == s.existed
	case kvop.Expire:
		ok = s.changed && written || !s.changed && !r.Applied
	default:
		ok = r.Applied && (r.Found || !s.leaseRemained)
	}
	if ok {
		return ""
	}
	return fmt.Sprintf("%v (existed: %t, written: %t)", s.result, s.existed, s.changed)
}

// sees reports whether a result shows a state.
func sees(r *core.ItemResult, s state) bool {
	if !s.found {
		return !r.Found && r.Version == 0 && len(r.Value) == 0
	}
	return r.Found && r.Version == s.version && string(r.Value) == s.value
}

func describeResult(r *core.ItemResult) string {
	return fmt.Sprintf("%.40q of version %d (found: %t, applied: %t, TTL: %v)", r.Value, r.Version, r.Found, r.Applied, r.TTL)
}

// checkFailed requires that a condition of the call really failed, in its own entry or in a
// participant, and that the results show the keys of the failed conditions.
func (m *Model) checkFailed(c *call, decision *execution) *verdict.Violation {
	candidates := []*execution{decision}
	if command := decision.command; command.Kind == machine.CmdCommit && command.Txn.Status != machine.StatusOK {
		candidates = nil
		for _, p := range m.partitions {
			for _, x := range p.executions {
				if x.failed && x.belongsTo(decision) {
					candidates = append(candidates, x)
				}
			}
		}
	}
	explains := func(x *execution) bool {
		steps, unmatched := match(c.ops, []*execution{x}, describeOp)
		for i, s := range steps {
			if s != nil && (c.results[i].Applied || !holds(s.op, s.before) && !sees(&c.results[i], s.before)) {
				return false
			}
		}
		return unmatched == 0
	}
	if !slices.ContainsFunc(candidates, explains) {
		var results []string
		for i := range c.results {
			results = append(results, describeResult(&c.results[i]))
		}
		return violationf("condition", "%v reports failed conditions with entry %d and the results %v, which no command produced", c, c.at.index, results)
	}
	return nil
}

// checkRead checks MODEL-3.
func (m *Model) checkRead(c *call) *verdict.Violation {
	var observations []observation
	for i := range c.ops {
		op, r := &c.ops[i], &c.results[i]
		k := m.key(string(op.Key))
		if p := k.partition; p != nil && c.at.index != 0 && p.id == c.at.partition {
			s := k.states.at(c.at.index)
			if left := p.leftAt(c.at.index, s); !sees(r, s) || op.Expiry && !p.readTTL(r.TTL, left, c.at.index, c.End) {
				return violationf("read", "%v has %s for %q, but after entry %d the key was %v with a TTL of %v",
					c, describeResult(r), k.name, c.at.index, s, left)
			}
		}
		o := observation{k, func(s state) bool { return sees(r, s) && (!op.Expiry || k.plausibleTTL(r.TTL, s)) }}
		within := c.interval()
		if c.stale {
			within.from = 0
		}
		if len(m.possible(o, within)) == 0 {
			return violationf("real-time/read", "%v has %s, but %s", c, describeResult(r), m.statesDuring(k, within))
		}
		observations = append(observations, o)
	}
	if !c.stale && !m.together(observations, c.interval()) {
		return violationf("not-atomic", "%v read states that were never current together", c)
	}
	return nil
}

// plausibleTTL checks a TTL whose log index is not known.
func (k *key) plausibleTTL(ttl time.Duration, s state) bool {
	if s.term.ttl == 0 {
		return (ttl != 0) == s.expires()
	}
	return ttl != 0 && ttl <= s.term.left(s.term.start, k.partition.margin.now())
}

// checkUnclaimed checks MODEL-2. Each write that no acknowledged call accounts for needs a call of
// its own with the same effect and an unknown outcome. It gets the earliest such call.
func (m *Model) checkUnclaimed() *verdict.Violation {
	unknown := m.unknownWrites()
	for _, p := range m.sortedPartitions() {
		for _, x := range p.executions {
			at := x.position
			if x.command.Kind == machine.CmdPrepare {
				if m.decisions[at] == nil {
					continue
				}
				at = m.decisions[at].position
			}
			for i := 0; i < len(x.steps) && x.succeeded(); i++ {
				s := &x.steps[i]
				if s.claimed || s.op.Kind == kvop.Get || onRange(s.op) || !slices.Contains(m.cfg.Keys, string(s.op.Key)) {
					continue
				}
				effect := effectOf(s.op)
				if begins := unknown[effect]; len(begins) > 0 && begins[0] <= m.commitTime(at).to {
					unknown[effect] = begins[1:]
					continue
				}
				return m.explainUnclaimed(x, effect).On(p.id, 0)
			}
		}
	}
	return nil
}

// writers yields each recorded operation with its call and that call's outcome.
func (m *Model) writers(yield func(op *kvop.Op, span Span, outcome core.Outcome)) {
	for _, c := range m.calls {
		for i := range c.ops {
			yield(&c.ops[i], c.Span, c.outcome)
		}
	}
	for i := range m.txns {
		t := &m.txns[i]
		for _, op := range t.writes() {
			yield(&op, t.Span, t.Outcome)
		}
	}
}

// unknownWrites returns, for each effect, when the calls with an unknown outcome began, in order.
func (m *Model) unknownWrites() map[string][]time.Duration {
	unknown := map[string][]time.Duration{}
	m.writers(func(op *kvop.Op, span Span, outcome core.Outcome) {
		if outcome == core.Unknown {
			effect := effectOf(op)
			unknown[effect] = append(unknown[effect], span.Begin)
		}
	})
	for _, begins := range unknown {
		slices.Sort(begins)
	}
	return unknown
}

// explainUnclaimed blames the call with the same effect that began last before the execution.
func (m *Model) explainUnclaimed(x *execution, effect string) *verdict.Violation {
	var last Span
	var outcome core.Outcome
	m.writers(func(op *kvop.Op, span Span, o core.Outcome) {
		if effectOf(op) == effect && span.Begin <= m.commitTime(x.position).to && span.Begin >= last.Begin {
			last, outcome = span, o
		}
	})
	if outcome == 0 {
		return violationf("unrequested", "entry %d executed %s, which no client had asked for", x.index, effect)
	}
	aspect := cmp.Or(map[core.Outcome]string{core.Failed: "failed-but-applied"}[outcome], "applied-twice")
	return violationf(aspect, "entry %d executed %s, but no call accounts for that: the last one that asked for it was %v (%v)",
		x.index, effect, last, outcome)
}
