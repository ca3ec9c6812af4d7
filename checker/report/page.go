package report

import (
	"bytes"
	_ "embed" // for the parts of the page
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/webstyle"
)

//go:embed assets/page.html
var pageHTML string

//go:embed assets/style.css
var layoutCSS string

// style is inlined into each page, so that a report is a single file.
var style = webstyle.CSS + layoutCSS

//go:embed assets/view.js
var viewScript string

//go:embed assets/lanes.js
var lanesScript string

//go:embed assets/charts.js
var chartsScript string

//go:embed assets/controls.js
var controlsScript string

var pageTemplate = template.Must(template.Must(drawingTemplate.Clone()).New("report").Parse(pageHTML))

// maxMessage is the maximum length of an oracle's message: a panic has its stack.
const maxMessage = 8 << 10

// maxReasons is the maximum number of reasons beside violations: there may be one for each key.
const maxReasons = 200

// page is the input of the template.
type page struct {
	Title, Outcome, Meaning string
	// Summary follows the verdict, and Property says what was checked.
	Summary, Property string
	// Headlines are the first reasons, shortened.
	Headlines  []string
	Facts      []Fact
	Violations []violation
	// MoreViolations is the number of violations that are left out.
	MoreViolations    int
	Undecided, Unmet  []string
	Replay            []Replay
	Kinds             []kindLine
	Faults            []faultLine
	MoreFaults        int
	Topics            []topicTable
	Settings          []Section
	Notes             []string
	Sharded, HasNodes bool
	// Logs are excerpts that belong to no violation.
	Logs []RunLog
	// Objects is set if the history consists of operations on objects instead of keys.
	Objects bool
	// Run is set for a run against a system whose leaders are not known.
	Run bool
	// Evidence is set if the page has a section with what the run exercised.
	Evidence bool
	// Timeline: there is something to show on it.
	Timeline     bool
	Style        template.CSS
	Data, Script template.JS
}

type violation struct {
	Oracle, Promise, Fingerprint, Message, At, Where string
	Finding                                          *findingText
	Drawing                                          *drawing
	Object                                           *objectFinding
	Run                                              *runFinding
}

type findingText struct {
	key                string
	Number             int
	Key, What, Picture string
	Operation          operationText
	// Contradiction are the other operations of a contradiction, Related the useful ones if there
	// is none.
	Contradiction, Related []operationText
}

// operationText is an operation in a table.
type operationText struct {
	Ref                  string
	Client               string
	What, Answer, Period string
	// Unknown is set if the operation has no response.
	Unknown bool

	call, back int64
	// Left and Width are the place of the operation among those of its table, in percent: by the
	// order of their events, since times can be too close to be told apart.
	Left, Width int
}

// place sets the places of a finding's operations.
func (f *findingText) place() {
	ops := []*operationText{&f.Operation}
	for _, list := range [][]operationText{f.Contradiction, f.Related} {
		for i := range list {
			ops = append(ops, &list[i])
		}
	}
	placeBars(ops)
}

// placeBars sets the places of the operations of one table.
func placeBars(ops []*operationText) {
	var events []int64
	for _, op := range ops {
		events = append(events, op.call, op.back)
	}
	at := ranks(events)
	for _, op := range ops {
		op.Left = at(op.call)
		op.Width = at(op.back) - op.Left
	}
}

type kindLine struct {
	kindRow
	For string
}

type faultLine struct {
	fault
	Begin, For, First string
}

type topicTable struct {
	Title    string
	Counters []verdict.Counter
}

// Write writes the report. It returns the writer's errors.
func Write(w io.Writer, d *Data) error {
	kept := keep(d.History.Operations, d.Findings)
	payload, texts := fit(func(t *texts) *payload { return fill(d, kept, t) })
	p := newPage(d.Title, d.Summary, &d.Verdict, d.Facts, d.Replay)
	p.Notes = append(notes(payload, texts), p.Notes...)
	p.HasNodes = len(payload.Course.States) > 0
	p.Timeline = len(d.History.Operations) > 0 || d.Events != nil
	if d.Consistency != "" && len(d.History.Transactions) > 0 {
		p.Property = isolation[d.Consistency]
	}
	for _, g := range d.Groups {
		p.Sharded = p.Sharded || g.Partition
	}
	for _, s := range d.Settings {
		p.Settings = append(p.Settings, Section{plain(s.Title, maxMessage), plainFacts(s.Facts)})
	}
	p.violations(d)
	p.headlines(&d.Verdict)
	p.faults(payload)
	p.evidence(&d.Verdict)
	return p.write(w, payload)
}

// newPage returns a page with the parts that all reports have.
func newPage(title, summary string, v *verdict.Verdict, facts []Fact, replay []Replay) *page {
	p := &page{
		Title: plain(title, maxMessage), Outcome: string(v.Outcome), Meaning: meanings[v.Outcome],
		Summary: plain(summary, maxMessage), Facts: plainFacts(facts), Style: template.CSS(style),
	}
	for _, r := range replay {
		p.Replay = append(p.Replay, Replay{plain(r.Command, maxMessage), plain(r.Shows, maxMessage)})
	}
	p.otherReasons(v)
	return p
}

// write writes the page. The payload is used only if the page has a timeline.
func (p *page) write(w io.Writer, timeline *payload) error {
	data, err := json.Marshal(timeline) // escapes <, > and &, so that nothing ends the script (PAGE-2)
	if err != nil {
		return fmt.Errorf("report: encoding the run: %w", err)
	}
	p.Data = template.JS(data)
	p.Script = template.JS(strings.Join([]string{viewScript, lanesScript, chartsScript, controlsScript}, "\n"))
	var b bytes.Buffer
	if err := pageTemplate.Execute(&b, p); err != nil {
		return fmt.Errorf("report: making the page: %w", err)
	}
	_, err = w.Write(b.Bytes())
	return err
}

func plainFacts(list []Fact) []Fact {
	var out []Fact
	for _, f := range list {
		out = append(out, Fact{plain(f.Name, maxMessage), plain(f.Value, maxMessage)})
	}
	return out
}

func (p *page) headlines(v *verdict.Verdict) {
	const few, most = 3, 240
	for i, reason := range v.Reasons {
		if i == few {
			p.Headlines = append(p.Headlines, fmt.Sprintf("and %d more", len(v.Reasons)-few))
			break
		}
		if i < len(p.Violations) && p.Violations[i].Finding != nil {
			f := p.Violations[i].Finding
			p.Headlines = append(p.Headlines, fmt.Sprintf("%s: key %s: no order explains the response to operation %s of client %s (%s): %s",
				p.Violations[i].Oracle, quote(f.key, 40), f.Operation.Ref, f.Operation.Client, plain(f.Operation.What, 60), plain(f.Operation.Answer, 60)))
			continue
		}
		if i < len(p.Violations) && p.Violations[i].Object != nil {
			p.Headlines = append(p.Headlines, p.Violations[i].Oracle+": "+p.Violations[i].Object.Why)
			continue
		}
		first, _, _ := strings.Cut(reason, "\n")
		if rest, ok := strings.CutPrefix(first, txn.Oracle); ok && i < len(p.Violations) {
			first = p.Violations[i].Oracle + rest // the name of the level, if that is a weaker one
		}
		p.Headlines = append(p.Headlines, plain(first, most))
	}
}

// violations adds the violations of the verdict, each with its finding.
func (p *page) violations(d *Data) {
	c := clockOf(d.History, d.Events)
	byID := map[history.OpID]*history.Operation{}
	if len(d.Findings) > 0 {
		for i := range d.History.Operations {
			byID[d.History.Operations[i].ID] = &d.History.Operations[i]
		}
	}
	next, drawn := 0, 0
	for _, v := range d.Verdict.Violations {
		out := violation{
			Oracle: v.Oracle, Promise: properties[v.Oracle], Fingerprint: plain(v.Fingerprint, maxMessage), Message: plain(v.Message, maxMessage),
			Where: where(v, d),
		}
		if v.Oracle == txn.Oracle && !d.Consistency.Strict() {
			out.Oracle, out.Promise = string(d.Consistency), isolation[d.Consistency]
		}
		if v.At != 0 {
			out.At = c.show(c.us(v.At))
		}
		if v.Oracle == linear.Oracle && next < len(d.Findings) {
			out.Finding = finding(d, next, byID, c)
			next++
		}
		if v.Oracle == txn.Oracle && drawn < len(d.Anomalies) {
			out.Drawing = draw(d.History, &d.Anomalies[drawn])
			drawn++
		}
		p.Violations = append(p.Violations, out)
	}
}

// otherReasons adds the reasons that follow the violations in the order of verdict.Judge: undecided
// keys, then unmet requirements.
func (p *page) otherReasons(v *verdict.Verdict) {
	for i, reason := range v.Reasons[min(len(v.Violations), len(v.Reasons)):] {
		if i == maxReasons {
			p.Notes = append(p.Notes, fmt.Sprintf("Only %d of the reasons are shown.", maxReasons))
			break
		}
		if what, ok := strings.CutPrefix(reason, "not decided: "); ok {
			p.Undecided = append(p.Undecided, plain(what, maxMessage))
		} else {
			p.Unmet = append(p.Unmet, plain(reason, maxMessage))
		}
	}
}

// where is the place of a violation. Oracles of a group have the replica id, which is the node's
// number unless the node had several.
func where(v verdict.Violation, d *Data) string {
	var at []string
	switch {
	case v.Node == 0:
	case d.Nodes > 0 && v.Node > uint64(d.Nodes):
		at = append(at, fmt.Sprintf("replica %d", v.Node))
	default:
		at = append(at, fmt.Sprintf("node %d", v.Node))
	}
	for _, g := range d.Groups {
		if g.ID == v.Group && len(d.Groups) > 1 {
			at = append(at, g.Name)
		}
	}
	return strings.Join(at, " of ")
}

func finding(d *Data, i int, byID map[history.OpID]*history.Operation, c clock) *findingText {
	f := &d.Findings[i]
	out := &findingText{Number: i, Key: quote(f.Key, 200), key: f.Key, What: explain(f.Aspect)}
	if i < len(d.Pictures) {
		out.Picture = d.Pictures[i]
	}
	if op := byID[f.Operation]; op != nil {
		out.Operation = describe(d.History, op, c)
	}
	for _, id := range f.Contradiction {
		if op := byID[id]; op != nil && id != f.Operation {
			out.Contradiction = append(out.Contradiction, describe(d.History, op, c))
		}
	}
	for _, id := range f.Related {
		if op := byID[id]; op != nil && len(out.Contradiction) == 0 {
			out.Related = append(out.Related, describe(d.History, op, c))
		}
	}
	out.place()
	return out
}

func (p *page) faults(from *payload) {
	for _, row := range byKind(from.Faults, from.ends) {
		p.Kinds = append(p.Kinds, kindLine{row, fmt.Sprintf("%.2f s", float64(row.On)/1e6)})
	}
	for i := range from.Faults {
		if i == maxFaults {
			p.MoreFaults = len(from.Faults) - maxFaults
			break
		}
		s := from.Faults[i]
		line := faultLine{fault: s, Begin: fmt.Sprintf("%.3f s", float64(s.From)/1e6), For: fmt.Sprintf("%.3f s", float64(s.To-s.From)/1e6)}
		if s.First >= 0 {
			line.First = fmt.Sprintf("%.3f s", float64(s.First)/1e6)
		}
		p.Faults = append(p.Faults, line)
	}
}

func (p *page) evidence(v *verdict.Verdict) {
	p.Evidence = true
	counters := map[string][]verdict.Counter{}
	for _, c := range v.Evidence.Counters() {
		title := topic(c.Name)
		counters[title] = append(counters[title], verdict.Counter{Name: counterName(c.Name), Count: c.Count})
	}
	for _, title := range topics {
		if len(counters[title]) > 0 {
			p.Topics = append(p.Topics, topicTable{title, counters[title]})
		}
	}
}

// notes describe what was left out (PAGE-4).
func notes(p *payload, t *texts) []string {
	var out []string
	if n := p.Omitted; n > 0 {
		out = append(out, fmt.Sprintf("The timeline shows a sample: it leaves out %d operations, evenly, mostly acknowledged ones. All were checked, and rates include all.", n))
	}
	if g := p.Course.Gap; g != nil {
		out = append(out, fmt.Sprintf("The states of nodes are unknown from %.3f s to %.3f s: %d events were not kept.", float64(g[0])/1e6, float64(g[1])/1e6, g[2]))
	}
	if t.most < 200 {
		out = append(out, fmt.Sprintf("Keys and values are truncated to %d bytes.", t.most))
	}
	return out
}

func describe(h *history.History, op *history.Operation, c clock) operationText {
	const most = 80
	from, to, open := c.span(op)
	out := operationText{Ref: h.Ref(op.ID), Client: decimal(op.Client), What: strings.ReplaceAll(op.Kind.String(), "_", " "), call: op.Call, back: op.Return}
	if op.Kind.CarriesValue() {
		out.What += " " + quote(op.Value, most)
	}
	switch op.Kind {
	case history.CASValue:
		out.What += " if it is " + quote(op.ExpectValue, most)
	case history.CASVersion:
		out.What += " if its version is " + decimal(op.ExpectVersion)
	}
	out.Period = c.show(from) + " to " + c.show(to)
	if open {
		out.Period = c.show(from) + " to never"
	}
	out.Answer = answer(op)
	return out
}

func answer(op *history.Operation) string {
	const most = 80
	if op.Outcome != history.OK {
		text := op.Outcome.String()
		if op.Error != "" {
			text += ": " + plain(op.Error, most)
		}
		return text
	}
	seen, observed := op.Observed()
	text := "done"
	switch {
	case observed && op.Kind == history.Get:
		text = "saw " + quote(seen, most)
	case observed:
		text = "condition failed, saw " + quote(seen, most)
	case op.Kind == history.Get:
		text = "not found"
	case op.Kind.Conditional() && !op.Result.Swapped:
		text = "refused"
	case op.Kind == history.Erase && !op.Result.Found && !op.Result.FoundUnknown:
		text = "not found"
	}
	if op.Result.Version > 0 {
		text += " at version " + decimal(op.Result.Version)
	}
	if op.Result.Node > 0 {
		text += ", by node " + decimal(op.Result.Node)
	}
	return text
}
