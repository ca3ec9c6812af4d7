package txn

import (
	"context"
	"fmt"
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
	// MaxSteps bounds each search, of which a level needs up to three; 0 is a default that grows
	// with the history.
	MaxSteps int64
	// Progress, if not nil, is updated while the check runs.
	Progress *budget.Progress
}

// Default bounds.
const (
	DefaultMaxFindings = 16
	DefaultMaxReads    = 1 << 25
)

// The default of Options.MaxSteps allows a few seconds, and more for each operation.
const (
	baseSteps         = 100_000_000
	stepsPerOperation = 1000
)

// Result is the result of a check. The history satisfies the requested level if the result has
// neither Findings nor Undecided.
type Result struct {
	// Transactions counts the transactions, including single operations, and Keys counts the keys.
	Transactions, Keys int
	// Acknowledged, Failed and Unknown count the transactions by outcome.
	Acknowledged, Failed, Unknown int
	// Findings are the anomalies that the level forbids. The first one shows that Violates does not
	// hold.
	Findings []Finding
	// Undecided lists the reasons why the history could not be decided, one sentence each.
	Undecided []string
	// Stopped is the reason why the search ended early, if it did: an error of the package budget,
	// or the cause of the context.
	Stopped error
	// Satisfies is the strongest isolation level that was found to hold in a history with Findings,
	// or "" if none was.
	Satisfies consistency.Level
	// Violates is the weakest isolation level that was found not to hold, or "" if none was. The
	// levels between Satisfies and Violates, if there are any, are undecided.
	Violates consistency.Level
}

// Strongest returns a sentence that names the strongest level that the history still satisfies. It
// returns "" if no level is known to be violated.
func (r *Result) Strongest() string {
	all := consistency.Isolation()
	switch satisfied, violated := slices.Index(all, r.Satisfies), slices.Index(all, r.Violates); {
	case violated < 0:
		return ""
	case violated == 0:
		return fmt.Sprintf("This history satisfies no isolation level, not even %s.", r.Violates)
	case satisfied < 0:
		return fmt.Sprintf("This history violates %s. The weaker levels could not be decided.", r.Violates)
	case satisfied+1 < violated:
		return fmt.Sprintf("This history satisfies %s and violates %s. The levels between them could not be decided.", r.Satisfies, r.Violates)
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
	p := newProblem(h, o, readCommitted)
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
	requested, ok := levelOf(o.Consistency)
	switch {
	case !ok:
		res.Undecided = []string{fmt.Sprintf("%q is not an isolation level: use one of %v", o.Consistency, consistency.Isolation())}
		return res
	case len(p.reads) > o.MaxReads:
		res.Undecided = []string{fmt.Sprintf("the transactions read more than %d keys, counting each key for each scan", o.MaxReads)}
		return res
	case o.MaxSteps <= 0:
		o.MaxSteps = baseSteps + stepsPerOperation*int64(len(p.txns)+len(p.reads)+len(p.writes))
	}
	o.Progress.Expect(len(p.txns))
	d := &decider{ctx: ctx, h: h, options: o, committed: analyze(ctx, p)}
	defer d.reach(len(p.txns))
	if d.settle(requested) == satisfied {
		return res
	}
	weakest, strongest := d.descend(requested)
	if weakest < 0 {
		res.Undecided, res.Stopped = d.decisions[requested].reasons, d.decisions[requested].stopped
		return res
	}
	res.Findings, res.Satisfies, res.Violates = d.explain(weakest, requested), strongest.name(), weakest.name()
	return res
}

// classifySteps is the number of steps that Classify allows each search, in addition to a few for
// each operation.
const classifySteps = 1_000_000

// Classify finds the strongest level that a history of single operations satisfies, given that it
// is not linearizable. It spends little effort, since the verdict is already known. Of the result,
// only Satisfies and Violates are set, and neither is if the weaker levels were too hard to decide.
func Classify(ctx context.Context, h *history.History, initial *string) *Result {
	res := &Result{}
	if ctx.Err() != nil {
		return res
	}
	p := newProblem(h, Options{MaxFindings: 1, MaxReads: DefaultMaxReads, Initial: initial}, readCommitted)
	p.options.MaxSteps = classifySteps + 20*int64(len(p.txns))
	d := &decider{ctx: ctx, h: h, options: p.options, committed: analyze(ctx, p)}
	d.decisions[strictSerializable].status = violated
	if weakest, strongest := d.descend(strictSerializable); strongest+1 == weakest {
		res.Satisfies, res.Violates = strongest.name(), weakest.name()
	}
	return res
}

// Case returns the result as the input of verdict.Judge; the caller may add to it.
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
