package dialog

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// Move is one call of a contest. S is the state of the dialog's model.
type Move[S any] struct {
	// Send makes the call, and describes it with its result.
	Send func(context.Context) string
	// Steps are the atomic steps of the call, in order. Each returns the states that can follow a
	// state, given the result of the call, and leaves that state as it is.
	Steps []func(S) []S

	began, ended int64
	description  string
}

// Contest is a burst in which all callers use the same key, lease or lock (DIALOG-4).
type Contest[S any] struct {
	// Callers has the calls that each caller makes in a row.
	Callers [][]*Move[S]
	// Audit has the calls that follow all others. They tell apart the orders that end differently.
	Audit []*Move[S]
	Equal func(a, b S) bool
}

// A contest has at most maxContestCalls, so that the search for their order is short. It ends after
// maxContestSteps, which is far more than a correct store needs.
const maxContestCalls, maxContestSteps = 10, 500_000

// MayContend reports whether the condition lets all calls succeed. Contests need that, since a
// caller that is refused could leave the others waiting.
func (s *Session) MayContend() bool {
	return !s.Ended() && s.Condition.Grants == nil && s.Condition.Rejects == NoGrowth && !s.Condition.Faults
}

// DrawCallers returns the kinds of calls for each caller of a contest. Half of the contests have
// only one kind.
func DrawCallers[K any](s *Session, kinds ...K) [][]K {
	if s.OneIn(2) {
		kinds = []K{Pick(s, kinds...)}
	}
	callers := make([][]K, Pick(s, 2, 3, 4, 5))
	for i := range callers {
		for range 1 + s.Rand.IntN(min(3, maxContestCalls/len(callers))) {
			callers[i] = append(callers[i], Pick(s, kinds...))
		}
	}
	return callers
}

// Play makes the calls, and returns the states of an order that explains them, from start to the
// last one. If it finds none, the dialog ends.
func (c *Contest[S]) Play(ctx context.Context, s *Session, start S) []S {
	var clock atomic.Int64 // Virtual time stands still between a response and the next request.
	patient, giveUp := context.WithCancel(ctx)
	defer giveUp()
	send := func(moves []*Move[S]) {
		for _, m := range moves {
			timeout := time.AfterFunc(Patience-time.Nanosecond, giveUp) // Session.Call would show only this call.
			m.began = clock.Add(1)
			m.description = m.Send(patient)
			m.ended = clock.Add(1)
			timeout.Stop()
		}
	}
	spread := Pick(s, 0, 0, time.Millisecond, 10*time.Millisecond)
	var calling sync.WaitGroup
	for _, moves := range c.Callers {
		delay := time.Duration(s.Rand.Float64() * float64(spread))
		calling.Go(func() {
			sleep.For(ctx, delay)
			send(moves)
		})
	}
	calling.Wait()
	send(c.Audit)

	moves := append(slices.Concat(c.Callers...), c.Audit...)
	states, exhausted := c.explain(moves, start)
	switch {
	case ctx.Err() != nil:
	case patient.Err() != nil:
		s.violate(OracleWaiting, "contest", fmt.Sprintf("a call has not ended within %v, and all were canceled. %s", Patience, describe(moves)))
	case states != nil:
		s.Count("calls in contests of dialogs", int64(len(moves)))
		return states
	case exhausted:
		s.Violate("contest", "%d steps have found no order that explains the results. %s", maxContestSteps, describe(moves))
	default:
		s.Violate("contest", "no order explains the results. %s", describe(moves))
	}
	s.End()
	return []S{start}
}

func describe[S any](moves []*Move[S]) string {
	var all strings.Builder
	all.WriteString("The calls of the contest, with the order of their starts and ends:")
	for _, m := range moves {
		fmt.Fprintf(&all, "\n  %2d-%2d %.600s", m.began, m.ended, m.description)
	}
	return all.String()
}

// order is a sequence of steps, as a state of Porcupine's search.
type order[S any] struct {
	// steps has the numbers of the steps, and states the state before the first and after each.
	steps  []int
	states []S
}

func (o order[S]) last() S { return o.states[len(o.states)-1] }

// explain lets Porcupine search for an order of all steps. exhausted reports whether it gave up.
func (c *Contest[S]) explain(moves []*Move[S], start S) (states []S, exhausted bool) {
	var history []porcupine.Operation
	var steps []func(S) []S
	for _, m := range moves {
		for i, step := range m.Steps {
			followsPrevious := i > 0
			history = append(history, porcupine.Operation{Call: m.began, Return: m.ended, Input: len(steps), Output: followsPrevious})
			steps = append(steps, step)
		}
	}
	budget := maxContestSteps
	model := porcupine.NondeterministicModel{
		Init:  func() []any { return []any{order[S]{states: []S{start}}} },
		Equal: func(a, b any) bool { return c.Equal(a.(order[S]).last(), b.(order[S]).last()) },
		Step: func(state, input, followsPrevious any) (longer []any) {
			o := state.(order[S])
			step := input.(int)
			if budget == 0 || followsPrevious.(bool) && !slices.Contains(o.steps, step-1) {
				return nil
			}
			budget--
			for _, after := range steps[step](o.last()) {
				next := order[S]{append(slices.Clip(o.steps), step), append(slices.Clip(o.states), after)}
				if len(next.steps) == len(steps) {
					states = next.states
				}
				longer = append(longer, next)
			}
			return longer
		},
	}
	porcupine.CheckOperations(model.ToModel(), history) // It succeeds if and only if states is set.
	return states, budget == 0
}

// If returns the state as the only result of a step if it is possible, and otherwise no result.
func If[S any](possible bool, state S) []S {
	if !possible {
		return nil
	}
	return []S{state}
}
