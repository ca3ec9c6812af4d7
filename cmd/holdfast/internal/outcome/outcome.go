package outcome

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// Kind is what is known about the effect of a failed request.
type Kind uint8

const (
	// Unknown means that the write may have been applied, or may be applied later.
	Unknown Kind = iota + 1
	// NotApplied means that nothing was changed, and that a retry is safe.
	NotApplied
	// Denied means that nothing was changed, and that a retry will not help.
	Denied
)

// Error is the error of a request together with its outcome.
type Error struct {
	Kind Kind
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

func (e *Error) Unwrap() error { return e.Err }

// KindOf returns the outcome of a classified error. Any other error may hide an effect, and is
// therefore Unknown.
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return Unknown
}

// Classify wraps an error of kv/client in an *Error (OUTCOME-1). It returns nil, and errors that
// are already classified, unchanged. timeout is only used in the message of a request that timed
// out.
func Classify(err error, timeout time.Duration) error {
	if _, classified := errors.AsType[*Error](err); classified || err == nil {
		return err
	}
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return &Error{Kind: Unknown, Err: err}
	}
	kind := NotApplied
	switch {
	case e.Outcome == client.Unknown:
		kind = Unknown
	case errors.Is(err, client.ErrInvalid), errors.Is(err, client.ErrWrongCluster), errors.Is(err, client.ErrAccessDenied):
		kind = Denied
	}
	return &Error{Kind: kind, Err: &cause{e, timeout}}
}

// ClassifyRead is Classify for a request that cannot change anything, and whose outcome is
// therefore never Unknown.
func ClassifyRead(err error, timeout time.Duration) error {
	if err = Classify(err, timeout); err != nil && KindOf(err) == Unknown {
		return &Error{Kind: NotApplied, Err: errors.Unwrap(err)}
	}
	return err
}

// BatchError returns the error of Client.Batch. The client reports an impossible operation, such as
// an increment of a value that is not an integer, as a failed condition with a message. Commands
// treat it as a Denied request, because a retry would fail again.
func BatchError(res *client.Result, err error) error {
	if err == nil && res.ConditionFailed && res.Message != "" {
		return &Error{Kind: Denied, Err: errors.New(res.Message)}
	}
	return err
}

// cause is a client error whose text omits what Explain adds itself: the operation, its outcome and
// the next step.
type cause struct {
	err     *client.Error
	timeout time.Duration
}

func (c *cause) Unwrap() error { return c.err }

func (c *cause) Error() string {
	e, ok := errors.AsType[*core.Error](c.err)
	if !ok {
		return c.err.Cause.Error()
	}
	if (e.Reason == core.ReasonInvalid || e.Reason == core.ReasonWrongCluster || e.Reason == core.ReasonRefused) && e.Message != "" {
		return e.Message
	}
	text := e.Reason.String()
	if errors.Is(c.err, context.DeadlineExceeded) {
		text = fmt.Sprintf("timed out after %v", c.timeout)
	}
	if e.Message != "" {
		text += ": " + e.Message
	}
	if c.err.Endpoint == "" {
		return text + ": no node replied"
	}
	if last := cmp.Or(e.LastMessage, e.LastCode.String()); last != e.Message {
		text += ": " + last
	}
	return fmt.Sprintf("%s (last reply from %s)", text, c.err.Endpoint)
}

// ReachableHint is the next step when no node responds.
const ReachableHint = "run `holdfast status` to see which nodes are reachable, or set --endpoints"

// Explain turns a classified error into an error for the user, which says what was attempted, what
// the outcome is and what to do next, and carries the exit code. It returns nil for nil.
func Explain(err error, what string) error { return explain(err, what, "") }

// ExplainWrite is Explain for a write. If the write certainly had no effect, the message says so.
func ExplainWrite(err error, what string) error {
	return explain(err, what, " (the write was not applied)")
}

func explain(err error, what, effect string) error {
	e, ok := errors.AsType[*Error](err)
	switch {
	case err == nil:
		return nil
	case !ok:
		return fmt.Errorf("cannot %s: %w", what, err)
	}
	code, next := exit.Unknown, "the write may have been applied, or may be later: read the key before you retry"
	why := fmt.Errorf("outcome unknown: %s: %w", what, e.Err)
	if e.Kind != Unknown {
		code, next = exit.Denied, "do not retry: this request is invalid"
		why = fmt.Errorf("cannot %s: %w%s", what, e.Err, effect)
	}
	switch {
	case errors.Is(err, client.ErrWrongCluster):
		next = "if the cluster was re-created or restored, restart this program; --endpoints must name nodes of one cluster"
	case errors.Is(err, client.ErrAccessDenied):
		next = ""
	case e.Kind == Denied && errors.Is(err, client.ErrNoSpace):
		next = "repeat the command when there is room; `holdfast cluster status` shows which nodes are full"
	case e.Kind == NotApplied:
		code, next = exit.NotApplied, "safe to retry; "+ReachableHint
	}
	return exit.With(code, why, next)
}
