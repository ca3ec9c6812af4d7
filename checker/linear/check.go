package linear

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Options bound a check; the zero value selects the defaults.
type Options struct {
	// Timeout bounds the wall time for each key, including the time to minimize a finding; 0 is no
	// bound. With it, the result may depend on the machine.
	Timeout time.Duration
	// MaxSteps bounds the steps of each key's search; 0 is DefaultMaxSteps.
	MaxSteps int64
	// MaxMemory roughly bounds the bytes of each key's search; 0 is DefaultMaxMemory. A key needs
	// about n²/8 bytes for n operations.
	MaxMemory int64
	// MaxFindings stops the check after this many violations; 0 is DefaultMaxFindings. The other
	// keys are undecided.
	MaxFindings int
	// Initial is the initial value of every key. nil means that keys are initially absent.
	Initial *string
	// PorcupineOnly disables the faster methods (the witness, checker/zone, the sweep), for
	// comparison.
	PorcupineOnly bool
	// Progress, if not nil, is updated while the check runs.
	Progress *budget.Progress
}

// Default bounds.
const (
	DefaultMaxSteps    = 50_000_000
	DefaultMaxMemory   = 512 << 20
	DefaultMaxFindings = 16
)

func (o Options) withDefaults() Options {
	o.MaxSteps = orDefault(o.MaxSteps, DefaultMaxSteps)
	o.MaxMemory = orDefault(o.MaxMemory, DefaultMaxMemory)
	o.MaxFindings = orDefault(o.MaxFindings, DefaultMaxFindings)
	return o
}

// Result is the result of a check.
type Result struct {
	// Keys and Operations are the size of the history.
	Keys, Operations int
	// Acknowledged, Failed and Unknown count the operations by outcome.
	Acknowledged, Failed, Unknown int
	// Findings are the violations, sorted by key.
	Findings []Finding
	// Undecided are the keys without a verdict, sorted by key.
	Undecided []Undecided
}

// Undecided is a key that could not be decided within the bounds.
type Undecided struct {
	// Key is "" if the reason concerns the whole history.
	Key    string
	Reason string
	// Stopped is the reason why the search ended early, if it did: an error of the package budget,
	// or the cause of the context.
	Stopped error
}

// Check checks each key of a valid history. Keys that cannot be decided are listed in
// Result.Undecided. A history with transactions is always undecided, and must be checked with
// checker/txn.
func Check(h *history.History, o Options) *Result {
	return CheckContext(context.Background(), h, o)
}

// CheckContext is like Check, but stops when ctx ends. The current key is then undecided, unless
// its violation is already certain, and one more entry of Result.Undecided stands for the keys that
// were not checked.
func CheckContext(ctx context.Context, h *history.History, o Options) *Result {
	o = o.withDefaults()
	res := &Result{Operations: len(h.Operations)}
	if len(h.Transactions) > 0 {
		res.Undecided = []Undecided{{Reason: "the history has transactions, which must be checked for serializability instead"}}
		return res
	}
	byKey := make(map[string][]*history.Operation)
	for i := range h.Operations {
		op := &h.Operations[i]
		res.count(op.Outcome)
		byKey[op.Key] = append(byKey[op.Key], op)
	}
	keys := slices.Sorted(maps.Keys(byKey))
	res.Keys = len(keys)
	o.Progress.Expect(len(h.Operations))
	for i, key := range keys {
		if err := context.Cause(ctx); err != nil {
			reason := fmt.Sprintf("%d of %d keys were not checked: %v", len(keys)-i, len(keys), err)
			res.Undecided = append(res.Undecided, Undecided{Key: key, Reason: reason, Stopped: err})
			break
		}
		size := len(byKey[key])
		if o.Initial != nil {
			byKey[key] = slices.Insert(byKey[key], 0, initial(key, *o.Initial))
		}
		if len(res.Findings) == o.MaxFindings {
			res.Undecided = append(res.Undecided, Undecided{
				Key:    key,
				Reason: fmt.Sprintf("stopped after %d violations, %d keys not checked", o.MaxFindings, len(keys)-i),
			})
			break
		}
		res.checkKey(ctx, h, key, byKey[key], o)
		o.Progress.Finish(size)
	}
	return res
}

// initial is the write of a key's initial value, before all events. Its id is 0, which no operation
// has.
func initial(key, value string) *history.Operation {
	return &history.Operation{Call: -1, Return: 0, Outcome: history.OK, Input: history.Input{Kind: history.Put, Key: key, Value: value}}
}

func (r *Result) count(o history.Outcome) {
	switch o {
	case history.OK:
		r.Acknowledged++
	case history.Failed:
		r.Failed++
	case history.Unknown:
		r.Unknown++
	}
}

func (r *Result) checkKey(ctx context.Context, h *history.History, key string, ops []*history.Operation, o Options) {
	if f, bad := checkOrigins(h, key, ops); bad {
		f.drawn, f.options = ops, o
		r.Findings = append(r.Findings, f)
		return
	}
	if !o.PorcupineOnly && witnessed(ops) {
		return
	}
	if o.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, o.Timeout, budget.ErrTimeout)
		defer cancel()
	}
	c := newChecking(ctx, o)
	switch result, last := c.decide(ops, history.Never); result {
	case illegal:
		r.Findings = append(r.Findings, c.reduced(h, key, ops, last))
	case undecided:
		r.Undecided = append(r.Undecided, c.undecided(key, len(ops)))
	}
}

// Case returns the result as the input of verdict.Judge; the caller may add to it.
func (r *Result) Case() verdict.Case {
	var c verdict.Case
	for i := range r.Findings {
		c.Violations = append(c.Violations, r.Findings[i].Violation())
	}
	for _, u := range r.Undecided {
		where := Oracle
		if u.Key != "" {
			where += ": key " + quote(u.Key)
		}
		c.Undecided = append(c.Undecided, where+": "+u.Reason)
	}
	c.Evidence.Add(verdict.CounterAcknowledged, int64(r.Acknowledged))
	c.Evidence.Add("operations.failed", int64(r.Failed))
	c.Evidence.Add("operations.unknown", int64(r.Unknown))
	c.Evidence.Add("linearizability.keys", int64(r.Keys))
	return c
}
