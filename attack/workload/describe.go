package workload

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// Limits of what a description shows of a value, a message and a list.
const (
	maxValue   = 40
	maxMessage = 160
	maxListed  = 6
)

// Describe formats the request and the response of an entry as one short line that is safe to
// print, whatever the server returned.
func Describe(e *Entry) string {
	switch {
	case e.Outcome == history.Failed:
		return request(&e.Op) + ": failed (" + printable(e.Error) + ")"
	case e.Outcome != history.OK:
		return request(&e.Op) + ": outcome unknown (" + printable(e.Error) + ")"
	case e.Op.Kind == driver.Txn && stepsMatch(e):
		return describeSteps(e.Op.Steps, e.Result.Steps)
	}
	return request(&e.Op) + response(e.Op.Kind, &e.Result)
}

func request(op *driver.Op) string {
	text := strings.TrimSpace(string(op.Kind) + " " + op.Key)
	switch op.Kind {
	case driver.Write, counterWrite:
		return text + " := " + op.Value
	case driver.CAS:
		return text + " from " + op.From + " to " + op.Value
	case driver.Insert:
		return "insert " + op.Value + " into " + op.Key
	case driver.Enqueue:
		return "enqueue " + op.Value + " into " + op.Key
	case driver.Add:
		return fmt.Sprintf("add %d to %s", op.Delta, op.Key)
	case driver.Txn:
		return describeSteps(op.Steps, nil)
	}
	if described, ok := op.Custom.(fmt.Stringer); ok {
		return printable(described.String())
	}
	if op.Custom != nil {
		return text + " " + custom(op.Custom)
	}
	return strings.TrimSpace(text + " " + op.Value)
}

func response(kind driver.Kind, r *driver.Result) string {
	switch {
	case (kind == driver.Read || kind == driver.Dequeue) && !r.Found:
		return " = none"
	case kind == driver.Read, kind == driver.Dequeue, kind == counterRead:
		return " = " + show(r.Value)
	case kind == driver.Members:
		return " = " + showList(r.Values)
	case kind == driver.Count:
		return fmt.Sprintf(" = %d", r.Count)
	case kind == driver.CAS && !r.Applied:
		return ": not applied"
	case kind == counterWrite && !r.Applied:
		return ": rejected, because its token is stale"
	case kind == driver.Acquire && !r.Applied:
		return ": held by another client"
	case kind == driver.Acquire && r.Token != 0:
		return fmt.Sprintf(": token %d", r.Token)
	case kind == driver.Txn:
		return ": malformed result with " + plural.Of(len(r.Steps), "step")
	case r.Custom != nil:
		return " = " + custom(r.Custom)
	}
	return ": ok"
}

// describeSteps formats a transaction. results is nil, or has an element for each step.
func describeSteps(steps, results []driver.Step) string {
	texts := make([]string, len(steps))
	for i, s := range steps {
		switch {
		case s.Kind == driver.StepAppend:
			texts[i] = "append " + s.Value + " to " + s.Key
		case s.Kind == driver.StepWrite:
			texts[i] = "write " + s.Key + " := " + s.Value
		case results == nil:
			texts[i] = "read " + s.Key
		default:
			texts[i] = "read " + s.Key + " = " + showList(results[i].Values)
		}
	}
	return strings.Join(texts, ", ")
}

func custom(v any) string {
	if described, ok := v.(fmt.Stringer); ok {
		return printable(described.String())
	}
	data, err := json.Marshal(v)
	if err != nil {
		return printable(fmt.Sprint(v))
	}
	return printable(string(data))
}

// isDecimal reports whether s is an integer in its usual form, as the values of workloads are.
func isDecimal(s string) bool {
	n, err := strconv.ParseInt(s, 10, 64)
	return err == nil && strconv.FormatInt(n, 10) == s
}

// show formats a value that a server returned.
func show(s string) string {
	switch {
	case isDecimal(s):
		return s
	case len(s) > maxValue:
		return fmt.Sprintf("%q… (%d bytes)", s[:maxValue], len(s))
	}
	return strconv.Quote(s)
}

// showList formats the end of a list, where the latest writes are.
func showList(values []string) string {
	var texts []string
	for _, v := range values[max(0, len(values)-maxListed):] {
		texts = append(texts, show(v))
	}
	if len(values) > maxListed {
		return fmt.Sprintf("[… %s] (%d values)", strings.Join(texts, " "), len(values))
	}
	return "[" + strings.Join(texts, " ") + "]"
}

// printable shortens a message, and replaces its control characters.
func printable(s string) string {
	if len(s) > maxMessage {
		s = strings.ToValidUTF8(s[:maxMessage], "") + "…"
	}
	return strings.Map(func(c rune) rune {
		if !unicode.IsGraphic(c) {
			return ' '
		}
		return c
	}, s)
}

// NodeList formats distinct nodes, as in "nodes 1, 3".
func NodeList(nodes []int) string {
	var texts []string
	for _, n := range slices.Compact(slices.Sorted(slices.Values(nodes))) {
		texts = append(texts, strconv.Itoa(n))
	}
	if len(texts) == 1 {
		return "node " + texts[0]
	}
	return "nodes " + strings.Join(texts, ", ")
}

// since returns the seconds from the beginning of the run to a time.
func (run *Run) since(at int64) float64 { return float64(at-run.Began.UnixNano()) / 1e9 }

func (run *Run) seconds(at int64) string { return fmt.Sprintf("%.2f s", run.since(at)) }

// IsWrite reports whether an operation may change what later reads return.
func IsWrite(op *driver.Op) bool {
	switch op.Kind {
	case driver.Write, driver.CAS, driver.Insert, driver.Add, driver.Enqueue:
		return true
	}
	return op.Writes || slices.ContainsFunc(op.Steps, func(s driver.Step) bool { return s.Kind != driver.StepRead })
}

// AcknowledgedWrite reports whether the entry is a write that has certainly taken effect.
func (e *Entry) AcknowledgedWrite() bool {
	return e.Outcome == history.OK && IsWrite(&e.Op) && (e.Op.Kind != driver.CAS || e.Result.Applied)
}

// countKeys returns the number of distinct keys in a run.
func countKeys(run *Run) int {
	keys := map[string]bool{}
	for i := range run.Entries {
		op := &run.Entries[i].Op
		keys[op.Key] = true
		for _, s := range op.Steps {
			keys[s.Key] = true
		}
	}
	delete(keys, "")
	delete(keys, probeKey)
	return len(keys)
}
