package core

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Reason is why an operation did not end OK.
type Reason uint8

const (
	// ReasonInvalid: the operation breaks a rule that Message names.
	ReasonInvalid Reason = iota + 1
	// ReasonOverloaded: too many operations are queued in this client.
	ReasonOverloaded
	// ReasonDeadline: the deadline passed.
	ReasonDeadline
	// ReasonCanceled: the caller canceled the operation.
	ReasonCanceled
	// ReasonClosed: the client is closed.
	ReasonClosed
	// ReasonUnanswered: a write without a session got no answer within the attempt timeout and
	// cannot be retried.
	ReasonUnanswered
	// ReasonDisconnected: the connection broke during a write without a session.
	ReasonDisconnected
	// ReasonUnknown: the server does not know the outcome of a write without a session.
	ReasonUnknown
	// ReasonSessionLost: the session expired after a copy of the write may have been applied.
	ReasonSessionLost
	// ReasonTooOld: according to the server, this client already acknowledged the answer.
	ReasonTooOld
	// ReasonBadAnswer: the server's answer is malformed.
	ReasonBadAnswer
	// ReasonWrongCluster: only nodes of another cluster than the client's can be reached, as after
	// it was re-created, or the endpoints belong to several clusters. Message names the nodes.
	ReasonWrongCluster
	// ReasonRefused: the nodes refuse this client, or the client refuses them, as without a
	// valid certificate; or the client lacks the rights for the operation. Message says why.
	ReasonRefused
)

var reasonText = [...]string{
	ReasonInvalid:      "invalid request",
	ReasonOverloaded:   "too many operations are queued in this client",
	ReasonDeadline:     "deadline exceeded",
	ReasonCanceled:     "canceled",
	ReasonClosed:       "the client is closed",
	ReasonUnanswered:   "no answer, and a write without a session cannot be retried",
	ReasonDisconnected: "connection lost, and a write without a session cannot be retried",
	ReasonUnknown:      "the server does not know the outcome, and a write without a session cannot be retried",
	ReasonSessionLost:  "the session expired before the outcome was known",
	ReasonTooOld:       "the server has already discarded the answer as acknowledged",
	ReasonBadAnswer:    "malformed response from server",
	ReasonWrongCluster: "wrong cluster",
	ReasonRefused:      "access denied",
}

// String describes the reason.
func (r Reason) String() string {
	if int(r) < len(reasonText) && reasonText[r] != "" {
		return reasonText[r]
	}
	return fmt.Sprintf("reason %d", uint8(r))
}

// Error is why an operation did not end OK, and what is known of its effect.
type Error struct {
	Kind    Kind
	Outcome Outcome
	Reason  Reason
	// Message has details, if there are any.
	Message string
	// Attempts is how often the operation was sent.
	Attempts int
	// LastCode, LastMessage and LastEndpoint are the last answer that did not end the operation;
	// LastEndpoint is -1 if there was none.
	LastCode     kvpb.Code
	LastMessage  string
	LastEndpoint int
}

// Error implements error.
func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s: %s", e.Kind, e.Outcome, e.Reason)
	if e.Message != "" {
		fmt.Fprintf(&b, ": %s", e.Message)
	}
	if e.LastEndpoint >= 0 && e.LastMessage != e.Message && e.Reason != ReasonWrongCluster {
		fmt.Fprintf(&b, " (attempts: %d, last answer: %s", e.Attempts, e.LastCode)
		if e.LastMessage != "" {
			fmt.Fprintf(&b, ": %s", e.LastMessage)
		}
		b.WriteByte(')')
	}
	return b.String()
}
