package sim

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
)

// ReportFile is the name of the report in a run's directory.
const ReportFile = "report.html"

// WriteReport writes the page that shows the run. dir is the run's directory, log the events of the
// run (Options.Events), pictures the files of findings in dir.
func (r *Result) WriteReport(w io.Writer, dir string, log *events.Log, pictures []string) error {
	p, title := r.Plan, fmt.Sprintf("simulated run, seed %d", r.Plan.Seed)
	if r.Restored != nil {
		p, title = r.Restored, title+", restored from a backup"
	}
	d := &report.Data{
		Title: title, Verdict: r.Verdict, History: r.History,
		Events: log, Nodes: p.Machines(), Groups: ReportGroups(p), Settings: ReportSettings(p), Facts: r.facts(),
	}
	if r.Linear != nil {
		d.Findings = r.Linear.Findings
	}
	if r.Transactions != nil {
		d.Anomalies = r.Transactions.Findings
	}
	for _, path := range pictures {
		d.Pictures = append(d.Pictures, filepath.Base(path))
	}
	d.Replay = []report.Replay{
		{Command: "holdfast sim replay " + dir, Shows: "Repeats this run, with the same events."},
		{Command: "holdfast sim replay " + dir + " --trace", Shows: "Repeats the run and prints every event."},
	}
	if command := r.seedCommand(); command != "" {
		d.Replay = append(d.Replay, report.Replay{Command: command, Shows: "Repeats the run from the source tree. A different version of the code may draw a different plan."})
	}
	return report.Write(w, d)
}

// ReportGroups names the groups of a plan's cluster.
func ReportGroups(p *plan.Plan) (out []report.Group) {
	for _, id := range cluster.GroupsOf(p) {
		g := report.Group{ID: uint64(id), Name: fmt.Sprintf("partition %d", id), Partition: p.Sharded()}
		switch {
		case !p.Sharded():
			g.Name = "the group"
		case id == placement.MetaGroup:
			g.Name, g.Partition = "metadata", false
		}
		out = append(out, g)
	}
	return out
}

// seedCommand returns the command that draws the plan from its seed, or "" if the plan was edited.
// `sim run` has a flag for each plan.Ensurer, with the workload's name.
func (r *Result) seedCommand() string {
	flags := " --unsharded"
	if r.Plan.Sharded() {
		flags = " --sharded"
	}
	command := func(flags string) string {
		return fmt.Sprintf("go run ./cmd/holdfast sim run%s --from %d --seeds 1", flags, r.Plan.Seed)
	}
	if sameText(r.Plan, all.Draw(r.Plan.Seed, r.Plan.Sharded())) {
		return command(flags)
	}
	for _, w := range all.Workloads {
		if _, ok := w.(plan.Ensurer); ok && sameText(r.Plan, plan.DrawWith(w.Name(), r.Plan.Seed, r.Plan.Sharded())) {
			return command(flags + " --" + w.Name())
		}
	}
	return ""
}

// sameText reports whether two plans are saved as the same file.
func sameText(a, b *plan.Plan) bool {
	var one, other bytes.Buffer
	return a.Encode(&one) == nil && b.Encode(&other) == nil && bytes.Equal(one.Bytes(), other.Bytes())
}

// writeReplay writes REPLAY.txt.
func (r *Result) writeReplay(w io.Writer, dir string) error {
	text := fmt.Sprintf("Repeat this run:\n\n    holdfast sim replay %s\n", dir)
	if command := r.seedCommand(); command != "" {
		text += fmt.Sprintf("\nOr repeat it from the source tree, without these files:\n\n    %s\n", command)
	}
	_, err := io.WriteString(w, text)
	return err
}

// ReportFacts summarize a plan.
func ReportFacts(p *plan.Plan) []report.Fact {
	nodes := fmt.Sprint(p.Nodes)
	if p.Spares > 0 {
		nodes += fmt.Sprintf(" and %d spare", p.Spares)
	}
	out := []report.Fact{{Name: "seed", Value: fmt.Sprint(p.Seed)}, {Name: "nodes", Value: nodes}}
	if p.Sharded() {
		out = append(out, report.Fact{Name: "partitions", Value: fmt.Sprintf("%d with %d replicas", p.Sharding.Partitions, p.Sharding.Replicas)})
	}
	return append(out, report.Fact{Name: "clients", Value: fmt.Sprint(p.Clients)})
}

func (r *Result) facts() []report.Fact {
	return append(
		ReportFacts(r.Plan),
		report.Fact{Name: "operations", Value: fmt.Sprint(len(r.History.Operations))},
		report.Fact{Name: "virtual time", Value: r.Virtual.Round(time.Millisecond).String()},
		report.Fact{Name: "events", Value: fmt.Sprint(r.Events)},
		report.Fact{Name: "trace hash", Value: fmt.Sprintf("%016x", r.TraceHash)},
	)
}

// ReportSettings lists the settings of a plan.
func ReportSettings(p *plan.Plan) []report.Section {
	general := []report.Fact{{Name: "all faults end at", Value: p.HealAt.String()}, {Name: "faults planned", Value: fmt.Sprint(len(p.Faults))}}
	if p.Overtime > 0 {
		general = append(general, report.Fact{Name: "overtime for faults without effect, at most", Value: p.Overtime.String()})
	}
	if len(p.StayDead) > 0 {
		name := "nodes that stay dead"
		if p.Deaf(p.StayDead[0], true) {
			name = "nodes that stay unreachable"
		}
		general = append(general, report.Fact{Name: name, Value: fmt.Sprint(p.StayDead)})
	}
	out := []report.Section{
		{Title: "Run", Facts: general},
		{Title: "Nodes and clients", Facts: fields(p.Settings)},
		{Title: "Network", Facts: fields(p.Network)},
		{Title: "Disks", Facts: fields(p.Disk)},
	}
	if p.Quirks != (plan.Quirks{}) {
		out = append(out, report.Section{Title: "Quirks", Facts: fields(p.Quirks)})
	}
	if p.Sharded() {
		out = append(out, report.Section{Title: "Partitions", Facts: fields(*p.Sharding)})
	}
	return out
}

// fields lists the fields of a part of the plan, named as in plan.json.
func fields(part any) []report.Fact {
	var out []report.Fact
	v := reflect.ValueOf(part)
	for i := range v.NumField() {
		name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
		out = append(out, report.Fact{Name: strings.ReplaceAll(name, "_", " "), Value: fmt.Sprint(v.Field(i).Interface())})
	}
	return out
}
