package model

import (
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// This file compares the model with the reports of the store.

// mayReject reports whether the store may give a command a status without executing it, although
// the model could execute it.
func mayReject(status machine.Status) bool {
	return status == machine.StatusWindowFull || status == machine.StatusInvalid
}

// mustReject returns a violation if the store has executed an entry.
func (p *partition) mustReject(e *Entry, aspect, reason string) *verdict.Violation {
	if e.Report == nil {
		return nil
	}
	if r := &e.Report.Result; !r.Duplicate && (r.Status == machine.StatusOK || r.Status == machine.StatusConditionFailed) {
		return violationf("executed/"+aspect, "entry %d was executed, although %s", e.Index, reason)
	}
	return nil
}

// record adds an execution to the partition, and requires that the store came to the same result.
func (p *partition) record(e *Entry, x *execution) *verdict.Violation {
	p.executions = append(p.executions, x)
	if e.Report == nil || x.aborted {
		return nil
	}
	r, want := &e.Report.Result, machine.StatusOK
	for i := range min(len(x.steps), len(r.Ops)) {
		// A new lease may exceed the limit of the partition or the quota of the user.
		if s := &x.steps[i]; r.Ops[i].CondFailed && s.op.Kind == kvop.GrantLease && p.liveLease(&execution{}, s.op.Lease).lease == nil && !x.failed {
			s.failed, x.failed = true, true
		}
	}
	if x.failed {
		want = machine.StatusConditionFailed
	}
	if r.Duplicate || r.Status != want {
		return violationf("status", "entry %d, which is %s, has the status %q (duplicate: %t), but the model expects %q",
			e.Index, describeOps(x.command.Ops), r.Status, r.Duplicate, want)
	}
	return nil
}

// compareState requires that the store has the same keys as the model.
func (p *partition) compareState(e *Entry) *verdict.Violation {
	if p.restore.inProgress {
		return nil
	}
	pairs, found := e.Report.State, 0
	for i := range pairs {
		k := p.model.keys[string(pairs[i].Key)]
		if k == nil {
			return violationf("state", "after entry %d, the store has key %q, which no command has named", e.Index, pairs[i].Key)
		}
		s := k.states.now()
		if !s.found || s.version != pairs[i].Version || s.value != string(pairs[i].Value) {
			return violationf("state", "after entry %d, key %q is %.40q of version %d, but the model expects %v",
				e.Index, k.name, pairs[i].Value, pairs[i].Version, s)
		}
		if want := p.leftAt(e.Index, s); e.Report.HasTTLs && !sameTTL(pairs[i].TTL, want) {
			return violationf("ttl", "after entry %d, key %q (%v) has a TTL of %v, but the model expects %v", e.Index, k.name, s, pairs[i].TTL, want)
		}
	}
	for _, k := range p.keys {
		if k.states.now().found {
			found++
		}
	}
	for i := 0; found != len(pairs) && i < len(p.keys); i++ {
		if k := p.keys[i]; k.states.now().found && !e.Report.has(k.name) {
			return violationf("state", "after entry %d, key %q is absent, but the model expects %v", e.Index, k.name, k.states.now())
		}
	}
	return nil
}

// leftAt returns the remaining TTL of a state after the entry at index.
func (p *partition) leftAt(index uint64, s state) time.Duration {
	if !s.expires() {
		return 0
	}
	return s.termAt(index).left(p.leaseTime.at(index), p.margin.at(index))
}

// readTTL reports whether a read at index that returned at end may see a TTL of got if the state
// has left. From level 7 on, it may subtract the time since the lease time last advanced.
func (p *partition) readTTL(got, left time.Duration, index uint64, end time.Duration) bool {
	if got == 0 || got >= left || p.margin.at(index) == maxAdvance {
		return sameTTL(got, left)
	}
	advance := p.leaseTime.position(index)
	for advance > 0 && p.leaseTime[advance-1].value == p.leaseTime[advance].value { // It only deleted keys.
		advance--
	}
	age := end - p.commits[p.leaseTime[advance].index].from
	age = min(time.Duration(float64(age)*(1+float64(p.model.cfg.MaxClockDrift)/1e6)), maxTTLAge)
	return left-got < age+time.Millisecond
}

// sameTTL allows for the rounding to milliseconds in responses.
func sameTTL(got, want time.Duration) bool {
	return (got == 0) == (want == 0) && (got-want).Abs() < time.Millisecond
}
