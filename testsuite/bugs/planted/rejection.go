package planted

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

const (
	// rejectionPlansDir has the kept plans of bugs that the specification does not reject at once.
	rejectionPlansDir = plansDir + "/specification"
	// promptRuns is the number of runs within which a rejection needs no kept plan.
	promptRuns = 4
	// borrowedSeeds is the number of seeds for the plan that was kept for the other oracles.
	borrowedSeeds = 50
	// missSeeds bounds the search for a bug that the catalogue does not claim to be rejected.
	missSeeds = 300
)

// Rejection is the result of running a mutant with the specification as the only oracle (MUT-6).
type Rejection struct {
	// Rule is the step and guard that rejected the bug, or "" if none did.
	Rule string
	// InTest is set if that happened in a test rather than in a simulated run.
	InTest bool
	// Runs is the number of simulated runs, and CPU their time.
	Runs uint64
	CPU  time.Duration
	// Panics and Floods count the runs that ended early, in a panic or in a flood of messages.
	Panics, Floods uint64
	// StalePlan is set if the plan that was kept for the specification no longer works.
	StalePlan bool

	// undecided is set if no search has followed the stale plan.
	undecided bool
}

// confirms reports whether the result bears out what the catalogue claims.
func (r *Rejection) confirms(c *Classification) bool {
	return c.Rule == "" || r.Rule == c.Rule
}

func (r *Rejection) status(class Class) string {
	switch {
	case r.Rule != "" && r.InTest:
		return "rejected (test)"
	case r.Rule != "":
		return "rejected"
	case class == Outside:
		return "outside"
	default:
		return "missed"
	}
}

// rejectionSearch looks for a run in which the specification rejects a mutant.
type rejectionSearch struct {
	*Builder
	mutant *Mutant
	result Rejection
	// found is the report with the run that result.Rule is from.
	found *Report
}

// reject runs a safety bug against the specification alone. If the catalogue names a rule, the
// search continues until that rule rejects the bug.
func (o *Options) reject(ctx context.Context, b *Builder, m *Mutant) (*Rejection, error) {
	c := &m.Specification
	if c.Test.Run != "" {
		return b.rejectInTest(ctx, m)
	}
	s := &rejectionSearch{Builder: b, mutant: m}
	if o.Replay {
		kept, err := s.tryPlan(ctx, rejectionPlansDir, replaySeeds)
		if err != nil {
			return nil, err
		}
		if s.done() {
			return &s.result, s.finish(ctx, o.Record && s.result.Runs > 1)
		}
		s.result.StalePlan = kept && !o.Record
		if kept && o.NoSearch {
			s.result.undecided = true
			return &s.result, nil
		}
	}
	if _, err := s.tryPlan(ctx, plansDir, borrowedSeeds); err != nil {
		return nil, err
	}
	if !s.done() {
		t := m.search(rangeStart(0), cmp.Or(o.Strategy, explore.All))
		if c.Rule == "" {
			t.Seeds = missSeeds
		}
		if err := s.try(ctx, t); err != nil {
			return nil, err
		}
	}
	if !s.done() {
		return &s.result, nil
	}
	if o.Record && s.result.Runs <= promptRuns {
		if err := os.Remove(filepath.Join(b.root, rejectionPlansDir, m.planFile())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return &s.result, s.finish(ctx, o.Record && s.result.Runs > promptRuns)
}

func (s *rejectionSearch) done() bool {
	return s.result.Rule != "" && s.result.confirms(&s.mutant.Specification)
}

// tryPlan runs the mutant's plan in a directory, and reports whether there is one.
func (s *rejectionSearch) tryPlan(ctx context.Context, dir string, seeds uint64) (bool, error) {
	p, err := s.readKept(dir, s.mutant)
	if p == nil {
		return false, err
	}
	return true, s.try(ctx, replay(p, seeds, OnlySpecification))
}

func (s *rejectionSearch) try(ctx context.Context, t Task) error {
	const prefix = oracle.Specification + "/"
	t.Oracles = OnlySpecification
	if rule := s.mutant.Specification.Rule; rule != "" {
		t.Wanted = []string{prefix + rule}
	}
	r, err := s.hunt(ctx, s.mutant, t)
	if err != nil {
		return err
	}
	s.result.Runs += r.Runs
	s.result.CPU += r.CPU
	s.result.Panics += r.Panics
	s.result.Floods += r.Floods
	if r.Found == nil {
		return nil
	}
	rule, ok := strings.CutPrefix(r.Found.Fingerprint, prefix)
	if !ok {
		return fmt.Errorf("seed %d failed with %q, although only the specification was on", r.Found.Seed, r.Found.Fingerprint)
	}
	s.result.Rule, s.found = rule, r
	return nil
}

// finish checks that the rejected run passes without the bug (MUT-3), and may keep its plan.
func (s *rejectionSearch) finish(ctx context.Context, keep bool) error {
	if _, err := s.control(ctx, s.mutant, s.found.Found.Plan); err != nil || !keep {
		return err
	}
	p, err := s.shrunk(ctx, s.mutant, s.found.Found.Plan, OnlySpecification)
	if err != nil {
		return err
	}
	return savePlan(filepath.Join(s.root, rejectionPlansDir), s.mutant.planFile(), p)
}

// rejectionMessage matches a rejection in the output of a test: the tests of Raft print its
// fingerprint, and those of transactions its guard and step.
var rejectionMessage = regexp.MustCompile(`specification/(\w+/[\w-]+): |guard ([\w-]+) of step (\w+) does not hold`)

// ruleIn returns the first rule that a test's output reports as broken, or "".
func ruleIn(output []byte) string {
	switch match := rejectionMessage.FindSubmatch(output); {
	case match == nil:
		return ""
	case match[1] != nil:
		return string(match[1])
	default:
		return fmt.Sprintf("%s/%s", match[3], match[2])
	}
}

// rejectInTest runs the test of a Classification. A failure for another reason is no rejection.
func (b *Builder) rejectInTest(ctx context.Context, m *Mutant) (*Rejection, error) {
	failed, output, err := b.runTest(ctx, m.Specification.Test, m, 1)
	if err != nil || !failed {
		return &Rejection{}, err
	}
	return &Rejection{Rule: ruleIn(output), InTest: true}, nil
}

// tally counts safety bugs by how the specification rejects them.
type tally struct {
	bugs, inSimulation, inTests int
}

func (t *tally) add(rule string, inTest bool) {
	t.bugs++
	switch {
	case rule == "":
	case inTest:
		t.inTests++
	default:
		t.inSimulation++
	}
}

// share returns n with its percentage of the bugs, rounded down.
func (t *tally) share(n int) string { return fmt.Sprintf("%d (%d %%)", n, 100*n/max(t.bugs, 1)) }

// RejectionSummary says how many safety bugs the specification rejected: of all, and of those that
// it covers.
func RejectionSummary(scores []*Score) string {
	var all, covered tally
	for _, s := range scores {
		var r Rejection
		if s.Rejection != nil {
			r = *s.Rejection
		}
		all.add(r.Rule, r.InTest)
		if s.Mutant.Specification.Class == Covered {
			covered.add(r.Rule, r.InTest)
		}
	}
	line := func(t *tally, what string) string {
		return fmt.Sprintf("of %d %s, the specification rejects %s in simulated runs, and %s with tests",
			t.bugs, what, t.share(t.inSimulation), t.share(t.inSimulation+t.inTests))
	}
	return line(&all, "safety bugs") + "\n" + line(&covered, "that it covers")
}
