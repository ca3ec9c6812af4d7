package maelstrom

import (
	"fmt"

	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

// shownPerAspect is the number of violations of one kind that are reported. The rest are counted.
const shownPerAspect = 2

// findings is the review of a run of one of this package's own workloads.
type findings struct {
	*workload.Review
	oracle string
}

func newFindings(oracle string, run *workload.Run) *findings {
	f := &findings{workload.NewReview(run), oracle}
	f.Describe = describe
	return f
}

// add records a violation, with the operations that show it.
func (f *findings) add(aspect, text string, entries ...*workload.Entry) {
	counter := "violations of the kind " + aspect
	f.Case.Evidence.Add(counter, 1)
	if f.Case.Evidence.Count(counter) > shownPerAspect {
		return
	}
	finding := workload.Finding{Oracle: f.oracle, Aspect: aspect, Message: text}
	for _, e := range entries {
		finding.Entries = append(finding.Entries, *e)
	}
	f.Add(finding)
}

// describe returns an operation with its result, in the terms of the protocol.
func describe(e *workload.Entry) string {
	text := fmt.Sprintf("%s %s", e.Op.Kind, excerpt(encode(e.Op.Custom.(request).fields())))
	switch result := e.Result.Custom.(type) {
	case nil:
		if e.Outcome != history.OK {
			return fmt.Sprintf("%s: %s (%s)", text, e.Outcome, excerpt(e.Error))
		}
		return text + ": ok"
	case string:
		return text + " = " + excerpt(result)
	default:
		return text + " = " + excerpt(encode(result))
	}
}
