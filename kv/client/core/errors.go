package core

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Reason classifies why the outcome of an operation is not OK.
type Reason uint8

const (
	// ReasonInvalid means that the operation is invalid. Error.Message explains why.
	ReasonInvalid Reason = iota + 1
	// ReasonOverloaded means that too many operations are queued in this client.
	ReasonOverloaded
	// ReasonDeadline means that the operation's deadline passed, or that an overloaded cluster could
	// not have met it. Error.Rejection is then WAITED_TOO_LONG.
	ReasonDeadline
	// ReasonCanceled means that the caller canceled the operation.
	ReasonCanceled
	// ReasonClosed means that the client is closed.
	ReasonClosed
	// ReasonUnanswered means that a write without a session, which cannot be retried, got no
	// response within the attempt timeout.
	ReasonUnanswered
	// ReasonDisconnected means that the connection broke during a write without a session.
	ReasonDisconnected
	// ReasonUnknown means that the server does not know the outcome of a write without a session.
	ReasonUnknown
	// ReasonSessionLost means that the session expired after an attempt of the write may have been
	// applied.
	ReasonSessionLost
	// ReasonTooOld means that the server has discarded the write's result, because according to its
	// state this client already acknowledged it.
	ReasonTooOld
	// ReasonBadAnswer means that the server's response is malformed.
	ReasonBadAnswer
	// ReasonWrongCluster means that only nodes of another cluster are reachable, for example
	// because the cluster was re-created, or that the endpoints belong to several clusters.
	// Error.Message names the nodes.
	ReasonWrongCluster
	// ReasonRefused means that the nodes and the client do not accept each other's credentials, or
	// that the client lacks permission for the operation. Error.Message explains why.
	ReasonRefused
)

var reasonText = [...]string{
	ReasonInvalid:      "invalid request",
	ReasonOverloaded:   "too many operations are queued in this client",
	ReasonDeadline:     "deadline exceeded",
	ReasonCanceled:     "canceled",
	ReasonClosed:       "the client is closed",
	ReasonUnanswered:   "no response, and a write without a session cannot be retried",
	ReasonDisconnected: "connection lost, and a write without a session cannot be retried",
	ReasonUnknown:      "the server does not know the outcome, and a write without a session cannot be retried",
	ReasonSessionLost:  "the session expired before the outcome was known",
	ReasonTooOld:       "the server has already discarded the result as acknowledged",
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

// Error explains why the outcome of an operation is not OK, and what is known about its effect.
type Error struct {
	Kind    Kind
	Outcome Outcome
	Reason  Reason
	// Message has further details, if there are any.
	Message string
	// Rejection is the node's reason code if a node rejected the operation as invalid, or
	// WAITED_TOO_LONG.
	Rejection kvpb.Reason
	// Attempts is the number of times the operation was sent. If it timed out waiting for a session
	// or the routing table, it counts the requests for those.
	Attempts int
	// LastCode, LastMessage and LastEndpoint describe the last response that did not end the
	// operation. LastEndpoint is -1 if there was no such response.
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
		fmt.Fprintf(&b, " (attempts: %d, last response: %s", e.Attempts, e.LastCode)
		if e.LastMessage != "" {
			fmt.Fprintf(&b, ": %s", e.LastMessage)
		}
		b.WriteByte(')')
	}
	return b.String()
}
