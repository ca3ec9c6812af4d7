package play

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// addVerdict adds the outcome and the violations. findings are the violations of linearizability.
func (r *Recording) addVerdict(v *verdict.Verdict, findings []linear.Finding, h *history.History) {
	r.Verdict = Verdict{Outcome: string(v.Outcome), Meaning: meanings[v.Outcome]}
	for _, bad := range v.Violations {
		first, _, _ := strings.Cut(bad.Message, "\n")
		out := Violation{
			At: bad.At / 1000, Oracle: bad.Oracle, Promise: report.Property(bad.Oracle), Message: first, Group: bad.Group,
			Node: int(bad.Node),
		}
		if bad.Oracle == linear.Oracle && len(findings) > 0 {
			out.explain(&findings[0], h)
			findings = findings[1:]
		}
		r.Verdict.Violations = append(r.Verdict.Violations, out)
		if out.At > 0 {
			r.Events = append(r.Events, Event{
				At: out.At, Kind: "violation", Text: fmt.Sprintf("A guarantee is violated: “%s” %s", out.Promise, out.Message), Node: out.Node, Group: bad.Group,
			})
		}
	}
}

// advise explains why a run without violations did not pass, and what the user can do about it.
func advise(result *sim.Result) (reasons []string) {
	v, faults := &result.Verdict, result.Plan.Faults
	for _, check := range result.Undecided {
		reasons = append(reasons, "A check reached its limit: "+check)
	}
	if v.Evidence.Count(verdict.CounterAcknowledged) == 0 {
		reasons = append(reasons, "No client request was answered: write or read a key first.")
	}
	for _, q := range result.Requirements {
		if v.Evidence.Count(q.Counter) >= max(q.AtLeast, 1) {
			continue
		}
		text := fmt.Sprintf("The counter %q is too low, although %s.", q.Counter, q.Because)
		if i := slices.IndexFunc(faults, func(f plan.Fault) bool { return f.Kind.RequiredCounter() == q.Counter }); i >= 0 {
			text = fmt.Sprintf("%q had no effect yet: let more time pass, or write something meanwhile.", faults[i].Kind.Name)
		}
		if q.Counter == sim.CounterReadBack {
			text = "No write was at risk: write a key before a fault, and leave it unchanged afterwards."
		}
		reasons = append(reasons, text)
	}
	return reasons
}

// explain describes the wrong response, and the requests that contradict it.
func (v *Violation) explain(f *linear.Finding, h *history.History) {
	const most = 6
	others := f.Contradiction
	if len(others) == 0 {
		others = f.Related
	}
	about := func(id history.OpID) (string, bool) {
		// Ids count from 1 in the order of the history.
		if id < 1 || int(id) > len(h.Operations) {
			return "", false
		}
		op := &h.Operations[id-1]
		text := fmt.Sprintf("Client %d asked at %.3f s: %s.", op.Client, float64(op.CallTime)/1e9, what(&op.Input))
		if op.Outcome == 0 {
			return text, true
		}
		return text + fmt.Sprintf(" The response at %.3f s: %s.", float64(op.ReturnTime)/1e9, answer(op)), true
	}
	if text, ok := about(f.Operation); ok {
		v.Message = text + " " + wrong(f.Aspect)
	}
	for _, id := range others {
		if text, ok := about(id); ok && id != f.Operation && len(v.Others) < most {
			v.Others = append(v.Others, text)
		}
	}
}

// wrong describes what is wrong with a response.
func wrong(aspect string) string {
	switch aspect {
	case linear.AspectNeverWritten:
		return "No client ever wrote that value."
	case linear.AspectFailedWrite:
		return "Only failed requests wrote that value."
	case linear.AspectFuture:
		return "That value was not written until later."
	}
	return "No order of the requests explains this response: the value was already overwritten, or not yet written."
}
