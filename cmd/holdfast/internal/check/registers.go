package check

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/jepsen"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// checkRegisters returns the check of a history of single operations for linearizability.
func checkRegisters(h *history.History, o *historyOptions) check {
	return func(ctx context.Context, progress *budget.Progress) (*result, error) {
		res := linear.CheckContext(ctx, h, linear.Options{
			Timeout: o.keyTimeout, MaxSteps: o.steps.value, MaxMemory: o.mebibytes.value << 20,
			Initial: o.initial.pointer(), Progress: progress,
		})
		r := &result{
			verdict:        judge(h, res.Case()),
			size:           historySize(style.CountOf(res.Operations, "operation"), res.Keys, res.Acknowledged, res.Failed, res.Unknown),
			explain:        func(i int) string { return checker.ExplainKey(h, &res.Findings[i]) },
			listViolations: true,
			observed:       hasRead(h),
			defaultSteps:   linear.DefaultMaxSteps,
			easier:         "write each value only once, and spread the clients over more keys",
			pictures:       res.WriteVisualizationContext,
			report: func(w io.Writer, head *reportHead) error {
				d := head.data(h, "operations", res.Operations, res.Keys)
				d.Findings = res.Findings
				return report.Write(w, d)
			},
		}
		for _, u := range res.Undecided {
			r.stopped = append(r.stopped, u.Stopped)
		}
		if len(res.Findings) > 0 {
			weaker := txn.Classify(ctx, h, o.initial.pointer())
			r.satisfies, r.summary = weaker.Satisfies, weaker.Strongest()
		}
		return r, nil
	}
}

// judge is verdict.Judge, except that a Jepsen history without acknowledged operations passes,
// because Jepsen only requires that a valid order exists. The reason still mentions that nothing
// was acknowledged.
func judge(h *history.History, c verdict.Case) verdict.Verdict {
	v := verdict.Judge(c)
	if v.Outcome == verdict.Vacuous && h.Header.Source == jepsen.Source && len(h.Operations)+len(h.Transactions) > 0 {
		v.Outcome = verdict.Pass
	}
	return v
}

// historySize describes a history of registers or transactions.
func historySize(entries string, keys, acknowledged, failed, unknown int) string {
	return fmt.Sprintf("%s on %s: %s ok, %s failed, %s indeterminate", entries, style.CountOf(keys, "key"),
		style.Count(int64(acknowledged)), style.Count(int64(failed)), style.Count(int64(unknown)))
}

// hasRead reports whether a response in the history depends on the stored data. Besides reads, this
// is true of conditional writes, and of deletes that report whether they found the key.
func hasRead(h *history.History) bool {
	reads := func(kind history.Kind, foundUnknown bool) bool {
		return kind != history.Put && kind != history.Append && !foundUnknown
	}
	for i := range h.Operations {
		if op := &h.Operations[i]; op.Outcome == history.OK && reads(op.Kind, op.Result.FoundUnknown) {
			return true
		}
	}
	for i := range h.Transactions {
		t := &h.Transactions[i]
		if t.Outcome == history.OK && slices.ContainsFunc(t.Ops, func(op history.TxnOp) bool { return reads(op.Kind, op.FoundUnknown) }) {
			return true
		}
	}
	return false
}
