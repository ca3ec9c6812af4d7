package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// check checks the history and the workloads' results, and computes the verdict.
func (r *runner) check(bounds linear.Options) *Result {
	h := r.clients.Recorder.History(history.Header{Source: "simulation", Clock: "virtual", Seed: r.plan.Seed})
	res := &Result{
		Plan: r.plan, History: h, TraceHash: r.world.TraceHash(),
		Virtual: time.Duration(r.world.Now()), Events: r.world.Stats().Events, HealedAt: r.nemesis.healedAt,
	}
	c := verdict.Case{Violations: r.violations}
	if len(h.Operations) > 0 {
		res.Linear = linear.Check(&history.History{Header: h.Header, Operations: h.Operations}, bounds)
		for i := range res.Linear.Findings {
			c.Violations = append(c.Violations, res.Linear.Findings[i].Violation())
		}
		for _, u := range res.Linear.Undecided {
			c.Undecided = append(c.Undecided, fmt.Sprintf("key %q: %s", u.Key, u.Reason))
		}
	}
	res.Transactions = r.checkTransactions(h, &c)
	if v := scattered(h); v != nil {
		c.Violations = append(c.Violations, *v)
	}
	c.Violations = append(c.Violations, r.clients.Check(&r.evidence)...)
	c.Violations = slices.DeleteFunc(c.Violations, func(v verdict.Violation) bool { return r.muted(v.Oracle) })
	if res.Linear != nil && !r.muted(OraclePorcupine) {
		ours := res.Linear.Findings
		if r.muted(linear.Oracle) {
			ours = nil // Porcupine then judges alone.
		}
		AskPorcupine(&c, h.Operations, ours)
		r.evidence.Merge(&c.Evidence)
	}
	for _, a := range r.nemesis.active {
		r.nemesis.count(a, effectsOf(a)) // a violation has ended the run under it
	}
	r.nemesis.meanwhile()
	r.collect(h)
	c.Requirements = r.requirements() // which makes counters
	c.Evidence = r.evidence
	RequireReadBack(&c, h.Operations, r.nemesis.effectivePeriods())
	res.Verdict, res.Undecided, res.Requirements = Judge(c), c.Undecided, c.Requirements
	return res
}

func (r *runner) muted(oracle string) bool { return r.mute != nil && r.mute(oracle) }

// checkTransactions checks the transactions. They have their own keys, so they are checked without
// the other operations.
func (r *runner) checkTransactions(h *history.History, c *verdict.Case) *txn.Result {
	if len(h.Transactions) == 0 {
		return nil
	}
	res := txn.Check(&history.History{Header: h.Header, Transactions: h.Transactions}, txn.Options{})
	checked := res.Case()
	c.Violations, c.Undecided = append(c.Violations, checked.Violations...), append(c.Undecided, checked.Undecided...)
	r.evidence.Add("transactions acknowledged", int64(res.Acknowledged))
	r.evidence.Add("transactions failed", int64(res.Failed))
	r.evidence.Add("transactions unknown", int64(res.Unknown))
	return res
}

// collect fills the table of evidence.
func (r *runner) collect(h *history.History) {
	e := &r.evidence
	e.Add(verdict.CounterAcknowledged, 0)
	for i := range h.Operations {
		switch h.Operations[i].Outcome {
		case history.OK:
			e.Add(verdict.CounterAcknowledged, 1)
		case history.Failed:
			e.Add("operations failed", 1)
		case history.Unknown:
			e.Add("operations unknown", 1)
		}
	}
	r.oracle.CountSteps()
	e.Merge(&r.oracle.Evidence)
	for _, q := range cluster.AllQuirks() {
		e.Add(q.Counter(), r.cluster.Quirked(q))
	}
	stats := r.world.Stats().Map()
	for _, name := range slices.Sorted(maps.Keys(stats)) {
		e.Add("world "+name, int64(stats[name]))
	}
}

// Names of the oracles of this package, beside verdict.OracleLiveness.
const (
	OracleRouting = "routing"
	OracleCrash   = "crash"
)

// audits is the name of the counter of durability audits.
const audits = "durability audits"

// requirements returns what the evidence must show: above all, that each fault kind of the plan
// took effect (RUN-3).
func (r *runner) requirements() []verdict.Requirement {
	var out []verdict.Requirement
	if r.oracle.AuditDue() {
		out = append(out, verdict.Requirement{Counter: audits, AtLeast: 1, Because: "writes were acknowledged"})
	}
	out = append(out, r.drawnRequirements()...)
	return append(out, plan.Requirements(r.plan.Faults, &r.evidence)...)
}

// scattered finds a key that was served by two partitions, which must never happen.
func scattered(h *history.History) *verdict.Violation {
	served := map[string]uint64{}
	for i := range h.Operations {
		op := &h.Operations[i]
		p := op.Result.Partition
		if op.Outcome != history.OK || p == 0 {
			continue
		}
		if was, ok := served[op.Input.Key]; ok && was != p {
			return verdict.Violationf(OracleRouting, "two-partitions", "key %q was served by partition %d and by partition %d", op.Input.Key, was, p)
		}
		served[op.Input.Key] = p
	}
	return nil
}

// T is the part of *testing.T that MustPass needs.
type T interface {
	Helper()
	Errorf(format string, args ...any)
}

// MustPass fails a test if a plan (plan.json) does not decode or fails. An inconclusive run is no
// failure: where the bug is fixed, the plan's faults may have nothing to hit.
func MustPass(t T, planJSON string) {
	t.Helper()
	p, err := plan.Decode(strings.NewReader(planJSON))
	if err != nil {
		t.Errorf("%v", err)
		return
	}
	if v := Execute(p, Options{}).Verdict; !Sound(&v) {
		t.Errorf("the plan ended in %s:\n%s", v.Outcome, strings.Join(v.Reasons, "\n"))
	}
}
