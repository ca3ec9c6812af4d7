package simulate

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/engine"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// keptRun is a run whose directory has its report.
type keptRun struct {
	*outcome
	dir string
	// repeat is the command that runs it again.
	repeat string
}

// keep runs a plan again, and saves that run.
func (s *seedSearch) keep(p plan.Plan, name string) keptRun {
	s.t.Helper()
	parent, err := filepath.Abs(cmp.Or(s.test.Dir, os.TempDir()))
	var dir string
	if err == nil {
		dir, err = engine.NewDir(parent, fmt.Sprintf("%.40s-%s", s.test.Name, name))
	}
	if err != nil {
		s.t.Fatalf("simulate: %v", err)
	}
	selected, quickly := fmt.Sprint(p.Seed), []string{explainVariable + "=0"}
	if p.Listed || s.saved != nil {
		selected, quickly = filepath.Join(dir, planFile), nil
	}
	repeat := s.command(selected, quickly...)
	o := s.session.run(s.t.Context(), s.program, job{Plan: p, Dir: dir, Replay: []report.Replay{
		{Command: repeat, Shows: "Repeats this run exactly, for as long as the code stays the same."},
		{Command: s.command(selected, realVariable+"=1"), Shows: "Injects the same faults into real processes, without the stalls."},
	}})
	if err := writeJSON(filepath.Join(dir, planFile), p.WithStalls(o.Course.Stalls)); err != nil {
		s.t.Fatalf("simulate: %v", err)
	}
	return keptRun{o, dir, repeat}
}

// whereToLook names the command and the files of a run.
func (k keptRun) whereToLook() string {
	text := "repeat it: " + k.repeat + "\nlogs: " + k.dir
	if file := filepath.Join(k.dir, engine.ReportFile); k.Problem == "" {
		text += "\nreport: " + file
	}
	return text
}

func (o *outcome) repeats(first *outcome) bool {
	return o.Hash == first.Hash && o.Verdict == first.Verdict && slices.Equal(o.Fingerprints, first.Fingerprints)
}

// confirm runs a seed a second time (SIMULATE-1), and reports the seed if it has failed. It returns
// whether the search is to continue.
func (s *seedSearch) confirm(p plan.Plan, first *outcome) (more bool) {
	s.t.Helper()
	again := s.keep(p, fmt.Sprint("seed-", p.Seed))
	paragraphs := func(texts ...string) string {
		return strings.Join(slices.Concat(texts, again.caveats(), []string{again.whereToLook()}), "\n\n")
	}
	switch {
	case !again.repeats(first):
		s.failf("%s", paragraphs(fmt.Sprintf("simulate: seed %d does not repeat, so it has no verdict. Its first run had the hash %s and ended with %q, "+
			"and its second run %s and %q.", p.Seed, first.Hash, first.headline(), again.Hash, again.headline()), whyRunsDiffer))
		return false
	case again.Verdict == verdict.Violated:
		s.failf("%s", paragraphs(append([]string{fmt.Sprintf("seed %d: %s", p.Seed, again.headline())}, again.Details...)...))
		s.violatedPlan, s.violation = p, first
		return false
	case again.Verdict == verdict.Pass || again.Verdict == verdict.Vacuous:
		if s.test.Dir == "" {
			_ = os.RemoveAll(again.dir) // What remains only takes space.
		}
		return true
	}
	s.failf("%s", paragraphs(fmt.Sprintf("seed %d has no verdict: %s", p.Seed, cmp.Or(again.Problem, strings.Join(again.Details, "\n\n")))))
	s.undecided++
	// If no seed has worked yet, the others probably have the same problem.
	return s.passed > 0 && s.undecided < maxUndecided
}

const whyRunsDiffer = "Something that the simulation does not control has changed the course. The usual causes are a goroutine or a timer " +
	"that was started before simulate.Run, the address of a variable or a statistic of the memory in a message, and a file of " +
	"the real machine that has changed. If the test has none of these, the simulation itself has a bug."

// particulars matches what differs between two occurrences of a message.
var particulars = regexp.MustCompile(`[\w.:-]*\d[\w.:-]*`)

// causeOf returns the first fingerprint, or "". All exits have the same one, so it adds what the
// node has printed.
func causeOf(fingerprints []string, exits []process.Exit) string {
	if len(fingerprints) == 0 {
		return ""
	}
	unexcused := slices.IndexFunc(exits, func(e process.Exit) bool { return e.Excuse == "" })
	if unexcused < 0 || !strings.HasPrefix(fingerprints[0], "process/") {
		return fingerprints[0]
	}
	return fmt.Sprintf("%s %.80s", fingerprints[0], particulars.ReplaceAllString(exits[unexcused].Fatal, "#"))
}

// explainFailure reduces a plan with a violation to the faults and stalls that it needs.
func (s *seedSearch) explainFailure(p plan.Plan, failed *outcome) {
	t := s.t
	t.Helper()
	limit := min(s.explain, s.timeLeft())
	if limit <= 0 {
		return
	}
	s.announce("seed %d has a violation; reducing it for up to %v (%s=0 skips that)", p.Seed, limit.Round(time.Second), explainVariable)
	began, runs := time.Now(), 0
	namesNodes := func(f attack.Fault) bool { return strings.ContainsAny(f.Nodes, "0123456789") }
	reducer := &plan.Reducer{Nodes: s.test.Nodes, Interchangeable: !slices.ContainsFunc(sourceFaults(&s.test), namesNodes)}
	reducer.Try = func(candidates []plan.Plan) (found int, course plan.Course, more bool) {
		for _, o := range s.inOrder(len(candidates), func(i int) plan.Plan { return candidates[i] }) {
			runs++
			more = time.Since(began) < limit
			if o.Cause == failed.Cause {
				return found, o.Course, more
			}
			if !more {
				break
			}
			found++
		}
		return -1, course, more
	}
	reduced, minimal := reducer.Reduce(p, failed.Course)
	kept := s.keep(reduced, fmt.Sprintf("seed-%d-reduced", p.Seed))
	if kept.Cause != failed.Cause {
		s.failf("simulate: the reduced run does not repeat. %s\n\n%s", whyRunsDiffer, kept.whereToLook())
		return
	}
	ending := "Without any one of them, the violation did not return."
	if !minimal {
		ending = fmt.Sprintf("The time was up, so some may be unnecessary: %s allows more.", explainVariable)
	}
	t.Logf("%s reduced the %s and %s of seed %d to %s and %s with the same violation. %s\n\n%s\n%s\n\n%s",
		plural.Of(runs, "run"), plural.Of(failed.Course.Injected(), "fault"), plural.Of(len(failed.Course.Stalls), "stall"), p.Seed,
		plural.Of(kept.Course.Injected(), "fault"), plural.Of(len(reduced.Stalls), "stall"), ending,
		describeEvents(kept.Course), kept.Details[0], kept.whereToLook())
}
