package scenario

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Differences lists how a run deviates from its plan. Each entry begins with the part of the plan
// and a colon.
type Differences struct {
	// Differently describes what is weaker than in the simulation, and Skipped what is left out.
	Differently []string `json:"differently"`
	Skipped     []string `json:"skipped"`
}

// union returns the entries of both, sorted and without duplicates. Its lists are never nil.
func (d Differences) union(other Differences) Differences {
	join := func(a, b []string) []string {
		all := append(append([]string{}, a...), b...)
		slices.Sort(all)
		return slices.Compact(all)
	}
	return Differences{Differently: join(d.Differently, other.Differently), Skipped: join(d.Skipped, other.Skipped)}
}

// Record collects what a run finds. The zero value is empty, and it is safe for concurrent use.
type Record struct {
	mu          sync.Mutex
	found       verdict.Case
	differences Differences
	// effective has the periods of the faults that took effect.
	effective []sim.Period
}

// Violate records a violation, unless its fingerprint is known.
func (r *Record) Violate(v *verdict.Violation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(r.found.Violations, func(known verdict.Violation) bool { return known.Fingerprint == v.Fingerprint }) {
		r.found.Violations = append(r.found.Violations, *v)
	}
}

// Violated reports whether a violation was recorded.
func (r *Record) Violated() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.found.Violations) > 0
}

// Undecided records that a check could not be made, which makes the verdict unknown.
func (r *Record) Undecided(format string, args ...any) {
	r.Add(&verdict.Case{Undecided: []string{fmt.Sprintf(format, args...)}})
}

// Require makes the run inconclusive unless a counter is positive at the end.
func (r *Record) Require(counter, because string) {
	r.Add(&verdict.Case{Requirements: []verdict.Requirement{{Counter: counter, AtLeast: 1, Because: because}}})
}

// Add records all that another check has found.
func (r *Record) Add(c *verdict.Case) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found.Violations = append(r.found.Violations, c.Violations...)
	r.found.Undecided = append(r.found.Undecided, c.Undecided...)
	r.found.Requirements = append(r.found.Requirements, c.Requirements...)
	r.found.Evidence.Merge(&c.Evidence)
}

// Count adds to a counter of the evidence.
func (r *Record) Count(name string, n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found.Evidence.Add(name, n)
}

func (r *Record) counted(name string) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.found.Evidence.Count(name)
}

// tookEffect records that a fault which began at a time, and has just ended, took effect.
func (r *Record) tookEffect(began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.effective = append(r.effective, sim.Period{Begin: began.UnixNano(), End: time.Now().UnixNano()})
}

// RequireReadBack makes the run inconclusive unless its history shows that the loss of a write
// would have been noticed (RUN-7). Call it after the Executor has healed the cluster.
func (r *Record) RequireReadBack(h *history.History) {
	r.mu.Lock()
	defer r.mu.Unlock()
	sim.RequireReadBack(&r.found, h.Operations, r.effective)
}

// Skipped lists a part of the plan that the run does not execute.
func (r *Record) Skipped(part, why string) { r.note(Differences{Skipped: []string{part + ": " + why}}) }

// Differently lists a part of the plan that the run executes in a weaker form.
func (r *Record) Differently(part, how string) {
	r.note(Differences{Differently: []string{part + ": " + how}})
}

func (r *Record) note(d Differences) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.differences = r.differences.union(d)
}

// Judge returns the verdict on what was recorded, and the differences from the plan.
func (r *Record) Judge() (verdict.Verdict, Differences) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return sim.Judge(r.found), r.differences.union(Differences{})
}
