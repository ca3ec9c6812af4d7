package workload

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// fault is the period of one fault.
type fault struct {
	kind     string
	nodes    []int
	from, to int64
}

func (f *fault) name() string {
	switch {
	case f.kind == "pause-client":
		return "the pause of a client"
	case len(f.nodes) == 0:
		return "the " + f.kind
	}
	return "the " + f.kind + " of " + NodeList(f.nodes)
}

// faultsAround returns the faults that were active at some time of a period, the last fault that
// had ended before the period, and the first that began after it.
func (run *Run) faultsAround(from, to int64) (during []fault, previous, next *fault) {
	if run.Events == nil {
		return nil, nil, nil
	}
	var all []fault
	place := map[int]int{}
	for _, e := range slices.Concat(run.Events.Before(), run.Events.After()) {
		if i, ok := place[e.Fault]; ok && e.Kind == events.FaultEnd {
			all[i].to = e.At
		} else if e.Kind == events.Fault {
			place[e.Fault] = len(all)
			all = append(all, fault{e.Name, e.Targets, e.At, math.MaxInt64})
		}
	}
	for i := range all {
		switch f := &all[i]; {
		case f.to < from:
			previous = f
		case f.from <= to:
			during = append(during, *f)
		case next == nil:
			next = f
		}
	}
	return during, previous, next
}

// describeFaults names the last few faults, from the latest backwards.
func (run *Run) describeFaults(faults []fault) string {
	const most = 3
	var texts []string
	for _, f := range slices.Backward(faults[max(0, len(faults)-most):]) {
		text := f.name()
		if f.to == math.MaxInt64 {
			text += fmt.Sprintf(" (from %s)", run.seconds(f.from))
		} else {
			text += fmt.Sprintf(" (%s to %s)", run.seconds(f.from), run.seconds(f.to))
		}
		texts = append(texts, text)
	}
	if len(faults) > most {
		texts = append(texts, plural.Of(len(faults)-most, "earlier fault"))
	}
	return strings.Join(texts, " and ")
}

// faultContext says which faults surround some entries. It returns "" for a run without faults.
func (run *Run) faultContext(entries []Entry) string {
	if len(entries) == 0 {
		return ""
	}
	from, to := entries[0].CallTime, entries[0].CallTime
	for i := range entries {
		from, to = min(from, entries[i].CallTime), max(to, entries[i].ReturnTime)
	}
	switch during, previous, next := run.faultsAround(from, to); {
	case len(during) > 0:
		return "These operations overlap " + run.describeFaults(during) + "."
	case previous != nil:
		return "No fault was active. The last one was " + run.describeFaults([]fault{*previous}) + "."
	case next != nil:
		return "This happened before the first fault."
	}
	return ""
}

// crashContext describes the crashes that may have caused a violation.
func (run *Run) crashContext(f *Finding) []string {
	if run.Crashes == nil || len(f.Entries) == 0 {
		return nil
	}
	from, to := f.Entries[0].ReturnTime, f.Entries[0].ReturnTime
	for i := range f.Entries {
		from, to = min(from, f.Entries[i].ReturnTime), max(to, f.Entries[i].ReturnTime)
	}
	return run.Crashes(f.nodes(), time.Unix(0, cmp.Or(f.intact, from)), time.Unix(0, to))
}

// nodes returns the nodes that are involved in a finding.
func (f *Finding) nodes() []int {
	nodes := slices.Clone(f.lacking)
	for i := range f.Entries {
		nodes = append(nodes, f.Entries[i].Node)
	}
	return slices.Compact(slices.Sorted(slices.Values(nodes)))
}

// logLead is how long before a violation the report's excerpts of the logs begin.
const logLead = 5 * time.Second

// logs returns what the nodes of a finding have printed before it showed. For lost writes, that is
// the time around their acknowledgment.
func (run *Run) logs(f *Finding) []report.RunLog {
	var at int64
	for i := range f.Entries {
		if e := &f.Entries[i]; !e.Final || at == 0 {
			at = max(at, e.ReturnTime)
		}
	}
	if f.intact != 0 {
		return run.logsBetween(f.nodes(), f.intact-int64(logLead), f.intact+int64(logLead))
	}
	return run.logsBetween(f.nodes(), at-int64(logLead), at)
}

// logsBetween returns what some nodes have printed in a period. The logs of the nodes that were
// under a fault in that period, or else under the last fault before it, come first.
func (run *Run) logsBetween(nodes []int, from, to int64) (logs []report.RunLog) {
	if run.Output == nil {
		return nil
	}
	shown := map[int]bool{}
	show := func(node int, remark string, from int64) {
		lines := run.Output(node, time.Unix(0, from), time.Unix(0, to))
		if !shown[node] && (lines != "" || remark != "") {
			shown[node] = true
			title := fmt.Sprintf("The log of node %d%s, up to %s", node, remark, run.seconds(to))
			logs = append(logs, report.RunLog{Title: title, Lines: cmp.Or(lines, "The node has printed nothing.")})
		}
	}
	faults, previous, _ := run.faultsAround(from, to)
	if len(faults) == 0 && previous != nil {
		faults = append(faults, *previous)
	}
	for _, f := range slices.Backward(faults) {
		for _, node := range f.nodes {
			show(node, ", which was under the "+f.kind, 0) // A killed node has been silent since.
		}
	}
	for _, node := range nodes {
		show(node, "", from)
	}
	return logs
}
