package check

import (
	"context"
	"fmt"
	"io"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// checkTransactions returns the check of a history for an isolation level.
func checkTransactions(h *history.History, o *historyOptions) check {
	return func(ctx context.Context, progress *budget.Progress) (*result, error) {
		res := txn.CheckContext(ctx, h, txn.Options{
			Consistency: o.level, Initial: o.initial.pointer(), MaxSteps: o.steps.value, Progress: progress,
		})
		noun := "transaction"
		if len(h.Transactions) == 0 {
			noun = "operation"
		}
		return &result{
			verdict:   judge(h, res.Case()),
			size:      historySize(style.CountOf(res.Transactions, noun), res.Keys, res.Acknowledged, res.Failed, res.Unknown),
			explain:   func(i int) string { return txn.Explain(h, &res.Findings[i]) },
			satisfies: res.Satisfies,
			summary:   res.Strongest(),
			observed:  hasRead(h),
			stopped:   []error{res.Stopped},
			easier:    "write each value only once, or append to lists, whose reads show the order of the writes",
			pictures: func(ctx context.Context, dir string) ([]string, error) {
				return writePictures(ctx, dir, len(res.Findings),
					func(i int) string {
						return fmt.Sprintf("transactions-%03d-%s", i+1, plain(string(res.Findings[i].Anomaly)))
					},
					func(w io.Writer, i int) error { return report.WriteTransactions(w, h, &res.Findings[i]) })
			},
			report: func(w io.Writer, head *reportHead) error {
				d := head.data(h, noun+"s", res.Transactions, res.Keys)
				d.Anomalies, d.Pictures = res.Findings, nil // the report has these pictures inline
				return report.Write(w, d)
			},
		}, nil
	}
}
