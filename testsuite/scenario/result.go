package scenario

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Result is a finished run.
type Result struct {
	Plan *plan.Plan
	// Restored is set if the run failed in the cluster that a backup was restored into. It is that
	// cluster's plan, and Observations belong to that cluster.
	Restored *plan.Plan
	Verdict  verdict.Verdict
	Differences
	// Took is how long the run took on the engine's clock, without the shutdown.
	Took time.Duration
	Observations
}

// Observations are what was seen of one cluster.
type Observations struct {
	// History and Linear are nil if the run ended before the clients could be asked. Transactions
	// is nil if the run had none.
	History      *history.History
	Linear       *linear.Result
	Transactions *txn.Result
	// Course has the states of the nodes and the faults.
	Course *events.Log
	// Log has the output of all nodes, if the engine collects it.
	Log string
	// Backup is one that the clients have taken, or nil.
	Backup *clients.Backup
}

// WithRestore executes a plan. If that run is sound and has taken a backup, it also executes
// Plan.Restored, and combines the results. execute runs one cluster, into which it first restores
// the backup unless that is nil.
func WithRestore(p *plan.Plan, execute func(*plan.Plan, *clients.Backup) (*Result, error)) (*Result, error) {
	res, err := execute(p, nil)
	if err != nil || p.Restored == nil || res.Backup == nil || !sim.Sound(&res.Verdict) {
		return res, err
	}
	second, err := execute(p.Restored, res.Backup)
	if err != nil {
		return res, err
	}
	res.Verdict = sim.WithRestored(&res.Verdict, &second.Verdict)
	res.Differences = res.union(second.Differences)
	res.Took += second.Took
	if !sim.Sound(&second.Verdict) {
		res.Restored, res.Observations = p.Restored, second.Observations
	}
	return res, nil
}

// Page has the parts of a saved run that depend on the engine.
type Page struct {
	// Title says what kind of run it is, and Facts are added to those of the plan.
	Title string
	Facts []report.Fact
	// Replay has the commands with which to look into the run.
	Replay []report.Replay
}

// Save writes the run to a directory, which it creates: plan.json, verdict.json, history.jsonl,
// events.jsonl, REPLAY.txt, nodes.log if there is a log, a picture of each key that is not
// linearizable, and report.html.
func (r *Result) Save(dir string, page Page) error {
	d := r.reportData(page)
	var replay strings.Builder
	for _, c := range page.Replay {
		fmt.Fprintf(&replay, "%s\n\n    %s\n\n", c.Shows, c.Command)
	}
	files := append(sim.CommonFiles(r.Plan, d.History, &r.Verdict, r.Course), textFile("REPLAY.txt", replay.String()))
	if r.Log != "" {
		files = append(files, textFile("nodes.log", r.Log))
	}
	if err := sim.WriteFiles(dir, files...); err != nil {
		return err
	}
	if len(d.Findings) > 0 {
		pictures, err := r.Linear.WriteVisualization(dir)
		if err != nil {
			return err
		}
		for _, path := range pictures {
			d.Pictures = append(d.Pictures, filepath.Base(path))
		}
	}
	return sim.WriteFiles(dir, sim.File{Name: sim.ReportFile, Write: func(w io.Writer) error { return report.Write(w, d) }})
}

func textFile(name, text string) sim.File {
	return sim.File{Name: name, Write: func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}}
}

func (r *Result) reportData(page Page) *report.Data {
	p := cmp.Or(r.Restored, r.Plan)
	d := &report.Data{
		Title: fmt.Sprintf("%s, seed %d", page.Title, r.Plan.Seed), Verdict: r.Verdict, History: cmp.Or(r.History, &history.History{}),
		Events: r.Course, Nodes: p.Machines(), Groups: sim.ReportGroups(p), Settings: sim.ReportSettings(p), Replay: page.Replay,
	}
	if r.Restored != nil {
		d.Title += ", restored from a backup"
	}
	d.Facts = append(sim.ReportFacts(p), report.Fact{Name: "operations", Value: fmt.Sprint(len(d.History.Operations))})
	d.Facts = append(d.Facts, page.Facts...)
	if r.Linear != nil {
		d.Findings = r.Linear.Findings
	}
	if r.Transactions != nil {
		d.Anomalies = r.Transactions.Findings
	}
	if s := r.section(); len(s.Facts) > 0 {
		d.Settings = append([]report.Section{s}, d.Settings...)
	}
	return d
}

// section lists the differences in a report.
func (d Differences) section() report.Section {
	s := report.Section{Title: "Differences from the plan"}
	add := func(prefix string, list []string) {
		for _, text := range list {
			part, rest, _ := strings.Cut(text, ": ")
			s.Facts = append(s.Facts, report.Fact{Name: part, Value: prefix + rest})
		}
	}
	add("played differently: ", d.Differently)
	add("not played: ", d.Skipped)
	return s
}
