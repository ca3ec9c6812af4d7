package objects

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// DefaultMaxSteps bounds the search for each object.
const DefaultMaxSteps = 20_000_000

// Options configure a check; zero fields mean the defaults.
type Options struct {
	// MaxSteps bounds the search for each object.
	MaxSteps int
	// MaxMemory roughly bounds the bytes that the search for each object uses.
	MaxMemory int64
	// Timeout bounds the search for each object in wall time; 0 is no bound. With a timeout, the
	// result may depend on the machine.
	Timeout time.Duration
	// Progress, if not nil, is updated while the check runs.
	Progress *budget.Progress
	// Consistency is the level to check. Sets and counters also support consistency.Eventual.
	Consistency consistency.Level
	// Total is the sum of all balances of a bank. If it is nil, the sum is taken from the reads.
	Total *int64
	// NegativeBalances allows the accounts of a bank to be overdrawn.
	NegativeBalances bool
}

// NoOrder is Finding.Why if no rule explains it better.
const NoOrder = "no order of these operations gives their answers"

// Finding is an object whose operations no order explains.
type Finding struct {
	Model  Model
	Object string
	// Why says in a sentence what is wrong.
	Why string
	// Operations contradict each other, in the order of their calls.
	Operations []Operation
	// Satisfies is a weaker level that the object still satisfies, or "".
	Satisfies consistency.Level
}

// Result is what Check found.
type Result struct {
	// Findings has at most one for each object, in the order of their names.
	Findings []Finding
	// Undecided are the objects that exceeded the bound.
	Undecided []string
	// Stopped has the reason for each undecided object: an error of the package budget, or the cause
	// of the context.
	Stopped map[string]error
	// Objects is the number of all objects, Answered that of answered operations.
	Objects, Answered int
}

// Oracle is the name of this check in violations.
const Oracle = "linearizability"

// Case is the input of a verdict.
func (r *Result) Case() verdict.Case {
	var c verdict.Case
	for i := range r.Findings {
		f := &r.Findings[i]
		c.Violations = append(c.Violations, *verdict.Violationf(Oracle, string(f.Model), "%s %s: %s", f.Model, f.Object, f.Why))
	}
	for _, name := range r.Undecided {
		c.Undecided = append(c.Undecided, fmt.Sprintf("%s: %s: too many orders are possible", Oracle, name))
	}
	c.Evidence.Add(verdict.CounterAcknowledged, int64(r.Answered))
	return c
}

// Check decides whether the operations on objects of one model are linearizable. It fails if they
// are no history: an action of another model, an end before the beginning.
func Check(m Model, ops []Operation, o Options) (*Result, error) {
	return CheckContext(context.Background(), m, ops, o)
}

// CheckContext is like Check, but stops when ctx ends. The remaining objects are then undecided.
func CheckContext(ctx context.Context, m Model, ops []Operation, o Options) (*Result, error) {
	o.MaxSteps = cmp.Or(o.MaxSteps, DefaultMaxSteps)
	byName := map[string][]*Operation{}
	r := &Result{}
	for i := range ops {
		op := &ops[i]
		if !m.Has(op.Action) {
			return nil, fmt.Errorf("objects: operation %d: %q is no action of a %s", i+1, op.Action, m)
		}
		if op.Return <= op.Call {
			return nil, fmt.Errorf("objects: operation %d ends before it begins", i+1)
		}
		byName[op.Object] = append(byName[op.Object], op)
		if op.answered() {
			r.Answered++
		}
	}
	r.Objects = len(byName)
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		own := byName[name]
		slices.SortFunc(own, func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })
		why, core, decided := judge(m, own, o.MaxSteps)
		switch {
		case !decided:
			r.Undecided = append(r.Undecided, name)
		case core != nil:
			f := Finding{Model: m, Object: name, Why: why}
			slices.SortFunc(core, func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })
			for _, op := range slices.Compact(core) {
				f.Operations = append(f.Operations, *op)
			}
			r.Findings = append(r.Findings, f)
		}
	}
	return r, nil
}

// judge returns the operations that contradict each other, none if there is an order.
func judge(m Model, ops []*Operation, steps int) (why string, core []*Operation, decided bool) {
	ops = relevant(ops)
	complete := false
	switch m {
	case Set:
		why, core, complete = judgeSet(ops)
	case List:
		why, core, complete = judgeList(ops)
	case Counter:
		why, core = judgeCounter(ops)
	case Queue:
		why, core = judgeQueue(ops)
	case Lock:
		why, core = judgeLock(ops)
	}
	if core != nil || complete {
		return why, core, true
	}
	for _, part := range parts(ops) {
		legal, ended := search(part, steps)
		if !ended {
			return "", nil, false
		}
		if !legal {
			return NoOrder, contradiction(part, steps), true
		}
	}
	return "", nil, true
}

// relevant leaves out operations without an answer that nobody can have noticed.
func relevant(ops []*Operation) []*Operation {
	seen := map[string]bool{}
	for _, o := range ops {
		if !o.answered() {
			continue
		}
		if o.Action == Dequeue || o.Action == Contains || o.Action == Insert {
			seen[o.Value] = true
		}
		for _, v := range o.Values {
			seen[v] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(ops), func(o *Operation) bool {
		if o.answered() {
			return false
		}
		switch o.Action {
		case Count, Contains, Members, Read:
			return true
		case Insert, Remove, Enqueue, Append:
			return !seen[o.Value]
		}
		return false
	})
}

// parts divides operations that do not see each other: those on different values of a set whose
// members are never read at once.
func parts(ops []*Operation) [][]*Operation {
	byValue := map[string][]*Operation{}
	for _, o := range ops {
		if o.Action != Insert && o.Action != Remove && o.Action != Contains {
			return [][]*Operation{ops}
		}
		byValue[o.Value] = append(byValue[o.Value], o)
	}
	var out [][]*Operation
	for _, v := range slices.Sorted(maps.Keys(byValue)) {
		out = append(out, byValue[v])
	}
	return out
}

// contradiction returns few of the operations that contradict each other even if all others may
// have taken effect at any time after their call, or not at all: it gives up the answers of as many
// as possible, in ever smaller groups.
func contradiction(ops []*Operation, steps int) []*Operation {
	relaxed := map[*Operation]bool{}
	core := func() (out []*Operation) {
		for _, o := range ops {
			if o.answered() && !relaxed[o] {
				out = append(out, o)
			}
		}
		return out
	}
	still := func() bool {
		weaker := make([]*Operation, len(ops))
		for i, o := range ops {
			if relaxed[o] {
				unanswered := *o
				unanswered.Return, o = Never, &unanswered
			}
			weaker[i] = o
		}
		legal, decided := search(relevant(weaker), steps/100)
		return decided && !legal
	}
	for size := (len(core()) + 1) / 2; size > 0; size /= 2 {
		for group := range slices.Chunk(core(), size) {
			for _, o := range group {
				relaxed[o] = true
			}
			if !still() {
				for _, o := range group {
					delete(relaxed, o)
				}
			}
		}
	}
	return core()
}
