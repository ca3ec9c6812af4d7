package txn

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Options bound a check; the zero value has defaults.
type Options struct {
	// MaxFindings is how many violations are reported; 0 is DefaultMaxFindings.
	MaxFindings int
	// MaxReads bounds the keys that all transactions read together, where a Scan reads every known
	// key with its prefix; 0 is DefaultMaxReads. Each takes about 50 bytes.
	MaxReads int
	// Consistency is the isolation level to check.
	Consistency consistency.Level
	// Initial is the value that every key has before its first write; nil means that keys are
	// missing. Lists are always empty at first.
	Initial *string
	// MaxSteps bounds the search at each level; 0 is a default that grows with the history.
	MaxSteps int64
	// Progress, if not nil, is updated while the check runs.
	Progress *budget.Progress
}

// Default bounds.
const (
	DefaultMaxFindings = 16
	DefaultMaxReads    = 1 << 25
)

// Result is the result of a check. The transactions are strictly serializable if it has neither
// Findings nor Undecided.
type Result struct {
	// Transactions counts them, single operations among them, and Keys the keys.
	Transactions, Keys int
	// Acknowledged, Failed and Unknown count the transactions by outcome.
	Acknowledged, Failed, Unknown int
	// Findings are the violations.
	Findings []Finding
	// Undecided has the reasons why there is no answer, one sentence each.
	Undecided []string
	// Stopped is the reason why the search ended early, if it did: an error of the package budget,
	// or the cause of the context.
	Stopped error
	// Satisfies is the strongest isolation level that was found to hold in a history with Findings,
	// or "" if none was.
	Satisfies consistency.Level
}

// Strongest returns a sentence that names the strongest level that the history still satisfies. It
// returns "" if there are no findings.
func (r *Result) Strongest() string {
	if r.Satisfies == "" {
		return ""
	}
	return fmt.Sprintf("The strongest level that this history satisfies is %s.", r.Satisfies)
}

// Check checks a valid history.
func Check(h *history.History, o Options) *Result {
	return CheckContext(context.Background(), h, o)
}

// CheckContext is like Check, but stops when ctx ends. The history is then undecided.
func CheckContext(ctx context.Context, h *history.History, o Options) *Result {
	if o.MaxFindings <= 0 {
		o.MaxFindings = DefaultMaxFindings
	}
	if o.MaxReads <= 0 {
		o.MaxReads = DefaultMaxReads
	}
	p := newProblem(h, o)
	res := &Result{Transactions: len(p.txns), Keys: len(p.keys)}
	for i := range p.txns {
		switch p.txns[i].outcome {
		case history.OK:
			res.Acknowledged++
		case history.Failed:
			res.Failed++
		case history.Unknown:
			res.Unknown++
		}
	}
	if len(p.reads) > o.MaxReads {
		res.Undecided = append(res.Undecided, fmt.Sprintf("the transactions read more than %d keys, counting each key for each scan", o.MaxReads))
		return res
	}
	r := resolve(p)
	g := gather(r)
	if len(p.findings) == 0 && len(r.mixed) == 0 {
		if order := g.sorted(); len(order) == len(g.first) {
			if !replays(r, r.parts(order)) {
				res.search(r, g, order)
			}
			return res
		}
	}
	for _, c := range newFinder(g).cycles(o.MaxFindings - len(p.findings)) {
		p.findings = append(p.findings, p.cyclic(c))
	}
	res.Findings = p.findings
	for _, key := range slices.Sorted(maps.Keys(r.mixed)) {
		res.Undecided = append(res.Undecided, fmt.Sprintf("key %s has both lists and other values, or lists with repeated elements", quote(p.keys[key])))
	}
	return res
}

// search decides where facts leave the order open.
func (res *Result) search(r *resolver, g *graph, order []int32) {
	switch answer, t := find(r, g, order); answer {
	case impossible:
		r.report(Finding{Anomaly: NoOrder, Transactions: r.names(t), at: r.returned(t)},
			"no order of the transactions gives all answers; the best ones cannot explain %s", r.name(t))
		res.Findings = r.findings
	case undecided:
		res.Undecided = []string{"the answers leave the order of transactions open, and none was found that explains " + r.name(t)}
	}
}

// Case is the result as input of verdict.Judge; the caller may add to it.
func (r *Result) Case() verdict.Case {
	var c verdict.Case
	for i := range r.Findings {
		c.Violations = append(c.Violations, r.Findings[i].Violation())
	}
	for _, u := range r.Undecided {
		c.Undecided = append(c.Undecided, Oracle+": "+u)
	}
	c.Evidence.Add(verdict.CounterAcknowledged, int64(r.Acknowledged))
	c.Evidence.Add("operations.failed", int64(r.Failed))
	c.Evidence.Add("operations.unknown", int64(r.Unknown))
	c.Evidence.Add("serializability.transactions", int64(r.Transactions))
	return c
}
