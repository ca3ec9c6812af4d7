package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Limits that keep a report on objects below MaxBytes, together with those of the timeline.
const (
	// maxObjectViolations is the maximum number of violations in a report.
	maxObjectViolations = 200
	// maxFindingRows is the maximum number of operations in the table of one finding.
	maxFindingRows = 40
	// maxFindingText is the maximum length of a finding's sentence, and of one row of its table.
	maxFindingText = 1 << 10
	// maxFindingBytes is the room for the rows of all findings, before HTML escaping.
	maxFindingBytes = 512 << 10
	// For each operation of the first findings, a sampled timeline keeps so many earlier and later
	// calls, so that the reader sees what else happened at that time.
	findingsWithNeighbors, findingNeighbors = 5, 100
)

// objectFinding is a finding as the template shows it.
type objectFinding struct {
	Why, Satisfies string
	Operations     []operationText
	// More is the number of operations that are left out of the table.
	More int
	// Refs and Clients are set if these columns have something to say, and Open if an operation has
	// no response.
	Refs, Clients, Open bool
	// Number is the index in payload.Findings. It is valid if InTimeline is set.
	Number     int
	InTimeline bool
}

// WriteObjects writes the report on a history of objects. It returns the writer's errors.
func WriteObjects(w io.Writer, d *ObjectData) error {
	p := newPage(d.Title, d.Summary, &d.Verdict, d.Facts, d.Replay)
	p.Objects, p.Timeline, p.Property = true, len(d.Operations) > 0, guarantee(d.Model, d.Consistency)
	h := newObjectHistory(d.Operations)
	marked := p.objectViolations(d, h)
	p.headlines(&d.Verdict)
	payload, texts := h.timeline(marked)
	if payload.Omitted > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("The timeline shows the operations of the findings and an even sample of the others: "+
			"it leaves out %d operations. All of them were checked.", payload.Omitted))
	}
	if texts.most < 200 {
		p.Notes = append(p.Notes, fmt.Sprintf("In the timeline, operations are truncated to %d bytes.", texts.most))
	}
	return p.write(w, payload)
}

// WriteObjectFinding writes an HTML page with the sentence and the operations of one finding.
func WriteObjectFinding(w io.Writer, f *objects.Finding) error {
	p := newPage(objectName(f), "", &verdict.Verdict{Outcome: verdict.Violated}, nil, nil)
	text := describeFinding(f, maxFindingRows, func(op *objects.Operation) string { return op.Position.String() })
	p.Violations = []violation{{Oracle: objectName(f), Object: text}}
	return p.write(w, nil)
}

// objectViolations adds the violations, and returns the operations to mark in the timeline for each
// finding, as indexes into h.byCall.
func (p *page) objectViolations(d *ObjectData, h *objectHistory) (marked [][]int) {
	total := max(len(d.Verdict.Violations), len(d.Findings))
	p.MoreViolations = max(0, total-maxObjectViolations)
	room := maxFindingBytes
	for i := range total - p.MoreViolations {
		var out violation
		if i < len(d.Verdict.Violations) {
			v := &d.Verdict.Violations[i]
			out = violation{Oracle: v.Oracle, Fingerprint: plain(v.Fingerprint, maxFindingText), Message: plain(v.Message, maxFindingText)}
		}
		if i < len(d.Findings) {
			f := &d.Findings[i]
			rows := min(maxFindingRows, max(0, room)/maxFindingText)
			out.Oracle, out.Object = objectName(f), describeFinding(f, rows, h.ref)
			var places []int
			for j, row := range out.Object.Operations {
				room -= len(row.What)
				if at, ok := h.find(&f.Operations[j]); ok {
					places = append(places, at)
				}
			}
			if len(places) > 0 {
				out.Object.Number, out.Object.InTimeline = len(marked), true
				marked = append(marked, places)
			}
		}
		p.Violations = append(p.Violations, out)
	}
	return marked
}

// objectName names the object of a finding. A single object may be unnamed, or named after its
// model.
func objectName(f *objects.Finding) string {
	if f.Object == "" || f.Object == string(f.Model) {
		return string(f.Model)
	}
	return string(f.Model) + " " + quote(f.Object, 200)
}

// describeFinding makes the table of a finding, with at most so many rows.
func describeFinding(f *objects.Finding, rows int, ref func(*objects.Operation) string) *objectFinding {
	shown := f.Operations[:min(rows, len(f.Operations))]
	out := &objectFinding{
		Why: plain(f.Why, maxFindingText), Satisfies: string(f.Satisfies),
		Operations: make([]operationText, len(shown)), More: len(f.Operations) - len(shown),
	}
	var table []*operationText
	for i := range shown {
		op, row := &shown[i], &out.Operations[i]
		*row = operationText{
			Ref: ref(op), Client: strconv.Itoa(op.Client), What: plain(op.String(), maxFindingText),
			Period: fmt.Sprintf("event %d to event %d", op.Call, op.Return), call: op.Call, back: op.Return,
		}
		if op.Return == objects.Never {
			row.Unknown, row.Period = true, fmt.Sprintf("from event %d", op.Call)
		}
		out.Refs = out.Refs || row.Ref != ""
		out.Clients = out.Clients || op.Client != 0
		out.Open = out.Open || row.Unknown
		table = append(table, row)
	}
	placeBars(table)
	return out
}

// objectHistory finds the operations of findings in a history, and makes its timeline.
type objectHistory struct {
	ops []objects.Operation
	// byCall has the indexes of ops, in the order of the calls.
	byCall []int
}

func newObjectHistory(ops []objects.Operation) *objectHistory {
	h := &objectHistory{ops: ops, byCall: make([]int, len(ops))}
	for i := range ops {
		h.byCall[i] = i
	}
	slices.SortStableFunc(h.byCall, func(a, b int) int { return compareCalls(&ops[a], &ops[b]) })
	return h
}

func compareCalls(a, b *objects.Operation) int {
	if a.Call != b.Call {
		return cmp.Compare(a.Call, b.Call)
	}
	return cmp.Compare(a.Object, b.Object)
}

// at returns the operation at an index of byCall.
func (h *objectHistory) at(i int) *objects.Operation { return &h.ops[h.byCall[i]] }

// find returns the index in byCall of the operation that op is a copy of.
func (h *objectHistory) find(op *objects.Operation) (int, bool) {
	return slices.BinarySearchFunc(h.byCall, op, func(i int, op *objects.Operation) int { return compareCalls(&h.ops[i], op) })
}

// ref returns what follows "operation" in the report: the position in the file, or else the number.
func (h *objectHistory) ref(op *objects.Operation) string {
	if ref := op.Position.String(); ref != "" {
		return ref
	}
	if at, ok := h.find(op); ok {
		return strconv.Itoa(h.byCall[at] + 1)
	}
	return ""
}

// timeline returns the input of the page's script, with the given operations marked.
func (h *objectHistory) timeline(marked [][]int) (*payload, *texts) {
	required := map[int]bool{}
	for n, places := range marked {
		reach := 0
		if n < findingsWithNeighbors {
			reach = findingNeighbors
		}
		for _, at := range places {
			for i := max(0, at-reach); i <= at+reach && i < len(h.ops); i++ {
				required[i] = true
			}
		}
	}
	acknowledged := func(i int) bool { return h.at(i).Return != objects.Never }
	kept := sample(len(h.ops), maxOperations, len(required), acknowledged, func(i int) bool { return required[i] })
	p := &payload{
		Objects: true, Unit: "event", Outcomes: outcomes, Omitted: len(h.ops) - len(kept), Weights: [3]float64{1, 1, 1},
		Groups: []groupInfo{}, Faults: []fault{}, Findings: []named{}, Alarms: []alarm{},
	}
	for _, places := range marked {
		var columns []int
		for _, i := range places {
			at, _ := slices.BinarySearch(kept, i)
			columns = append(columns, at)
		}
		p.Findings = append(p.Findings, named{Op: columns[len(columns)-1], Related: columns[:len(columns)-1]})
	}
	descriptions := h.fillColumns(p, kept)
	return fit(func(t *texts) *payload {
		p.Course = readCourse(nil, nil, clock{byEvent: true}, t, p.End)
		p.Ops.Key, p.Ops.Value = p.Ops.Key[:0], p.Ops.Value[:0]
		for _, i := range kept {
			p.Ops.Key = append(p.Ops.Key, t.quoted(h.at(i).Object))
		}
		for _, text := range descriptions {
			p.Ops.Value = append(p.Ops.Value, t.add(plain(text, t.most)))
		}
		return p
	})
}

// fillColumns fills the columns that have no texts, and returns the description of each operation.
func (h *objectHistory) fillColumns(p *payload, kept []int) (descriptions []string) {
	last, o := int64(0), &p.Ops
	p.Clients, o.Client = numberClients(kept, func(i int) int { return h.at(i).Client })
	for _, i := range kept {
		op := h.at(i)
		outcome, took := history.OK, op.Return-op.Call
		if op.Return == objects.Never {
			outcome, took = history.Unknown, -1
		}
		o.Ref, o.Outcome = append(o.Ref, h.ref(op)), append(o.Outcome, int(outcome-history.OK))
		o.At, o.Took = append(o.At, op.Call-last), append(o.Took, took)
		last, p.End = op.Call, max(p.End, op.Call+max(took, 1)+1)
		descriptions = append(descriptions, op.String())
	}
	return descriptions
}
