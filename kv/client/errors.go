package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Outcome says what is known about the effect of an operation or of one of its items.
type Outcome = core.Outcome

const (
	// OK means that the cluster executed the operation. A write was executed exactly once, although
	// its condition may have failed.
	OK = core.OK
	// Failed means that the operation was not applied and never will be.
	Failed = core.Failed
	// Unknown means that a write was applied at most once, and may still be applied later.
	Unknown = core.Unknown
)

// These errors classify an *Error. Test for them with errors.Is.
var (
	// ErrOutcomeUnknown means that a write may or may not have been applied, and may still be
	// applied later.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrUnavailable means that the operation was not applied because of a temporary problem, so it
	// is safe to retry.
	ErrUnavailable = errors.New("unavailable, not applied")
	// ErrInvalid means that the request was rejected as invalid and was not applied.
	ErrInvalid = errors.New("invalid request, not applied")
	// ErrNoSpace means that a write was not applied because it adds data, and a disk of the cluster
	// is nearly full. Reads and deletions still work. Such an error also matches ErrInvalid.
	ErrNoSpace = errors.New("a disk is nearly full, not applied")
	// ErrOverloaded means that the operation was not applied because too many operations are queued
	// in this client, because the cluster is too busy to meet its deadline, or because it exceeded a
	// read limit or a watch budget. Such an error also matches ErrUnavailable.
	ErrOverloaded = errors.New("too many operations are queued in this client, not applied")
	// ErrClosed means that the client was closed. The outcome may be Failed or Unknown.
	ErrClosed = errors.New("client closed")
	// ErrWrongCluster means that the reachable nodes belong to a different cluster than the one the
	// client first connected to, for example because the cluster was re-created, or that the
	// configured endpoints belong to several clusters. The error names the nodes. The outcome may
	// be Failed or Unknown. Create a new client to continue.
	ErrWrongCluster = errors.New("wrong cluster")
	// ErrAccessDenied means that the client lacks permission for a key, that the nodes reject its
	// certificate or token, or that the client rejects the nodes' certificates. The error explains
	// which. The outcome may be Failed or Unknown.
	ErrAccessDenied = errors.New("access denied")
)

// Error is the error that an operation returns if its outcome is not OK.
type Error struct {
	// Outcome is Failed or Unknown.
	Outcome Outcome
	// Op is the name of the operation, such as "put".
	Op string
	// Endpoint is the address of the node that responded last, or "" if none did.
	Endpoint string
	// Cause is the underlying error. It may wrap context.Canceled or context.DeadlineExceeded.
	Cause error
	// Hint suggests what to do next. It may be empty.
	Hint string

	reason core.Reason
	// shed is set if the operation has waited too long for its turn.
	shed bool
	// noSpace is set if a node has rejected the operation with NO_SPACE.
	noSpace bool
}

// Error implements error.
func (e *Error) Error() string {
	s := "holdfast: " + e.Cause.Error()
	if e.Endpoint != "" {
		s += fmt.Sprintf(" [%s]", e.Endpoint)
	}
	if e.Hint != "" {
		s += "; " + e.Hint
	}
	return s
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Is makes errors.Is match the sentinel errors of this package.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrOutcomeUnknown:
		return e.Outcome == Unknown
	case ErrInvalid:
		return e.reason == core.ReasonInvalid && e.Outcome == Failed
	case ErrNoSpace:
		return e.noSpace && e.Outcome == Failed
	case ErrOverloaded:
		return (e.reason == core.ReasonOverloaded || e.shed) && e.Outcome == Failed
	case ErrClosed:
		return e.reason == core.ReasonClosed
	case ErrWrongCluster:
		return e.reason == core.ReasonWrongCluster
	case ErrAccessDenied:
		return e.reason == core.ReasonRefused
	case ErrUnavailable:
		switch e.reason {
		case core.ReasonInvalid, core.ReasonClosed, core.ReasonWrongCluster, core.ReasonRefused:
			return false
		}
		return e.Outcome == Failed
	}
	return false
}

func hintFor(e *core.Error) string {
	switch {
	case e.Reason == core.ReasonWrongCluster:
		return "create a new client, with the endpoints of one cluster"
	case e.Outcome == Unknown && e.Kind == core.MultiPut:
		return "check the result of each item, and read the keys whose outcome is unknown"
	case e.Outcome == Unknown:
		return "read the key to check whether the write was applied"
	case e.Rejection == kvpb.Reason_NO_SPACE:
		return "retry when there is room"
	case e.Reason == core.ReasonInvalid:
		return "do not retry"
	case e.Reason == core.ReasonOverloaded:
		return "retry after a pause, or raise MaxQueued"
	case e.Rejection == kvpb.Reason_WAITED_TOO_LONG:
		return "retry after a pause, and send fewer requests at a time"
	case e.Reason == core.ReasonClosed:
		return "use a new client"
	case e.Reason == core.ReasonRefused:
		return "" // the message already says what to do
	case e.Reason == core.ReasonCanceled:
		return ""
	case e.LastEndpoint < 0:
		return "check that the nodes are up and that the endpoints are their addresses"
	}
	return "retry; if it persists, check with 'holdfast status' that a majority of the nodes is up"
}

// causeError wraps both the core's error and the context's error.
type causeError struct {
	core *core.Error
	ctx  error
}

func (e *causeError) Error() string { return e.core.Error() }

func (e *causeError) Unwrap() []error { return []error{e.core, e.ctx} }

// errorOf converts an error of the core. ctxErr is the error of the operation's context, if that
// has ended.
func (c *Client) errorOf(e *core.Error, ctxErr error) error {
	out := &Error{Outcome: e.Outcome, Op: e.Kind.String(), Cause: e, Hint: hintFor(e), reason: e.Reason}
	out.noSpace = e.Rejection == kvpb.Reason_NO_SPACE
	out.shed = e.Rejection == kvpb.Reason_WAITED_TOO_LONG
	if e.LastEndpoint >= 0 {
		out.Endpoint = c.Endpoint(e.LastEndpoint)
	}
	switch {
	case e.Reason == core.ReasonDeadline:
		out.Cause = &causeError{core: e, ctx: context.DeadlineExceeded}
	case e.Reason == core.ReasonCanceled && ctxErr != nil:
		out.Cause = &causeError{core: e, ctx: ctxErr}
	}
	return out
}
