package job

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/dialogs"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// PlanOf returns the plan of a job, with the job's schedule.
func PlanOf(job subprocess.Job) *plan.Plan {
	var p *plan.Plan
	switch {
	case job.Dialogs && job.Plan != nil:
		p = dialogs.DrawPlan(job.Plan.Seed)
	case job.Dialogs:
		p = dialogs.DrawPlan(job.Seed)
	case job.Plan != nil:
		p = job.Plan.Clone()
	default:
		p = inprocess.Draw(job.Seed)
	}
	p.Schedule = job.Schedule
	return p
}

// Execute executes a job, and saves the run if it fails. The process must follow the job's
// schedule, if it has one.
func Execute(t *testing.T, job subprocess.Job) (*subprocess.Outcome, error) {
	var r *inprocess.Result
	if job.Dialogs {
		r = dialogs.Execute(t, PlanOf(job))
	} else {
		r = inprocess.Execute(t, PlanOf(job), inprocess.Options{Activities: activity.All()})
	}
	outcome := &subprocess.Outcome{Plan: r.Plan, Verdict: r.Verdict, Took: r.Took, Calls: r.Calls}
	if job.Schedule != 0 {
		outcome.Hash = hash(r)
	}
	if job.Dir == "" || sim.Sound(&r.Verdict) {
		return outcome, nil
	}
	shows := "Repeats this run exactly."
	if job.Schedule == 0 {
		shows = "Searches for an order of goroutines with which the plan fails again. Such a run repeats exactly."
	}
	return outcome, r.Save(job.Dir, scenario.Page{
		Title:  "in-process run",
		Facts:  []report.Fact{{Name: "virtual time", Value: r.Took.Round(time.Millisecond).String()}},
		Replay: []report.Replay{{Command: job.Command(), Shows: shows}},
	})
}

// hash computes subprocess.Outcome.Hash.
func hash(r *inprocess.Result) uint64 {
	digest := xxhash.New()
	// The message of a violation can have stacks, which have addresses.
	log, _, _ := strings.Cut(r.Log, " VIOLATION ")
	fmt.Fprintln(digest, schedule.Hash(), log, r.Verdict.Evidence.Counters())
	if r.History != nil {
		// The digest accepts all writes, and the history was checked.
		_ = history.Write(digest, r.History)
	}
	return digest.Sum64()
}
