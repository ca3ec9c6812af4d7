package checker

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// The bounds of the search for one object of Do, or for one partition of it.
const (
	maxCustomSteps  = 1 << 31
	maxCustomMemory = 2 << 30
	// cacheEntryBytes estimates an entry of Porcupine's cache with its state, but without its set
	// of operations, which takes one bit for each.
	cacheEntryBytes = 192
	// maxDrawn bounds the operations in a picture, which takes quadratic time to prepare.
	maxDrawn = 5000
)

// checkCustom checks the operations of Do.
func (c *check) checkCustom(ctx context.Context, ops []*operation) {
	ops = slices.DeleteFunc(ops, func(op *operation) bool { return op.outcome() == history.Failed })
	c.progress.Expect(len(ops))
	groups, violations := byObject(ops), 0
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if violations == maxFindings {
			c.failures.add("checker: stopped after %d violations in the objects of Do", violations)
			return
		}
		if c.checkCustomObject(ctx, name, groups[name]) {
			violations++
		}
	}
}

// checkCustomObject reports whether it found a violation.
func (c *check) checkCustomObject(ctx context.Context, name string, ops []*operation) bool {
	model := *c.models[name]
	if model.Init == nil || model.Step == nil && model.StepContext == nil {
		c.failures.add("checker: %s: the model of %s needs Init, and Step or StepContext", ops[0].place(), short(name))
		return false
	}
	partitions := [][]porcupine.Operation{toPorcupine(ops)}
	if model.Partition != nil {
		partitions, model.Partition = model.Partition(partitions[0]), nil
	}
	var stopped error
	for _, part := range partitions {
		s := c.newCustomSearch(ctx, &model, len(part))
		legal := s.run(part)
		c.progress.Finish(len(part))
		switch {
		case legal:
		case s.budget.Err() != nil:
			stopped = s.budget.Err()
		default:
			c.reportCustom(ctx, name, &model, ops, part, s.frontier)
			return true
		}
	}
	if stopped != nil {
		c.stopped.add("object "+short(name), stopped)
	}
	return false
}

// toPorcupine converts the operations on one object. Each gets the first client that is free at its
// call, so that a picture has no more rows than it needs.
func toPorcupine(ops []*operation) []porcupine.Operation {
	out := make([]porcupine.Operation, len(ops))
	var busyUntil []int64
	for i, op := range ops {
		client := slices.IndexFunc(busyUntil, func(ret int64) bool { return ret < op.call })
		if client < 0 {
			client, busyUntil = len(busyUntil), append(busyUntil, 0)
		}
		busyUntil[client] = op.returned()
		out[i] = porcupine.Operation{ClientId: client, Input: op.input, Output: op.output, Call: op.call, Return: op.returned()}
		if op.outcome() == history.Unknown {
			out[i].Output = Unknown{}
		}
	}
	return out
}

// customSearch is one search of Porcupine under a budget. Once the budget is exhausted, it rejects
// every step, which makes Porcupine backtrack to the start and give up.
type customSearch struct {
	ctx    context.Context
	model  *porcupine.Model
	budget *budget.Budget
	// memory estimates the size of Porcupine's cache, and entryBytes the size of one entry.
	memory, entryBytes int64
	// frontier is the latest call that the search has reached.
	frontier int64
}

func (c *check) newCustomSearch(ctx context.Context, model *porcupine.Model, operations int) *customSearch {
	return &customSearch{
		ctx: ctx, model: model, budget: budget.New(ctx, maxCustomSteps, 0, c.progress),
		entryBytes: cacheEntryBytes + int64(operations/8),
	}
}

// run reports whether it found a linearization.
func (s *customSearch) run(ops []porcupine.Operation) bool {
	wrapped := slices.Clone(ops)
	for i := range wrapped {
		wrapped[i].Input = &ops[i]
	}
	model := s.bounded()
	model.Step = func(state, input, output any) (bool, any) {
		op := input.(*porcupine.Operation)
		s.frontier = max(s.frontier, op.Call)
		return s.step(state, op.Input, output)
	}
	return porcupine.CheckOperations(model, wrapped)
}

// bounded returns the model with the budget built in.
func (s *customSearch) bounded() porcupine.Model {
	model := *s.model
	model.Step, model.StepContext, model.Equal = s.step, nil, s.equal
	return model
}

func (s *customSearch) step(state, input, output any) (ok bool, next any) {
	if s.memory > maxCustomMemory {
		s.budget.Stop(budget.ErrMemory)
	}
	if !s.budget.Spend(1) {
		return false, state
	}
	if s.model.StepContext != nil {
		ok, next = s.model.StepContext(s.ctx, state, input, output)
	} else {
		ok, next = s.model.Step(state, input, output)
	}
	// A step can take any time, and its result means nothing if the context has interrupted it.
	if s.ctx.Err() != nil {
		s.budget.Stop(context.Cause(s.ctx))
		return false, state
	}
	if ok {
		s.memory += s.entryBytes
	}
	return ok, next
}

// equal compares two states. Porcupine calls it only to look up a state in its cache.
func (s *customSearch) equal(a, b any) bool {
	s.budget.Spend(1)
	equal := s.model.Equal == nil && a == b || s.model.Equal != nil && s.model.Equal(a, b)
	if equal {
		s.memory -= s.entryBytes
	}
	return equal
}

// reportCustom shows the operations at the point beyond which no order could be extended.
func (c *check) reportCustom(ctx context.Context, name string, model *porcupine.Model, ops []*operation, part []porcupine.Operation, frontier int64) {
	part = slices.DeleteFunc(slices.Clone(part), func(op porcupine.Operation) bool { return op.Call > frontier })
	var bars []bar
	for i := range part {
		if op := &part[i]; i >= len(part)-maxRows/2 || op.Return > frontier && op.Return != history.Never {
			bars = append(bars, bar{placeOfCall(ops, op.Call), describe(model, op), op.Call, op.Return})
		}
	}
	text := fmt.Sprintf("%s: %s\n", short(name), objects.NoOrder)
	if earlier := len(part) - len(bars); earlier > 0 {
		text += fmt.Sprintf("  … %s …\n", plural.Of(earlier, "earlier operation"))
	}
	message := c.violation(customModel, text+timeline(bars))
	if len(part) > maxDrawn {
		return
	}
	bounded := c.newCustomSearch(ctx, model, len(part)).bounded()
	_, info := porcupine.CheckOperationsVerbose(bounded, part, 0)
	c.failures.extend(message, c.pictures.write("object", func(w io.Writer) error { return porcupine.Visualize(*model, info, w) }))
}

// describe is an operation of Do for people.
func describe(m *porcupine.Model, op *porcupine.Operation) string {
	if m.DescribeOperation != nil {
		return m.DescribeOperation(op.Input, op.Output)
	}
	if op.Return == history.Never {
		return fmt.Sprintf("%v, no response", op.Input)
	}
	return fmt.Sprintf("%v -> %v", op.Input, op.Output)
}
