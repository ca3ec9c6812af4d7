package checker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// Explain describes a finding: what is wrong, and a timeline of the operations that show it.
// Operations that were read from a file are shown with their positions.
func Explain(f *objects.Finding) string {
	return explainObject(f, func(op *objects.Operation) string { return place(op.Position) })
}

func explainObject(f *objects.Finding, where func(*objects.Operation) string) string {
	var values abbreviations
	for i := range f.Operations {
		values.add(f.Operations[i].Value)
	}
	bars := make([]bar, len(f.Operations))
	for i, op := range f.Operations {
		op.Value = values.of(op.Value)
		bars[i] = bar{where(&op), op.String(), op.Call, op.Return}
	}
	return f.Why + "\n" + timeline(bars)
}

// ExplainKey describes a violation on one key: what is wrong, and a timeline of the operations that
// show it. If h has positions, they are shown too.
func ExplainKey(h *history.History, f *linear.Finding) string {
	return explainKey(h, f, func(op *history.Operation) string { return place(h.Position(op.ID)) })
}

func explainKey(h *history.History, f *linear.Finding, where func(*history.Operation) string) string {
	if f.Unminimized {
		// The finding's operations do not show the violation by themselves, so a timeline would
		// mislead.
		return fmt.Sprintf("key %s: the history up to operation %s is not linearizable, but the check was stopped before it found "+
			"the operations that show why", short(f.Key), h.Ref(f.Operation))
	}
	ids := f.Contradiction
	if len(ids) == 0 {
		ids = append([]history.OpID{f.Operation}, f.Related...)
	}
	var ops []history.Operation
	var values abbreviations
	for i := range h.Operations {
		if op := &h.Operations[i]; slices.Contains(ids, op.ID) {
			ops = append(ops, *op)
			values.add(op.Value, op.ExpectValue, op.Result.Value)
		}
	}
	bars := make([]bar, len(ops))
	for i, op := range ops {
		op.Value, op.ExpectValue, op.Result.Value = values.of(op.Value), values.of(op.ExpectValue), values.of(op.Result.Value)
		bars[i] = bar{where(&op), sentence(&op), op.Call, op.Return}
	}
	return fmt.Sprintf("key %s: %s\n%s", short(f.Key), reason(f.Aspect), timeline(bars))
}

// place formats a position for the first column of a timeline.
func place(p history.Position) string { return strings.TrimPrefix(p.String(), "on ") }

// reason says in words what is wrong.
func reason(aspect string) string {
	switch aspect {
	case linear.AspectNeverWritten:
		return "a value was read that was never written"
	case linear.AspectFailedWrite:
		return "a value was read although its writes had failed"
	case linear.AspectFuture:
		return "a value was read before it was written"
	}
	return objects.NoOrder
}

// sentence describes an operation and its response.
func sentence(op *history.Operation) string {
	var s string
	switch op.Kind {
	case history.Get:
		s = "get"
	case history.Put:
		s = "put " + short(op.Value)
	case history.Erase:
		s = "delete"
	case history.PutIfAbsent:
		s = "put " + short(op.Value) + " if absent"
	case history.CASVersion:
		s = fmt.Sprintf("set version %d to %s", op.ExpectVersion, short(op.Value))
	case history.CASValue:
		s = "set " + short(op.ExpectValue) + " to " + short(op.Value)
	}
	switch {
	case op.Outcome == history.Unknown:
		return s + ", no response"
	case op.Outcome == history.Failed:
		return s + ", not applied"
	case op.Kind == history.Get && !op.Result.Found:
		return s + " = none"
	case op.Kind == history.Get:
		return s + " = " + short(op.Result.Value)
	case op.Kind == history.Erase && !op.Result.Found && !op.Result.FoundUnknown:
		return s + ", not found"
	}
	return s
}

// maxValueBytes is how much of a value a timeline shows.
const maxValueBytes = 40

// short quotes a value, or its beginning.
func short(s string) string {
	if len(s) > maxValueBytes {
		return fmt.Sprintf("%q…", s[:maxValueBytes])
	}
	return fmt.Sprintf("%q", s)
}

// abbreviations holds the long values of one timeline. Values such as structs often differ only
// after the part that fits in a row, and would look equal if they were simply truncated.
type abbreviations []string

func (a *abbreviations) add(values ...string) {
	for _, v := range values {
		if len(v) > maxValueBytes && len(*a) < 3*maxRows && !slices.Contains(*a, v) {
			*a = append(*a, v)
		}
	}
}

// of returns value itself if its beginning identifies it. Otherwise it returns an excerpt around
// the byte that distinguishes it from the most similar value.
func (a abbreviations) of(value string) string {
	common := 0
	for _, other := range a {
		n := 0
		for other != value && n < min(len(value), len(other)) && value[n] == other[n] {
			n++
		}
		common = max(common, n)
	}
	if common < maxValueBytes || len(value) <= maxValueBytes {
		return value
	}
	const context = 11
	excerpt := value[:context] + "…" + value[common-context:min(len(value), common+context)]
	if common+context < len(value) {
		excerpt += "…"
	}
	return strings.ToValidUTF8(excerpt, "")
}
