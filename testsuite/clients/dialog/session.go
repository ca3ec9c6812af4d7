package dialog

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// Oracle requires that each response is the one that the model predicts.
	Oracle = "dialog"
	// OracleWaiting requires that no call and no stream waits without a reason (DIALOG-2).
	OracleWaiting = "waiting"
)

// Patience is how long anything may take while no fault is active. It allows for a change of
// leader, and for the node that notices a change only by asking every second.
const Patience = 2500 * time.Millisecond

// CounterPredicted counts the responses that were compared with a model.
const CounterPredicted = "responses predicted in dialogs"

// Recorder receives what dialogs find. It must be safe for concurrent use.
type Recorder interface {
	Report(*verdict.Violation)
	Count(name string, n int64)
	// Note records that something must occur in some run of a search, and whether it has now.
	Note(name string, occurred bool)
}

// Session is the part of a dialog that does not depend on its API.
type Session struct {
	Recorder
	Rand      *rand.Rand
	Condition *Condition
	// TransferTime returns how long the network has needed for all its data so far. A call gets what
	// that grows by, in addition to Patience. It may be nil under faults.
	TransferTime func() time.Duration

	ended atomic.Bool
	mu    sync.Mutex
	// recent has the last calls, to explain a violation.
	recent []func() string
}

// Fork returns a session for a dialog that runs beside this one.
func (s *Session) Fork() *Session {
	return &Session{Recorder: s.Recorder, Rand: rand.New(rand.NewPCG(s.Rand.Uint64(), 0)), Condition: s.Condition, TransferTime: s.TransferTime}
}

// Pick returns one of the choices.
func Pick[T any](s *Session, choices ...T) T { return choices[s.Rand.IntN(len(choices))] }

// OneIn returns true with a probability of 1/n.
func (s *Session) OneIn(n int) bool { return s.Rand.IntN(n) == 0 }

// AtTheEdge calls draw, and returns its call. For a restricted client it prefers a call that lacks
// exactly one permission, or none. A check that a node omits shows only if no other check fails,
// and most random calls of such a client fail several.
func AtTheEdge[C any](s *Session, draw func() (C, []Need)) C {
	const attempts = 8
	call, needs := draw()
	if s.Condition.Grants == nil {
		return call
	}
	wanted := s.Rand.IntN(2)
	for i := 1; i < attempts && s.Condition.lacks(needs) != wanted; i++ {
		call, needs = draw()
	}
	return call
}

// End ends the dialog, because its model no longer knows the state.
func (s *Session) End() { s.ended.Store(true) }

// Ended reports whether the dialog must make no more calls.
func (s *Session) Ended() bool { return s.ended.Load() }

// maxRecent is the number of calls that a violation shows.
const maxRecent = 12

// Logf adds a line to those that a violation shows. The arguments must not change afterwards.
func (s *Session) Logf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent = append(s.recent[max(len(s.recent)-maxRecent, 0):], func() string { return fmt.Sprintf(format, args...) })
}

// Violate reports a wrong response, and ends the dialog.
func (s *Session) Violate(aspect, format string, args ...any) {
	s.violate(Oracle, aspect, fmt.Sprintf(format, args...))
}

func (s *Session) violate(oracle, aspect, message string) {
	if s.ended.Swap(true) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var before strings.Builder
	for _, line := range s.recent {
		fmt.Fprintf(&before, "\n  %.600s", line())
	}
	s.Report(verdict.Violationf(oracle, aspect, "under the condition %q, %s\nbefore that:%s", s.Condition.Name, message, &before))
}

// Call makes a call with a context that has no deadline, and cancels it if it takes too long. That
// is a violation unless there are faults (DIALOG-2).
func (s *Session) Call(ctx context.Context, method string, call func(context.Context)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !s.Condition.Faults {
		before := s.TransferTime()
		defer time.AfterFunc(Patience, func() {
			if transfer := s.TransferTime() - before; sleep.For(ctx, transfer) {
				s.violate(OracleWaiting, "call", fmt.Sprintf("a call of %s has not ended within %v", method, Patience+transfer))
				cancel()
			}
		}).Stop()
	}
	call(ctx)
}

// Await calls missing until it returns nil, which it must do within Patience.
func (s *Session) Await(ctx context.Context, missing func() error) {
	began := time.Now()
	for pause := time.Millisecond / 2; !s.Ended(); pause *= 2 {
		err := missing()
		switch {
		case err == nil:
			return
		case time.Since(began) >= Patience:
			s.violate(OracleWaiting, "stream", fmt.Sprintf("after %v: %v", Patience, err))
		case !sleep.For(ctx, min(pause, Patience/8)):
			s.End()
		}
	}
}

const fieldPrefix, conditionInfix = "the field ", " when "

// Occasion returns the name under which a Recorder notes the calls of a method under a condition.
func Occasion(method string, c *Condition) string { return method + conditionInfix + c.Name }

// IsOccasion reports whether a name stands for a field, or for a method under a condition.
func IsOccasion(name string) bool {
	return strings.HasPrefix(name, fieldPrefix) || strings.Contains(name, conditionInfix)
}

// Expect records that a method must be called under the current condition (DIALOG-3).
func (s *Session) Expect(method string) { s.Note(Occasion(method, s.Condition), false) }

// Checked records that the model has predicted the outcome of a call, which had these messages.
func (s *Session) Checked(method string, messages ...proto.Message) {
	s.Count(CounterPredicted, 1)
	if !s.Condition.Faults {
		s.Note(Occasion(method, s.Condition), true)
	}
	for _, m := range messages {
		fields.Visit(m, func(name string, set bool) { s.Note(fieldPrefix+name, set) })
	}
}

// Step is one kind of call.
type Step struct {
	Method string
	// Weight is the number of such steps in a round.
	Weight int
	Do     func(context.Context)
}

// Round takes each step as often as its weight says, in a random order. It calls after after each.
func (s *Session) Round(ctx context.Context, steps []Step, after func(context.Context)) {
	for _, step := range steps {
		if step.Method != "" {
			s.Expect(step.Method)
		}
	}
	for _, step := range s.shuffle(steps) {
		if s.Ended() || ctx.Err() != nil {
			return
		}
		step.Do(ctx)
		after(ctx)
	}
}

// Take takes the first n steps of a round.
func (s *Session) Take(ctx context.Context, steps []Step, n int) {
	for _, step := range s.shuffle(steps)[:n] {
		if !s.Ended() && ctx.Err() == nil {
			step.Do(ctx)
		}
	}
}

func (s *Session) shuffle(steps []Step) (deck []Step) {
	for _, step := range steps {
		deck = append(deck, slices.Repeat([]Step{step}, step.Weight)...)
	}
	s.Rand.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	return deck
}
