package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// The default bounds of the search for each object.
const (
	DefaultMaxSteps  = 20_000_000
	DefaultMaxMemory = 512 << 20
)

// Options configure a check; zero fields mean the defaults.
type Options struct {
	// MaxSteps bounds the search for each object.
	MaxSteps int
	// MaxMemory roughly bounds the bytes that the search for each object uses.
	MaxMemory int64
	// Timeout bounds the search for each object in wall time; 0 means no bound. With a timeout, the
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
	// Undecided are the objects for which the check stopped without a verdict.
	Undecided []string
	// Stopped has the reason for each undecided object: an error of the package budget, or the
	// cause of the context.
	Stopped map[string]error
	// Objects is the number of all objects, and Answered the number of operations with a response.
	Objects, Answered int
	// Observed is the number of answered operations that returned something about an object: reads,
	// dequeues, drains and attempts to acquire a lock. A history without any proves nothing.
	Observed int

	// oracle replaces Oracle if something other than linearizability was checked.
	oracle string
}

// Oracle is the name of this check in violations. Checks for eventual consistency are named
// "eventual-consistency" instead, and those of banks and comments "invariant".
const Oracle = "linearizability"

// Case is the input of a verdict.
func (r *Result) Case() verdict.Case {
	var c verdict.Case
	oracle := cmp.Or(r.oracle, Oracle)
	for i := range r.Findings {
		f := &r.Findings[i]
		c.Violations = append(c.Violations, *verdict.Violationf(oracle, string(f.Model), "%s %s: %s", f.Model, f.Object, f.Why))
	}
	for _, name := range r.Undecided {
		c.Undecided = append(c.Undecided, fmt.Sprintf("%s: %s: %v", oracle, name, cmp.Or(r.Stopped[name], budget.ErrSteps)))
	}
	c.Evidence.Add(verdict.CounterAcknowledged, int64(r.Answered))
	return c
}

// Levels returns the consistency levels at which the model can be checked, from the weakest to the
// strongest.
func (m Model) Levels() []consistency.Level {
	if m == Counter || m == Set {
		return []consistency.Level{consistency.Eventual, consistency.StrictSerializable}
	}
	return []consistency.Level{consistency.StrictSerializable}
}

// checking is the check of one object.
type checking struct {
	// Options have their defaults filled in.
	Options
	model  Model
	budget *budget.Budget
}

// decision is the outcome for one object. The zero value is a pass.
type decision struct {
	why string
	// core holds the operations that contradict each other. It is nil unless there is a violation.
	core []*Operation
	// satisfies is a weaker level that the object satisfies despite the violation, or "".
	satisfies consistency.Level
	// undecided is set if the check stopped without a verdict. The budget has the reason.
	undecided bool
}

// violation returns the decision that the given operations contradict each other.
func violation(why string, core ...*Operation) decision { return decision{why: why, core: core} }

// checkers has the entry point of each model. An entry point gets all operations on one object,
// sorted by Call.
var checkers = map[Model]func(c *checking, ops []*Operation) decision{
	Counter:  checkCounter,
	Set:      checkSet,
	Queue:    checkQueue,
	Lock:     checkLock,
	List:     checkList,
	Bank:     checkBank,
	Comments: checkComments,
	String:   checkString,
}

// Check decides whether the operations on the objects of one model satisfy o.Consistency, which is
// linearizability by default. It returns an error if the options are invalid, or if an operation
// has an action of another model or ends before it begins.
func Check(m Model, ops []Operation, o Options) (*Result, error) {
	return CheckContext(context.Background(), m, ops, o)
}

// CheckContext is like Check, but stops when ctx ends. The remaining objects are then undecided.
func CheckContext(ctx context.Context, m Model, ops []Operation, o Options) (*Result, error) {
	o.MaxSteps = cmp.Or(o.MaxSteps, DefaultMaxSteps)
	o.MaxMemory = cmp.Or(o.MaxMemory, DefaultMaxMemory)
	o.Consistency = cmp.Or(o.Consistency, consistency.StrictSerializable)
	if err := validate(m, ops, &o); err != nil {
		return nil, err
	}
	r := &Result{}
	if m == Bank || m == Comments {
		r.oracle = "invariant"
	} else if o.Consistency == consistency.Eventual {
		r.oracle = "eventual-consistency"
	}
	byName := map[string][]*Operation{}
	for i := range ops {
		op := &ops[i]
		byName[op.Object] = append(byName[op.Object], op)
		if op.answered() {
			r.Answered++
			if observes(op.Action) {
				r.Observed++
			}
		}
	}
	r.Objects = len(byName)
	o.Progress.Expect(len(ops))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		own := byName[name]
		c := &checking{Options: o, model: m, budget: budget.New(ctx, int64(o.MaxSteps), o.Timeout, o.Progress)}
		d := decision{undecided: true}
		if c.budget.Err() == nil {
			slices.SortStableFunc(own, compareCalls)
			d = checkers[m](c, own)
		}
		r.record(m, name, &d, c.budget.Err())
		o.Progress.Finish(len(own))
	}
	return r, nil
}

func compareCalls(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) }

// observes reports whether the answer to an action says something about the state of the object.
func observes(a Action) bool {
	switch a {
	case Count, Contains, Members, Dequeue, Drain, Acquire, Read, Get, Balances:
		return true
	}
	return false
}

func validate(m Model, ops []Operation, o *Options) error {
	switch {
	case checkers[m] == nil:
		return fmt.Errorf("objects: unknown model %q: the models are %v", m, Models)
	case !slices.Contains(m.Levels(), o.Consistency):
		return fmt.Errorf("objects: the %s model cannot be checked at the level %q: its levels are %v", m, o.Consistency, m.Levels())
	case o.MaxMemory < 0 || o.Timeout < 0:
		return errors.New("objects: MaxMemory and Timeout must not be negative")
	}
	for i := range ops {
		op := &ops[i]
		if m.Has(op.Action) && op.Call < op.Return {
			continue
		}
		ref := cmp.Or(op.Position.String(), strconv.Itoa(i+1))
		if !m.Has(op.Action) {
			return fmt.Errorf("objects: operation %s: %q is not an action of the %s model", ref, op.Action, m)
		}
		return fmt.Errorf("objects: operation %s ends before it begins", ref)
	}
	return nil
}

// record adds the decision about one object. stopped is the reason if the object is undecided.
func (r *Result) record(m Model, name string, d *decision, stopped error) {
	switch {
	case d.core != nil:
		f := Finding{Model: m, Object: name, Why: d.why, Satisfies: d.satisfies}
		listed := map[*Operation]bool{}
		for _, op := range slices.SortedStableFunc(slices.Values(d.core), compareCalls) {
			if !listed[op] {
				listed[op] = true
				f.Operations = append(f.Operations, *op)
			}
		}
		r.Findings = append(r.Findings, f)
	case d.undecided:
		if r.Stopped == nil {
			r.Stopped = map[string]error{}
		}
		r.Undecided = append(r.Undecided, name)
		r.Stopped[name] = cmp.Or(stopped, budget.ErrSteps)
	}
}
