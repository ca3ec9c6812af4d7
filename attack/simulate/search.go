package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// conduct runs the test in the process that the user has started.
func (s *session) conduct() {
	t := s.t
	t.Helper()
	sel, err := s.readSelection()
	if err != nil {
		t.Fatalf("simulate: %v", err)
	}
	if sel.real {
		s.attackForReal(sel)
		return
	}
	p, err := buildProgram()
	switch {
	case err == nil:
		(&seedSearch{session: s, selection: sel, program: p, until: workUntil(t), effective: map[nemesis.Kind]bool{}}).run()
	case sel.requested || errors.Is(err, errOtherModules): // SIMULATE-4
		t.Fatalf("simulate: %v\nTo use real processes instead, which do not repeat exactly, set %s=1.", err, realVariable)
	default:
		s.announce("using real processes instead, because %v", err)
		s.attackForReal(sel)
	}
}

// seedSearch simulates the selected seeds until one has a violation.
type seedSearch struct {
	*session
	*selection
	program *program
	until   time.Time

	failed      bool
	ran, passed int
	// inconclusive is the first plan whose run has lacked the evidence for a pass, or nil.
	inconclusive *plan.Plan
	// undecided counts the seeds without a verdict.
	undecided int
	// total has the sums of all seeds, and the caveats of any.
	total outcome
	// effective has each kind of fault that some seed has drawn, and whether it had an effect.
	effective map[nemesis.Kind]bool
	// violation is the outcome of violatedPlan, once that has repeated.
	violation    *outcome
	violatedPlan plan.Plan
}

// maxUndecided is the number of seeds without a verdict at which a search gives up.
const maxUndecided = 3

func (s *seedSearch) run() {
	t := s.t
	t.Helper()
	outcomes, stop := iter.Pull2(s.inOrder(s.count, func(i int) plan.Plan { return s.at(s.session, i) }))
	defer stop()
	shown := time.Now()
	// Unlike the body of a loop over a function, this one counts as a helper of the test.
	for p, o, more := outcomes(); more; p, o, more = outcomes() {
		s.tally(&p, o)
		failed := o.Verdict != verdict.Pass && o.Verdict != verdict.Vacuous
		if failed || s.ran == 1 {
			if more := s.confirm(p, o); !more {
				break
			}
		}
		if s.timeLeft() < 0 {
			break
		}
		if time.Since(shown) > time.Minute {
			shown = time.Now()
			s.announce("%s so far", s.totals())
		}
	}
	stop()
	s.summarize()
	if s.violation != nil {
		s.explainFailure(s.violatedPlan, s.violation)
	}
}

// inOrder runs some plans side by side, and yields their outcomes in order.
func (s *seedSearch) inOrder(count int, planAt func(int) plan.Plan) iter.Seq2[plan.Plan, *outcome] {
	type pending struct {
		plan plan.Plan
		done chan *outcome
	}
	return func(yield func(plan.Plan, *outcome) bool) {
		ctx, cancel := context.WithCancel(s.t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		slots := make(chan struct{}, runtime.GOMAXPROCS(0))
		// A slow run does not keep the other processors idle, but neither do they get far ahead.
		queue := make(chan pending, 2*cap(slots))
		running.Go(func() {
			defer close(queue)
			for i := range count {
				next := pending{planAt(i), make(chan *outcome, 1)}
				select {
				case queue <- next:
				case <-ctx.Done():
					return
				}
				slots <- struct{}{}
				running.Go(func() {
					defer func() { <-slots }()
					next.done <- s.session.run(ctx, s.program, job{Plan: next.plan})
				})
			}
		})
		for next := range queue {
			if !yield(next.plan, <-next.done) {
				return
			}
		}
	}
}

// workUntil returns the time at which a test has to end its work, so that it can still report. It
// is zero if there is none.
func workUntil(t reporter) time.Time {
	deadline, limited := t.Deadline()
	if !limited {
		return time.Time{}
	}
	return deadline.Add(-min(30*time.Second, time.Until(deadline)/5))
}

func (s *seedSearch) timeLeft() time.Duration {
	if s.until.IsZero() {
		return math.MaxInt64
	}
	return time.Until(s.until)
}

func (s *seedSearch) failf(format string, args ...any) {
	s.t.Helper()
	s.failed = true
	s.t.Errorf(format, args...)
}

// tally adds a seed to the totals.
func (s *seedSearch) tally(p *plan.Plan, o *outcome) {
	s.t.Helper()
	s.ran++
	s.t.Logf("seed %d: %s; %s, %s and %s in %.0f s, which took %.1f s of CPU; hash %s", p.Seed, o.headline(), plural.Of(o.Operations, "operation"),
		plural.Of(o.Course.Injected(), "fault"), plural.Of(len(o.Course.Stalls), "stall"), o.Simulated.Seconds(), o.CPU.Seconds(), o.Hash)
	switch o.Verdict {
	case verdict.Pass:
		s.passed++
	case verdict.Vacuous:
		s.t.Logf("%s", strings.Join(o.Details, "\n"))
		s.inconclusive = cmp.Or(s.inconclusive, p)
	}
	for _, step := range p.Steps {
		s.effective[step.Kind] = s.effective[step.Kind] || o.Evidence.Count(step.Kind.Counter()) > 0
	}
	s.total.Operations += o.Operations
	s.total.Simulated += o.Simulated
	s.total.CPU += o.CPU
	s.total.Shared = union(s.total.Shared, o.Shared)
	s.total.Unsupported = union(s.total.Unsupported, o.Unsupported)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (o *outcome) headline() string {
	switch o.Verdict {
	case "":
		return "no verdict"
	case verdict.Vacuous:
		return "inconclusive"
	case verdict.Violated:
		return fmt.Sprintf("%s (%s)", o.Verdict, strings.Join(o.Fingerprints, ", "))
	}
	return string(o.Verdict)
}

func (s *seedSearch) totals() string {
	return fmt.Sprintf("%d of %s passed, with %s in %.0f s of virtual time and %.1f s of CPU", s.passed, plural.Of(s.ran, "seed"),
		plural.Of(s.total.Operations, "operation"), s.total.Simulated.Seconds(), s.total.CPU.Seconds())
}

// announce prints a line at once. Package testing would hold it back, and drop it after a pass.
func (s *session) announce(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "simulate: %s: %s\n", s.t.Name(), fmt.Sprintf(format, args...))
}

// summarize fails the test unless its seeds amount to a pass (SIMULATE-3).
func (s *seedSearch) summarize() {
	t := s.t
	t.Helper()
	t.Logf("%s", s.totals())
	if s.failed {
		return
	}
	switch {
	case s.ran < s.count:
		rest := fmt.Sprintf("%d-%d", s.first+uint64(s.ran), s.first+uint64(s.count)-1)
		s.failf("the time was up after %d of %s, which had no violation. Raise -timeout, and continue with:\n%s",
			s.ran, plural.Of(s.count, "seed"), s.command(rest))
	case 2*s.passed <= s.ran:
		kept := s.keep(*s.inconclusive, fmt.Sprint("seed-", s.inconclusive.Seed))
		s.failf("inconclusive: only %d of %s had the evidence for a pass. The first that lacked it was seed %d.\n\n%s",
			s.passed, plural.Of(s.ran, "seed"), s.inconclusive.Seed, kept.whereToLook())
	}
	for _, kind := range slices.Sorted(maps.Keys(s.effective)) {
		if !s.effective[kind] && !slices.Contains(s.optionalKinds(), kind) {
			s.failf("inconclusive: no %s had an effect in %s: %s", kind, plural.Of(s.ran, "seed"), kind.WhyRequired())
		}
	}
	// Whoever reads a pass must know what it covers.
	if !s.failed && !testing.Verbose() {
		s.announce("%s", s.totals())
	}
	for _, caveat := range s.total.caveats() {
		s.announce("%s", caveat)
	}
}
