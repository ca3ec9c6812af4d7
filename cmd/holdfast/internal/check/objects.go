package check

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// easierObjects says for each model how to record a history that is quick to decide.
var easierObjects = map[objects.Model]string{
	objects.Counter: "add only positive amounts, and run fewer clients on each counter",
	objects.Set:     "add each value only once, and run fewer clients on each set",
	objects.Queue:   "enqueue each value only once, and avoid dequeues with unknown outcomes",
	objects.Lock:    "run fewer clients on each lock, and avoid operations with unknown outcomes",
	objects.List:    "append each value only once",
	objects.String:  "put and append each value only once, and spread the clients over more keys",
}

// checkObjects returns the check of a history of counters, queues or other objects.
func checkObjects(ops []objects.Operation, o *historyOptions) check {
	m := o.model.object
	return func(ctx context.Context, progress *budget.Progress) (*result, error) {
		res, err := objects.CheckContext(ctx, m, ops, objects.Options{
			MaxSteps: int(min(o.steps.value, math.MaxInt)), MaxMemory: o.mebibytes.value << 20, Timeout: o.keyTimeout,
			Progress: progress, Consistency: o.level, Total: o.total.pointer(), NegativeBalances: o.negativeBalances,
		})
		if err != nil {
			return nil, err
		}
		one, many := objectNouns(m)
		r := &result{
			verdict: verdict.Judge(res.Case()),
			size: fmt.Sprintf("%s on %s %s: %s answered", style.CountOf(len(ops), "operation"),
				style.Count(int64(res.Objects)), plural.Form(res.Objects, one, many), style.Count(int64(res.Answered))),
			explain:      func(i int) string { return explainObject(res, &res.Findings[i]) },
			observed:     res.Observed > 0,
			defaultSteps: objects.DefaultMaxSteps,
			easier:       easierObjects[m],
			pictures: func(ctx context.Context, dir string) ([]string, error) {
				return writePictures(ctx, dir, len(res.Findings),
					func(i int) string {
						return fmt.Sprintf("%s-%03d-%s", m, i+1, plain(cmp.Or(res.Findings[i].Object, string(m))))
					},
					func(w io.Writer, i int) error { return report.WriteObjectFinding(w, &res.Findings[i]) })
			},
			report: func(w io.Writer, head *reportHead) error {
				return report.WriteObjects(w, &report.ObjectData{
					Title: head.title, Verdict: head.verdict, Consistency: o.level, Summary: head.summary, Replay: head.replay,
					Facts: []report.Fact{{Name: "operations", Value: fmt.Sprint(len(ops))}, {Name: many, Value: fmt.Sprint(res.Objects)}},
					Model: m, Operations: ops, Findings: res.Findings,
				})
			},
		}
		if r.satisfies = satisfiedByAll(res); r.satisfies != "" {
			r.summary = fmt.Sprintf("The strongest level that this history satisfies is %s.", r.satisfies)
		}
		for _, name := range res.Undecided {
			r.stopped = append(r.stopped, res.Stopped[name])
		}
		return r, nil
	}
}

// objectNouns returns what one object of a model and what several are called.
func objectNouns(m objects.Model) (one, many string) {
	if m == objects.Comments {
		return "set of comments", "sets of comments"
	}
	return string(m), string(m) + "s"
}

func explainObject(res *objects.Result, f *objects.Finding) string {
	if res.Objects == 1 {
		return checker.Explain(f)
	}
	text := style.Line([]byte(f.Object)) + ": " + checker.Explain(f)
	if f.Satisfies != "" && satisfiedByAll(res) == "" {
		one, _ := objectNouns(f.Model)
		text += fmt.Sprintf("\nThe strongest level that this %s satisfies is %s.", one, f.Satisfies)
	}
	return text
}

// satisfiedByAll returns the weaker level that all objects satisfy although some have violations,
// or "" if no such level is known.
func satisfiedByAll(res *objects.Result) consistency.Level {
	if len(res.Findings) == 0 || len(res.Undecided) > 0 {
		return ""
	}
	level := res.Findings[0].Satisfies
	for i := range res.Findings {
		if res.Findings[i].Satisfies != level {
			return ""
		}
	}
	return level
}
