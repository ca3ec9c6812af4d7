package workload

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/plural"
)

const (
	// maxFindings is the number of violations that a check reports, and maxExplanations the number
	// of those that it explains for a terminal, besides the first one of each further kind.
	maxFindings     = 10
	maxExplanations = 3
	// maxRows is the number of operations in an explanation.
	maxRows = 10
)

// Finding is a violation with its explanation.
type Finding struct {
	// Oracle names the property, and Aspect the way in which it was violated. Together they are the
	// fingerprint of the violation.
	Oracle, Aspect string
	// Message says in one line what is wrong, without a final period.
	Message string
	// Entries are the few operations that show the violation.
	Entries []Entry
	// Details are sentences that follow the operations.
	Details []string
	// Marked has the IDs of further entries that the report marks in its timeline.
	Marked []int

	// timed is set if Details already name the faults.
	timed bool
	// lacking are further nodes that lack the data.
	lacking []int
	// stale is set if nothing was lost, so that the files that crashes have torn are no lead.
	stale bool
	// intact is the last time at which the data is known to have been right, or 0 for the return of
	// the earliest of Entries.
	intact  int64
	anomaly *txn.Finding
}

// Review collects the findings about a run, and turns them into a Checked: the explanations for a
// terminal, the report and the history files.
type Review struct {
	// Case has the counts of operations. Add, Undecided and Require add to it.
	Case verdict.Case
	// Describe formats an entry. The default is the function Describe.
	Describe func(*Entry) string

	run      *Run
	findings []Finding
	facts    []report.Fact
	// omitted is the number of findings beyond maxFindings.
	omitted          int
	level, satisfies consistency.Level
	// weaker is the sentence about satisfies.
	weaker       string
	file         historyFile
	transactions *history.History
}

// NewReview begins the review of a run.
func NewReview(run *Run) *Review {
	r := &Review{Describe: Describe, run: run}
	counts := map[history.Outcome]int64{}
	for i := range run.Entries {
		if e := &run.Entries[i]; e.Op.Kind != counterRead && e.Op.Kind != counterWrite {
			counts[e.Outcome]++
		}
	}
	r.Case.Evidence.Add(verdict.CounterAcknowledged, counts[history.OK])
	r.Case.Evidence.Add("operations.failed", counts[history.Failed])
	r.Case.Evidence.Add("operations.unknown", counts[history.Unknown])
	return r
}

// Add reports a violation. It adds the faults that were active to the explanation. Only the first
// ten violations are kept.
func (r *Review) Add(f Finding) {
	if len(r.findings) == maxFindings {
		r.omitted++
		return
	}
	f.Entries = slices.SortedFunc(slices.Values(f.Entries), func(a, b Entry) int { return cmp.Compare(a.ID, b.ID) })
	f.Entries = slices.CompactFunc(f.Entries, func(a, b Entry) bool { return a.ID == b.ID })
	f.Details = slices.Clone(f.Details)
	for i := range f.Entries {
		switch e := &f.Entries[i]; {
		case e.Outcome == history.Failed && e.Invalid:
			f.Details = append(f.Details, fmt.Sprintf("Operation %d was invalid on purpose, so it must have no effect. %s", e.ID, pastInvalidWrites))
		case e.Outcome == history.Failed && IsWrite(&e.Op):
			f.Details = append(f.Details, fmt.Sprintf("Operation %d counts as failed%s", e.ID, doubt(e.Rule)))
		case e.Outcome == history.OK && e.Op.Kind == driver.CAS && !e.Result.Applied && f.Oracle != oracleRefusal:
			f.Details = append(f.Details, fmt.Sprintf("Operation %d counts as failed%s", e.ID, doubt(notApplied)))
		}
	}
	if text := r.run.faultContext(f.Entries); text != "" && !f.timed {
		f.Details = append(f.Details, text)
	}
	if len(r.findings) == 0 && !f.stale {
		f.Details = append(f.Details, r.run.crashContext(&f)...)
	}
	r.findings = append(r.findings, f)
	r.Case.Violations = append(r.Case.Violations, *verdict.Violationf(f.Oracle, f.Aspect, "%s", f.Message))
}

// doubt completes a sentence about a write that counts as failed (LOAD-5).
func doubt(rule string) string {
	return fmt.Sprintf(" because %s. If that does not rule out an effect, the mistake is in the client or its settings, not in the server.",
		printable(cmp.Or(rule, "the driver said so")))
}

// Undecided records a reason why the run can neither pass nor fail.
func (r *Review) Undecided(format string, args ...any) {
	r.Case.Undecided = append(r.Case.Undecided, fmt.Sprintf(format, args...))
}

// Require adds a count to the evidence, and makes the run inconclusive if it is below atLeast,
// or is 0.
func (r *Review) Require(counter string, count, atLeast int, because string) {
	r.Case.Evidence.Add(counter, int64(count))
	r.Case.Requirements = append(r.Case.Requirements, verdict.Requirement{Counter: counter, AtLeast: int64(max(1, atLeast)), Because: because})
}

// requireWritesAndFinalReads implements LOAD-3. The final reads with the given IDs do not count.
func (r *Review) requireWritesAndFinalReads(ignored ...int) {
	writes, lastError := 0, ""
	// finished says for each client whether its last final read succeeded.
	finished := map[int]bool{}
	for i := range r.run.Entries {
		switch e := &r.run.Entries[i]; {
		case e.Final:
			finished[e.Client] = e.Outcome == history.OK && !slices.Contains(ignored, e.ID)
		case e.Healed, e.Invalid:
		case e.AcknowledgedWrite():
			writes++
		case IsWrite(&e.Op) && e.Error != "":
			lastError = "; the last error of a write was: " + printable(e.Error)
		}
	}
	clients := 0
	for _, ok := range finished {
		if ok {
			clients++
		}
	}
	r.Require("operations.writes acknowledged", writes, 1, "a run without an acknowledged write has nothing to lose"+lastError)
	r.Require("clients with final reads", clients, r.run.Clients-r.run.Excused, "only the final reads show whether writes were lost")
}

// satisfy records that a history with violations satisfies a weaker level.
func (r *Review) satisfy(level consistency.Level, sentence string) {
	r.satisfies, r.weaker = level, sentence
}

// entries returns the entries with the given IDs.
func (r *Review) entries(ids []history.OpID) (found []Entry) {
	for _, id := range ids {
		if i, ok := slices.BinarySearchFunc(r.run.Entries, int(id), func(e Entry, id int) int { return cmp.Compare(e.ID, id) }); ok {
			found = append(found, r.run.Entries[i])
		}
	}
	return found
}

// Checked ends the review. The summary says what was checked, and what a pass means.
func (r *Review) Checked(summary string) *Checked {
	c := &Checked{Case: r.Case, Summary: summary, Facts: r.facts, Consistency: r.level, Satisfies: r.satisfies}
	if len(r.findings) > 0 && r.weaker != "" {
		r.findings[0].Details = append(r.findings[0].Details, r.weaker)
	}
	if r.omitted > 0 {
		c.Case.Evidence.Add("violations left out", int64(r.omitted))
	}
	explained := map[string]bool{}
	for i := range r.findings {
		if f := &r.findings[i]; i < maxExplanations || !explained[f.Oracle+"/"+f.Aspect] {
			explained[f.Oracle+"/"+f.Aspect] = true
			c.Explanations = append(c.Explanations, r.explain(f))
		}
	}
	c.Write = func(dir string, page Page) error { return r.write(dir, &page, summary) }
	return c
}

// explain formats a finding for a terminal.
func (r *Review) explain(f *Finding) string {
	var b strings.Builder
	b.WriteString(f.Message + "\n")
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for i := range f.Entries {
		// The first and the last operations of a long list are the most telling.
		if left := len(f.Entries) - maxRows; left > 0 && i >= maxRows/2 && i < maxRows/2+left {
			if i == maxRows/2 {
				fmt.Fprintf(table, "  …\t\t\t\t%s\n", plural.Of(left, "more operation"))
			}
			continue
		}
		r.row(table, &f.Entries[i])
	}
	_ = table.Flush() // a strings.Builder does not fail
	for _, text := range f.Details {
		b.WriteString("  " + text + "\n")
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func (r *Review) row(w io.Writer, e *Entry) {
	fmt.Fprintf(w, "  #%d\t%.4f–%.4f s\tclient %d\tnode %d\t%s\n", e.ID, r.run.since(e.CallTime), r.run.since(e.ReturnTime), e.Client, e.Node, r.text(e))
}

func (r *Review) text(e *Entry) string {
	switch {
	case e.Final:
		return "final " + r.Describe(e)
	case e.Invalid:
		return "invalid " + r.Describe(e)
	}
	return r.Describe(e)
}
