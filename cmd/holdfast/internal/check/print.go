package check

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// maxShown bounds the violations that the text explains or that get a picture, and the undecided
// keys that the text lists. The JSON has all of them.
const maxShown = 16

// levelMeanings say what a pass means at the levels below strict serializability.
var levelMeanings = map[consistency.Level]string{
	consistency.Serializable:      "the transactions have a serial order, but it need not agree with real time, so reads may be stale",
	consistency.SnapshotIsolation: "each transaction read from one snapshot and no update was lost, but write skew and stale reads are allowed",
	consistency.ReadCommitted:     "transactions read only committed data, but read skew, lost updates and stale reads are allowed",
	consistency.ReadUncommitted:   "committed writes have one order on all keys, but dirty reads and all weaker anomalies are allowed",
	consistency.Eventual:          "the final reads reflect all acknowledged updates, but earlier reads may be stale",
}

// modelMeanings say what a pass means for the models that only check an invariant.
var modelMeanings = map[objects.Model]string{
	objects.Bank:     "every read shows the same total, but single balances are not compared with the transfers",
	objects.Comments: "no read shows an insert without the inserts that completed before it began, but reads may be stale",
}

// print writes the verdict to the output, and the time and the advice to the error stream.
func (f *flow) print(r *result, took time.Duration) error {
	if f.format == style.JSON {
		if err := f.forJSON(r).Encode(f.streams.Out); err != nil {
			return err
		}
	} else {
		f.printText(r)
		if r.report != nil {
			f.streams.Talk("checked in %s", style.Duration(took))
		}
	}
	for _, next := range r.advice(f.options) {
		f.streams.Talk("next: %s", next)
	}
	return nil
}

// forJSON returns the verdict as -o json prints it. Released versions of verdict.Decode reject
// unknown fields, so the levels have fields of their own only if the user has asked for a level.
func (f *flow) forJSON(r *result) verdict.Verdict {
	v := r.verdict
	if !f.options.levelName.set && v.Consistency.Strict() {
		v.Consistency, v.Satisfies = "", ""
	}
	return v
}

func (f *flow) printText(r *result) {
	out, v := f.streams.Out, &r.verdict
	level := ""
	if !v.Consistency.Strict() {
		level = fmt.Sprintf(" (%s)", v.Consistency)
	}
	fmt.Fprintf(out, "%s%s: %s\n", painted(f.streams, v.Outcome), level, r.size)
	// The reasons begin with the messages of the violations.
	violations := len(v.Violations)
	if r.listViolations {
		printReasons(out, v.Reasons[:violations])
	}
	others := v.Reasons[violations:]
	printReasons(out, others[:min(len(others), maxShown)])
	if more := len(others) - maxShown; more > 0 {
		fmt.Fprintf(out, "  and %s more, which -o json lists\n", style.Count(int64(more)))
	}
	meaning := cmp.Or(levelMeanings[v.Consistency], modelMeanings[f.options.model.object])
	if v.Outcome == verdict.Pass && r.observed && meaning != "" {
		fmt.Fprintf(out, "  %s\n", meaning)
	}
	for i := range min(violations, maxShown) {
		fmt.Fprintf(out, "\n%s\n", r.explain(i))
	}
	if more := violations - maxShown; more > 0 {
		fmt.Fprintf(out, "\nand %s, which -o json lists\n", style.CountOf(more, "more violation"))
	}
	if r.summary != "" {
		fmt.Fprintf(out, "\n%s\n", r.summary)
	}
}

// advice says what to do about each reason why the verdict is unknown.
func (r *result) advice(o *historyOptions) (next []string) {
	if r.verdict.Outcome != verdict.Unknown {
		return nil
	}
	steps := "raise --max-steps"
	if limit := cmp.Or(o.steps.value, r.defaultSteps); limit > 0 {
		steps += fmt.Sprintf(", which was %d", limit)
	}
	for _, a := range []struct {
		reason error
		next   string
	}{
		{errInterrupted, "run the check again and let it finish; --timeout limits how long it takes"},
		{errTimeLimit, fmt.Sprintf("raise --timeout, which was %v", o.timeout)},
		{budget.ErrTimeout, fmt.Sprintf("raise --key-timeout, which was %v", o.keyTimeout)},
		{budget.ErrSteps, steps},
		{budget.ErrMemory, fmt.Sprintf("raise --max-memory, which was %d MiB", o.mebibytes.value)},
	} {
		if slices.ContainsFunc(r.stopped, func(err error) bool { return errors.Is(err, a.reason) }) {
			next = append(next, a.next)
		}
	}
	if len(next) > 0 && r.easier != "" && o.level != consistency.Eventual {
		next = append(next, "to record a history that is quicker to decide, "+r.easier)
	}
	return next
}

// painted returns an outcome in its color.
func painted(streams *style.Streams, o verdict.Outcome) string {
	return streams.OutPaint().Judged(o == verdict.Pass, exit.Outcome(o))
}

func printReasons(w io.Writer, reasons []string) {
	for _, reason := range reasons {
		fmt.Fprintf(w, "  %s\n", reason)
	}
}
