package inprocess

import (
	"fmt"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

// Save writes the run to a directory, which it creates: plan.json, verdict.json, history.jsonl,
// events.jsonl, nodes.log and report.html. repeat is the command that executes the plan again.
func (r *Result) Save(dir, repeat string) error {
	d := r.reportData(repeat)
	return run.WriteFiles(dir, append(
		run.CommonFiles(r.Plan, d.History, &r.Verdict, r.Course),
		run.File{Name: "nodes.log", Write: func(w io.Writer) error {
			_, err := io.WriteString(w, r.Log)
			return err
		}},
		run.File{Name: run.ReportFile, Write: func(w io.Writer) error { return report.Write(w, d) }},
	)...)
}

func (r *Result) reportData(repeat string) *report.Data {
	p := r.Plan
	d := &report.Data{
		Title: fmt.Sprintf("in-process run, seed %d", p.Seed), Verdict: r.Verdict, History: r.History, Events: r.Course,
		Nodes: p.Machines(), Groups: run.ReportGroups(p), Settings: run.ReportSettings(p),
		Facts:  append(run.ReportFacts(p), report.Fact{Name: "virtual time", Value: r.Virtual.Round(time.Millisecond).String()}),
		Replay: []report.Replay{{Command: repeat, Shows: "Executes the plan again. Goroutines are scheduled differently each time."}},
	}
	if d.History == nil {
		d.History = &history.History{}
	}
	if r.Linear != nil {
		d.Findings = r.Linear.Findings
	}
	if r.Transactions != nil {
		d.Anomalies = r.Transactions.Findings
	}
	return d
}
