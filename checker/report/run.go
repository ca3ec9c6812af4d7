package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Limits that keep a report on a run below MaxBytes, together with those of the timeline.
const (
	// maxRunFindings is the number of violations that are shown with their operations.
	maxRunFindings = 20
	// maxMarked is the number of operations that one finding marks in the timeline.
	maxMarked = 2_000
	// A finding shows up to maxLogs logs, with up to maxLogLines lines each.
	maxLogs, maxLogLines = 6, 20
	maxMessageLines      = 60
)

// RunData is the content of a report on a run against any system. The caller describes the
// operations and the findings, so the report needs no model of them.
type RunData struct {
	Title string
	// Facts summarize the run, for the head of the page.
	Facts   []Fact
	Verdict verdict.Verdict
	// Summary says what was checked.
	Summary  string
	Replay   []Replay
	Settings []Section
	// Began is the origin of the time axis, in nanoseconds on the clock of the operations and
	// events. Whatever happened earlier is shown at the origin.
	Began int64
	// Operations are in the order of their calls, and so of their IDs.
	Operations []RunOperation
	// Findings explain the first violations of the verdict, in the same order.
	Findings []RunFinding
	// Logs are shown apart from any violation.
	Logs []RunLog
	// Transactions is the history that the anomalies of Findings refer to. It may be nil.
	Transactions *history.History
	// Events has the faults and the states of the nodes. It may be nil.
	Events *events.Log
	Nodes  int
}

// RunOperation is one operation of a run.
type RunOperation struct {
	ID, Client, Node int
	// Object is the key by which the timeline can be filtered. Text describes the request and the
	// response.
	Object, Text string
	Outcome      history.Outcome
	// Call and Return are event numbers, and CallTime and ReturnTime are nanoseconds.
	Call, Return         int64
	CallTime, ReturnTime int64
}

// RunFinding explains a violation.
type RunFinding struct {
	// Operations are the IDs of the operations that contradict each other. Marked are the IDs of
	// further operations to mark in the timeline, such as all lost writes.
	Operations, Marked []int
	// Details are sentences that follow the operations.
	Details []string
	// Anomaly is drawn if it is not nil.
	Anomaly *txn.Finding
	Logs    []RunLog
}

// RunLog is an excerpt of a node's log.
type RunLog struct{ Title, Lines string }

// runFinding is a finding as the template shows it.
type runFinding struct {
	objectFinding
	// Lines takes the place of Why for a message of several lines.
	Lines   string
	Details []string
	Logs    []RunLog
}

// WriteRun writes the report on a run. It returns the writer's errors.
func WriteRun(w io.Writer, d *RunData) error {
	p := newPage(d.Title, "", &d.Verdict, d.Facts, d.Replay)
	p.Objects, p.Run, p.Property = true, true, plain(d.Summary, maxMessage)
	p.Timeline = len(d.Operations) > 0 || d.Events != nil
	for _, s := range d.Settings {
		p.Settings = append(p.Settings, Section{plain(s.Title, maxMessage), plainFacts(s.Facts)})
	}
	p.Logs = plainLogs(d.Logs)
	r := &runHistory{RunData: d, clock: clock{base: d.Began}}
	payload, texts := r.timeline(p.runViolations(r))
	p.Notes = append(notes(payload, texts), p.Notes...)
	p.headlines(&d.Verdict)
	p.faults(payload)
	p.evidence(&d.Verdict)
	return p.write(w, payload)
}

// runViolations adds the violations, and returns the operations to mark in the timeline for each
// finding, as indexes into r.Operations.
func (p *page) runViolations(r *runHistory) (marked [][]int) {
	all := r.Verdict.Violations
	p.MoreViolations = max(0, len(all)-maxObjectViolations)
	for i, v := range all[:len(all)-p.MoreViolations] {
		out := violation{Oracle: v.Oracle, Fingerprint: plain(v.Fingerprint, maxFindingText), Message: plain(v.Message, maxMessage)}
		if i < min(len(r.Findings), maxRunFindings) {
			f := &r.Findings[i]
			out.Run = r.describe(f, out.Message)
			if len(f.Operations) == 0 && strings.Contains(v.Message, "\n") {
				out.Run.Lines = plainLines(v.Message, maxMessageLines)
			}
			if f.Anomaly != nil && r.Transactions != nil {
				out.Drawing = draw(r.Transactions, f.Anomaly)
			}
			if places := r.find(slices.Concat(f.Operations, f.Marked)); len(places) > 0 {
				out.Run.Number, out.Run.InTimeline = len(marked), true
				marked = append(marked, places[:min(len(places), maxMarked)])
			}
		}
		p.Violations = append(p.Violations, out)
	}
	return marked
}

// runHistory makes the tables and the timeline of a run.
type runHistory struct {
	*RunData
	clock clock
}

// find returns the indexes of the operations with the given IDs. It skips unknown IDs.
func (r *runHistory) find(ids []int) (places []int) {
	for _, id := range ids {
		if i, ok := slices.BinarySearchFunc(r.Operations, id, func(op RunOperation, id int) int { return cmp.Compare(op.ID, id) }); ok {
			places = append(places, i)
		}
	}
	return places
}

// span returns the times of an operation on the axis.
func (r *runHistory) span(op *RunOperation) (from, to int64) {
	from = max(0, r.clock.us(op.CallTime))
	return from, max(from, r.clock.us(op.ReturnTime))
}

func (r *runHistory) describe(f *RunFinding, why string) *runFinding {
	places := r.find(f.Operations)
	rows := min(len(places), maxFindingRows)
	out := &runFinding{objectFinding: objectFinding{Why: why, Operations: make([]operationText, rows), More: len(places) - rows}}
	var table []*operationText
	for i, at := range places[:rows] {
		op := &r.Operations[at]
		from, to := r.span(op)
		out.Operations[i] = operationText{
			Ref: strconv.Itoa(op.ID), Client: clientAtNode(op), What: plain(op.Text, maxFindingText),
			Period: r.clock.show(from) + " to " + r.clock.show(to), Unknown: op.Outcome == history.Unknown, call: op.Call, back: op.Return,
		}
		table = append(table, &out.Operations[i])
	}
	placeBars(table)
	for _, text := range f.Details[:min(len(f.Details), maxFindingRows)] {
		out.Details = append(out.Details, plain(text, maxFindingText))
	}
	out.Logs = plainLogs(f.Logs)
	return out
}

func plainLogs(logs []RunLog) (shown []RunLog) {
	for _, log := range logs[:min(len(logs), maxLogs)] {
		lines := strings.Split(log.Lines, "\n")
		last := strings.Join(lines[max(0, len(lines)-maxLogLines):], "\n")
		shown = append(shown, RunLog{plain(log.Title, maxFindingText), plainLines(last, maxLogLines)})
	}
	return shown
}

// plainLines is plain for the first lines of a text.
func plainLines(text string, most int) string {
	lines := strings.Split(text, "\n")
	lines = lines[:min(len(lines), most)]
	for i, line := range lines {
		lines[i] = plain(line, maxFindingText)
	}
	return strings.Join(lines, "\n")
}

func clientAtNode(op *RunOperation) string { return fmt.Sprintf("%d, node %d", op.Client, op.Node) }

// timeline returns the input of the page's script, with the given operations marked.
func (r *runHistory) timeline(marked [][]int) (*payload, *texts) {
	ops, required := r.Operations, map[int]bool{}
	for _, i := range slices.Concat(marked...) {
		required[i] = true
	}
	acknowledged := func(i int) bool { return ops[i].Outcome == history.OK }
	kept := sample(len(ops), maxOperations, len(required), acknowledged, func(i int) bool { return required[i] })
	p := &payload{
		Objects: true, Run: true, Unit: "us", Outcomes: outcomes, Omitted: len(ops) - len(kept), Nodes: r.Nodes, Roles: roles,
		Groups: []groupInfo{{Name: "leader"}}, Findings: []named{}, Alarms: []alarm{},
	}
	for _, places := range marked {
		columns := make([]int, len(places))
		for n, i := range places {
			columns[n], _ = slices.BinarySearch(kept, i)
		}
		p.Findings = append(p.Findings, named{Op: columns[0], Related: columns[1:]})
	}
	r.fillColumns(p, kept)
	log := r.eventsSinceOrigin(p)
	p.Faults = faultsOf(log, r.clock, p.End)
	for i := range p.Faults {
		p.Faults[i].meanwhile = p.ends.in(p.Faults[i].From, p.Faults[i].To)
	}
	return fit(func(t *texts) *payload {
		p.Course = readCourse(log, []Group{{}}, r.clock, t, p.End)
		p.Ops.Key, p.Ops.Value = p.Ops.Key[:0], p.Ops.Value[:0]
		for _, i := range kept {
			p.Ops.Key = append(p.Ops.Key, t.quoted(ops[i].Object))
			p.Ops.Value = append(p.Ops.Value, t.add(plain(ops[i].Text, t.most)))
		}
		return p
	})
}

// eventsSinceOrigin returns the events, with the earlier ones moved to the origin, and extends the
// time axis to the last event.
func (r *runHistory) eventsSinceOrigin(p *payload) *events.Log {
	if r.Events == nil {
		return nil
	}
	all := slices.Concat(r.Events.Before(), r.Events.After())
	if len(all) > 0 {
		p.End = max(p.End, time.Duration(all[len(all)-1].At-r.Began).Microseconds()+1)
	}
	if r.Events.Gap().Events > 0 {
		return r.Events // a copy would hide the gap
	}
	log := events.NewLog(len(all))
	for _, e := range all {
		e.At = max(e.At, r.Began)
		log.Add(e)
	}
	return log
}

// fillColumns fills the columns that have no texts, and counts the operations by their outcomes.
func (r *runHistory) fillColumns(p *payload, kept []int) {
	p.End, p.ends = 1, &ends{}
	for i := range r.Operations {
		_, to := r.span(&r.Operations[i])
		o := r.Operations[i].Outcome
		p.End, p.ends.byOutcome[o] = max(p.End, to+1), append(p.ends.byOutcome[o], to)
	}
	var shown [history.Unknown + 1]int
	last, o := int64(0), &p.Ops
	p.Clients, o.Client = numberClients(kept, func(i int) int { return r.Operations[i].Client })
	for n, i := range kept {
		op := &r.Operations[i]
		from, to := r.span(op)
		from = max(from, last) // the wall clock may step back
		took := max(0, to-from)
		if op.Outcome == history.Unknown {
			took = -1 - max(took, 1)
		}
		p.Clients[o.Client[n]] = clientAtNode(op)
		o.ID, o.Outcome = append(o.ID, int64(op.ID)), append(o.Outcome, int(op.Outcome-history.OK))
		o.At, o.Took = append(o.At, from-last), append(o.Took, took)
		last = from
		shown[op.Outcome]++
	}
	for outcome := history.OK; outcome <= history.Unknown; outcome++ {
		slices.Sort(p.ends.byOutcome[outcome])
		p.Weights[outcome-history.OK] = float64(max(1, len(p.ends.byOutcome[outcome]))) / float64(max(1, shown[outcome]))
	}
}
