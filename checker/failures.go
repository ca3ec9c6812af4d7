package checker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// failures collects the messages of a check. It is safe for concurrent use, so that the messages
// so far can be reported if the check does not stop in time.
type failures struct {
	mu       sync.Mutex
	messages []string
}

// add adds a message and returns its index.
func (f *failures) add(format string, args ...any) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.messages = append(f.messages, fmt.Sprintf(format, args...))
	return len(f.messages) - 1
}

// extend adds a line to a message, unless the line is empty.
func (f *failures) extend(index int, line string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if line != "" {
		f.messages[index] += "\n" + line
	}
}

func (f *failures) all() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.messages)
}

// undecidedGroups collects what could not be decided by reason, so that a timeout does not cause a
// message for each of thousands of keys.
type undecidedGroups struct {
	reasons  []error
	subjects [][]string
}

func (g *undecidedGroups) add(subject string, reason error) {
	i := slices.IndexFunc(g.reasons, func(other error) bool { return other.Error() == reason.Error() })
	if i < 0 {
		i, g.reasons, g.subjects = len(g.reasons), append(g.reasons, reason), append(g.subjects, nil)
	}
	g.subjects[i] = append(g.subjects[i], subject)
}

// undecidedMessage says what could not be decided, why, and what to do about it.
func undecidedMessage(subjects []string, reason error) string {
	const maxNamed = 3
	what := strings.Join(subjects[:min(len(subjects), maxNamed)], ", ")
	if len(subjects) > maxNamed {
		what += fmt.Sprintf(" and %d more", len(subjects)-maxNamed)
	}
	return fmt.Sprintf("%s: could not be decided: %v\n%s", what, reason, advice(reason))
}

func advice(reason error) string {
	const simplify = "give each write a unique value, let fewer operations overlap on one object, " +
		"and wrap errors that rule out an effect with checker.NotApplied."
	timeout, timedOut := errors.AsType[timeoutError](reason)
	switch {
	case timedOut && timeout.deadline:
		return "Allow more time with go test -timeout, or make the history easier to check: " + simplify
	case timedOut:
		return "Allow more time with h.Timeout, or make the history easier to check: " + simplify
	case errors.Is(reason, context.Canceled):
		return "The context of JudgeContext was canceled. Note that t.Context() is canceled before cleanup functions run."
	case errors.Is(reason, context.DeadlineExceeded):
		return "Give JudgeContext a later deadline, or make the history easier to check: " + simplify
	case errors.Is(reason, objects.ErrNoFinalRead):
		return "Mark a read with Final, as in h.Members(set).Final().Saw(values, err), and repeat it until it succeeds."
	case errors.Is(reason, budget.ErrMemory):
		return "Spread the operations over more objects, " + simplify
	}
	return "To make the history easier to check, " + simplify
}
