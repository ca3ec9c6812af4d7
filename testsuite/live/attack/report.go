package attack

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

// report writes the page that shows the run.
func (r *Result) report(w io.Writer, dir string, pictures []string) error {
	p, title := r.Plan, fmt.Sprintf("live run of %s, seed %d", r.Store, r.Plan.Seed)
	if r.Restored != nil {
		p, title = r.Restored, title+", restored from a backup"
	}
	d := &report.Data{
		Title: title, Verdict: r.Verdict, History: r.History, Findings: r.Linear.Findings,
		Events: r.Course, Nodes: p.Machines(), Groups: run.ReportGroups(p), Settings: run.ReportSettings(p),
		Facts: append(
			run.ReportFacts(p),
			report.Fact{Name: "operations", Value: fmt.Sprint(len(r.History.Operations))},
			report.Fact{Name: "took", Value: r.Took.Round(time.Millisecond).String()},
			report.Fact{Name: "times of the plan", Value: fmt.Sprintf("× %.3g", r.Scale)},
		),
	}
	if r.Transactions != nil {
		d.Anomalies = r.Transactions.Findings
	}
	if s := r.Translation.section(); len(s.Facts) > 0 {
		d.Settings = append([]report.Section{s}, d.Settings...)
	}
	for _, path := range pictures {
		d.Pictures = append(d.Pictures, filepath.Base(path))
	}
	d.Replay = r.commands(dir)
	return report.Write(w, d)
}

// commands are the next steps after a live run.
func (r *Result) commands(dir string) []report.Replay {
	again := report.Replay{Command: "holdfast live run --plan " + filepath.Join(dir, "plan.json"), Shows: "Plays the plan again. Real processes do not take the same course twice."}
	if r.Store != nameOfHoldfast {
		again = report.Replay{
			Command: "holdfast check history " + filepath.Join(dir, "history.jsonl"),
			Shows:   "Checks again what the clients saw.",
		}
		return []report.Replay{again}
	}
	simulated := filepath.Join(dir, "simulated")
	return []report.Replay{
		again,
		{Command: fmt.Sprintf("holdfast sim replay %s --seeds 100 --keep %s", dir, simulated), Shows: "Simulates the plan with one seed after the other until one fails, and keeps that run."},
		{Command: "holdfast sim shrink " + simulated, Shows: "If one did, finds a smaller plan that fails in the same way."},
		{Command: "holdfast check history " + filepath.Join(dir, "history.jsonl"), Shows: "Checks again what the clients saw."},
	}
}

// nameOfHoldfast is the only store that can be simulated.
const nameOfHoldfast = "holdfast"

// section lists the differences from the plan.
func (t *Translation) section() report.Section {
	s := report.Section{Title: "Differences from the plan"}
	for how, list := range [][]string{t.Differently, t.Skipped} {
		for _, text := range list {
			name, rest, _ := strings.Cut(text, ": ")
			s.Facts = append(s.Facts, report.Fact{Name: name, Value: []string{"played differently: ", "not played: "}[how] + rest})
		}
	}
	return s
}
