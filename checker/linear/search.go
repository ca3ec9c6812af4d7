package linear

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// decision is the outcome of a search.
type decision int

const (
	legal decision = iota
	illegal
	undecided
)

// allowance bounds one search. Porcupine remembers each configuration it has reached with a bit for
// every operation, so bounding the configurations bounds the memory.
type allowance struct {
	tries, configurations int64
	spent                 bool
	// limits belongs to porcupine's goroutine, which may outlive the check (see await).
	limits *budget.Budget
}

func newAllowance(ctx context.Context, o Options, steps int) *allowance {
	perConfiguration := int64(steps/8 + 128)
	return &allowance{
		tries: o.MaxSteps, configurations: o.MaxMemory / perConfiguration,
		limits: budget.New(ctx, math.MaxInt64, 0, o.Progress),
	}
}

// take counts one try. Once the budget is spent no step succeeds any more, so that the search runs
// out quickly.
func (b *allowance) take(succeeded bool) bool {
	if b.spent {
		return false // without counting, since the check may have returned already
	}
	b.tries--
	if succeeded {
		b.configurations--
	}
	if b.tries < 0 || b.configurations < 0 || !b.limits.Spend(1) {
		b.spent = true
	}
	return succeeded && !b.spent
}

// model is the register for porcupine.
func (p *problem) model(b *allowance) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return register{remaining: p.definite} },
		Step: func(state, input, _ any) (bool, any) {
			after, ok := state.(register).apply(input.(*step))
			if !b.take(ok) {
				return false, state
			}
			return true, after
		},
		Hash: func(state any) uint64 {
			r := state.(register)
			return (r.floor*0x9e3779b97f4a7c15 + uint64(uint32(r.value))) * 0xbf58476d1ce4e5b9
		},
		DescribeOperation: func(input, _ any) string { return Describe(input.(*step).op) },
		DescribeState:     func(state any) string { return p.describe(state.(register)) },
	}
}

// await returns the result of a call to porcupine, or false as soon as ctx ends. Porcupine takes no
// context, and can only be stopped by failing all of its steps. It then backtracks through its
// whole stack, which can take seconds, so the caller does not wait for that.
func await[T any](ctx context.Context, call func() T) (result T, ok bool) {
	done := make(chan T, 1)
	go func() { done <- call() }()
	select {
	case result = <-done:
		return result, ctx.Err() == nil
	case <-ctx.Done():
		return result, false
	}
}

// search decides the problem with porcupine.
func (c *checking) search(p *problem) decision {
	if len(p.steps) == 0 {
		return legal
	}
	b := newAllowance(c.ctx, c.Options, len(p.steps))
	linearizable, ok := await(c.ctx, func() bool { return porcupine.CheckOperations(p.model(b), p.operations()) })
	switch {
	case !ok:
		c.limits.Stop(context.Cause(c.ctx))
		return undecided
	case linearizable:
		return legal
	case b.spent:
		c.bound = boundOf(b.tries)
		return undecided
	}
	return illegal
}

// drawnSteps bounds the search for a picture, which does not decide anything.
const drawnSteps = 1_000_000

// explain runs porcupine's search and keeps the longest partial orders. After o.Timeout it returns
// the orders that it has found so far. It fails only if ctx ends.
func (p *problem) explain(ctx context.Context, o Options) (porcupine.Model, porcupine.LinearizationInfo, error) {
	o.MaxSteps = min(o.MaxSteps, drawnSteps)
	info, ok := await(ctx, func() porcupine.LinearizationInfo {
		_, info := porcupine.CheckOperationsVerbose(p.model(newAllowance(ctx, o, len(p.steps))), p.operations(), o.Timeout)
		return info
	})
	if !ok {
		return porcupine.Model{}, info, context.Cause(ctx)
	}
	replay := newAllowance(context.Background(), Options{MaxSteps: math.MaxInt64, MaxMemory: math.MaxInt64}, 0)
	return p.model(replay), info, nil
}

// operations converts the steps for porcupine. Each gets the first row of the picture that is free
// at its call, so that steps in one row never overlap.
func (p *problem) operations() []porcupine.Operation {
	list := make([]porcupine.Operation, len(p.steps))
	var busyUntil []int64
	for i := range p.steps {
		s := &p.steps[i]
		row := slices.IndexFunc(busyUntil, func(ret int64) bool { return ret < s.call })
		if row < 0 {
			row, busyUntil = len(busyUntil), append(busyUntil, 0)
		}
		busyUntil[row] = s.ret
		list[i] = porcupine.Operation{ClientId: row, Input: s, Call: s.call, Return: s.ret}
	}
	return list
}

func (p *problem) describe(r register) string {
	if r.value == 0 {
		return fmt.Sprintf("absent, last version >= %d", r.floor)
	}
	relation := ">="
	if r.exact {
		relation = "="
	}
	return fmt.Sprintf("%s, version %s %d", quote(p.names.texts[r.value-1]), relation, r.floor)
}

// quote shortens and escapes bytes for people.
func quote(s string) string {
	const most = 48
	if len(s) > most {
		return fmt.Sprintf("%q... (%d bytes)", s[:most], len(s))
	}
	return fmt.Sprintf("%q", s)
}

// Describe formats an operation and its outcome in one line.
func Describe(op *history.Operation) string {
	var b strings.Builder
	fmt.Fprintf(&b, "client %d: %s", op.Client, op.Kind)
	switch op.Kind {
	case history.CASVersion:
		fmt.Fprintf(&b, " if version is %d", op.ExpectVersion)
	case history.CASValue:
		fmt.Fprintf(&b, " if value is %s", quote(op.ExpectValue))
	}
	if op.Kind.CarriesValue() {
		fmt.Fprintf(&b, " %s", quote(op.Value))
	}
	b.WriteString(" -> ")
	seen, observed := op.Observed()
	switch {
	case op.Outcome != history.OK:
		b.WriteString(op.Outcome.String())
	case observed && op.Kind.Conditional():
		fmt.Fprintf(&b, "refused, is %s version %d", quote(seen), op.Result.Version)
	case observed:
		fmt.Fprintf(&b, "%s version %d", quote(seen), op.Result.Version)
	case op.Wrote():
		fmt.Fprintf(&b, "ok, version %d", op.Result.Version)
	case op.Result.FoundUnknown:
		b.WriteString("ok")
	default:
		b.WriteString("absent")
	}
	return b.String()
}

// orDefault is for a bound that may not be set.
func orDefault[T int64 | int | time.Duration](v, otherwise T) T {
	if v > 0 {
		return v
	}
	return otherwise
}
