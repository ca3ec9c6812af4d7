package main

import (
	"time"

	"github.com/holdfastdb/holdfast/testsuite/coverage"
	"github.com/holdfastdb/holdfast/testsuite/explore"
	"github.com/holdfastdb/holdfast/testsuite/hunt"
	"github.com/holdfastdb/holdfast/testsuite/mutants"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

// searcher runs the seeds of a task one at a time.
type searcher struct {
	task     *mutants.Task
	explorer *explore.Explorer
	report   mutants.Report
	stop     chan struct{}

	// current describes the run in progress, and found the failed run to report.
	current hunt.Found
	found   *hunt.Found
}

// search runs the seeds of a task until one fails in the way that the task wants.
func search(t *mutants.Task) *mutants.Report {
	s := &searcher{task: t, stop: make(chan struct{})}
	o := hunt.Options{
		From: t.From, Seeds: t.Seeds, Workers: 1, KeepGoing: true, Stop: s.stop,
		Plan: s.draw, Mute: s.mute, Sound: s.ended, Failed: s.failed,
	}
	if t.Plan == nil && t.Strategy != explore.Swarm {
		s.explorer, o.Covered = explore.New(t.Strategy, t.Sharded), s.learn
	}
	s.report.Report = *hunt.Run(o)
	s.report.Found = s.found
	return &s.report
}

func (s *searcher) draw(seed uint64) *plan.Plan {
	s.current = hunt.Found{Seed: seed}
	switch c := &s.current; {
	case s.explorer != nil:
		c.Plan, c.Strategy = s.explorer.Choose(seed)
	case s.task.Plan != nil:
		c.Plan = s.task.Plan.Clone()
		c.Plan.Seed = seed
	default:
		c.Plan = plan.Swarm(seed, s.task.Sharded)
	}
	return s.current.Plan
}

// mute is called for each violation.
func (s *searcher) mute(oracle string) bool {
	muted := s.task.Oracles.Mutes(oracle)
	if muted && oracle == run.OracleCrash {
		s.report.Panics++
	}
	return muted
}

func (s *searcher) learn(seed uint64, seen coverage.Seen, res *run.Result, failed bool) {
	s.explorer.Learn(s.current.Plan, s.current.Strategy, seed, seen, res.Events, failed)
}

func (s *searcher) ended(res *run.Result) { s.report.TraceHash = res.TraceHash }

func (s *searcher) failed(res *run.Result) {
	s.ended(res)
	f := s.current
	f.Outcome = res.Verdict.Outcome
	if v := res.Verdict.Violations; len(v) > 0 {
		f.Oracle, f.Fingerprint, f.Message, f.At = v[0].Oracle, v[0].Fingerprint, v[0].Message, time.Duration(v[0].At)
	}
	wanted := s.task.Wanted == "" || s.task.Wanted == f.Fingerprint
	if wanted || s.found == nil {
		s.found = &f
	}
	if wanted {
		close(s.stop)
	}
}
