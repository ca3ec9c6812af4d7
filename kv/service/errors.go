package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Code is the class of an Error. Every code but Unknown means that the call was not applied, and
// never will be (PLAIN-2).
type Code uint8

const (
	// Unknown means that the call may be applied, now or later, or never.
	Unknown Code = iota
	// Unavailable means that another attempt may succeed, perhaps on another node.
	Unavailable
	// Overloaded means that a limit is reached, so that the client should pause.
	Overloaded
	// Invalid means that the call is wrong, whatever the state of the cluster.
	Invalid
	// Impossible means that the data, the disks or the cluster's feature level do not allow the call.
	Impossible
	// NotFound means that the lease of the call has ended.
	NotFound
	// Aborted means that a waiter has lost its place in the queue of a lock.
	Aborted
	// Denied means that the client lacks a permission.
	Denied
	// Unauthenticated means that the client's credentials are missing, wrong or no longer valid.
	Unauthenticated
	// Other is the code of an error that comes neither from the cluster nor from a context.
	Other
)

// Error is the reason why a call has failed, as its client should see it.
type Error struct {
	Code    Code
	Message string
	// Reason is set if clients act on the cause of a rejection.
	Reason kvpb.Reason
	// CutOff is set if the node has ended the call because it cannot reach its cluster.
	CutOff bool
}

// Errors with which the service ends calls, and which are the causes of their contexts.
var (
	ErrStopping = Errorf(Unavailable, "the node is stopping: use another one")
	ErrCutOff   = Errorf(Unavailable, "this node cannot reach a majority of the cluster: use another one, "+
		"or check with `holdfast status` that a majority of the nodes is up")
)

// ErrTooBusy means that a call has waited too long for its turn.
var ErrTooBusy = Errorf(Overloaded, "the cluster is too busy to serve the call in time: retry later")

// Errorf returns an Error with a formatted message.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Error implements error.
func (e *Error) Error() string { return e.Message }

// Is makes an unknown outcome match client.ErrOutcomeUnknown, and a full disk client.ErrNoSpace.
func (e *Error) Is(target error) bool {
	if target == client.ErrNoSpace {
		return e.Reason == kvpb.Reason_NO_SPACE
	}
	return e.Code == Unknown && target == client.ErrOutcomeUnknown
}

// ResponseCode returns the code that stands for the error in the metrics and in a kvpb.Response.
func (e *Error) ResponseCode() kvpb.Code {
	switch e.Code {
	case Unknown:
		return kvpb.Code_OUTCOME_UNKNOWN
	case Unavailable, Other:
		return kvpb.Code_UNAVAILABLE
	case Overloaded:
		return kvpb.Code_OVERLOADED
	case Aborted:
		return kvpb.Code_ABORTED
	default:
		return kvpb.Code_INVALID
	}
}

// Classify returns the outcome of a call that has failed with err. cause is why the context of the
// call has ended, or nil.
//
// If the node's own client is rejected or has reached another cluster, the caller is not to blame,
// and another node may do better. The code is then Unavailable.
func Classify(err, cause error) *Error {
	own, isOwn := errors.AsType[*Error](err)
	_, fromClient := errors.AsType[*client.Error](err)
	switch unknown := errors.Is(err, client.ErrOutcomeUnknown); {
	case isOwn && unknown == (own.Code == Unknown):
		return own
	case unknown:
		return &Error{Code: Unknown, Message: describe(err, cause)}
	case errors.Is(err, client.ErrInvalid):
		return invalid(err)
	case errors.Is(err, client.ErrOverloaded) && errors.Is(err, context.DeadlineExceeded):
		return ErrTooBusy
	case errors.Is(err, client.ErrOverloaded):
		return ErrOverloaded
	case fromClient, cause != nil, errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return interrupted(err, cause)
	}
	return &Error{Code: Other, Message: err.Error()}
}

// invalid returns the outcome of a call that the Go client or a node has rejected as invalid.
func invalid(err error) *Error {
	detail, ok := errors.AsType[*core.Error](err)
	switch {
	case !ok:
		return &Error{Code: Invalid, Message: describe(err, nil)}
	case detail.Rejection == kvpb.Reason_FEATURE_LEVEL_TOO_LOW, detail.Rejection == kvpb.Reason_NO_SPACE:
		return &Error{Code: Impossible, Message: detail.Message, Reason: detail.Rejection}
	}
	return &Error{Code: Invalid, Message: detail.Message, Reason: detail.Rejection}
}

// interrupted returns the outcome of a call that has ended early, and has changed no key.
func interrupted(err, cause error) *Error {
	if own, ok := errors.AsType[*Error](cause); ok {
		return own
	}
	return &Error{Code: Unavailable, Message: describe(err, cause)}
}

// notApplied converts the error of a step after which the client's keys are unchanged, even if the
// outcome of the step itself is unknown.
func notApplied(ctx context.Context, err error) error {
	if _, isOwn := errors.AsType[*Error](err); isOwn || !errors.Is(err, client.ErrOutcomeUnknown) {
		return err
	}
	return interrupted(err, context.Cause(ctx))
}

// isTransient reports whether a call that was not applied may succeed if it is repeated.
func isTransient(err, cause error) bool {
	code := Classify(err, cause).Code
	return code == Unavailable || code == Overloaded
}

// describe explains an error without the advice that the Go client gives its users.
func describe(err, cause error) string {
	detail, ok := errors.AsType[*core.Error](err)
	switch {
	case errors.Is(cause, context.DeadlineExceeded), ok && (detail.Reason == core.ReasonDeadline || errors.Is(err, context.DeadlineExceeded)):
		message := "the cluster did not respond in time"
		if ok && detail.LastEndpoint >= 0 {
			message += fmt.Sprintf(" (last response: %s)", cmp.Or(detail.LastMessage, detail.LastCode.String()))
		}
		return message + ": if this persists, check with `holdfast status` that a majority of the nodes is up"
	case cause != nil:
		return cause.Error()
	case ok:
		return strings.TrimSuffix(detail.Reason.String()+": "+detail.Message, ": ")
	}
	if failed, ok := errors.AsType[*client.Error](err); ok {
		err = failed.Cause
	}
	return strings.TrimPrefix(err.Error(), "holdfast: ")
}

// Denial returns the outcome of a call that has failed with an error of package auth.
func Denial(err error) *Error {
	denial := &Error{Code: Denied, Message: err.Error(), Reason: auth.DeniedResponse(0, err).Reason}
	switch {
	case auth.IsTemporary(err):
		denial.Code = Unavailable
	case auth.ReasonOf(err) != auth.NoPermission:
		denial.Code = Unauthenticated
	}
	return denial
}
