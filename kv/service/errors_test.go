package service

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// failure is an error of the Go client that matches a sentinel, with the given cause.
func failure(sentinel, cause error) error {
	return errors.Join(&client.Error{Outcome: client.Failed, Cause: cause}, sentinel)
}

// PLAIN-2: an unknown outcome stays unknown whatever has ended the call, and each other error gets
// the code that tells its client whether to retry.
func TestErrorsAreClassified(t *testing.T) {
	detail := func(reason core.Reason, rejection kvpb.Reason) error {
		return &core.Error{Reason: reason, Rejection: rejection, Message: "because", LastEndpoint: -1}
	}
	unknown, denied := &client.Error{Outcome: client.Unknown, Cause: detail(core.ReasonCanceled, 0)}, Errorf(Denied, "no")
	for name, x := range map[string]struct {
		err, cause error
		code       Code
		message    string
	}{
		"unknown":                {unknown, nil, Unknown, "canceled: because"},
		"unknown while stopping": {unknown, ErrStopping, Unknown, ErrStopping.Message},
		"unknown and denied":     {unknown, denied, Unknown, "no"},
		"unknown around an own":  {errors.Join(errNoLease, unknown), nil, Unknown, "canceled: because"},
		"own":                    {fmt.Errorf("wrapped: %w", errNoLease), ErrStopping, NotFound, errNoLease.Message},
		"denied while waiting":   {context.Canceled, denied, Denied, "no"},
		"cut off":                {failure(client.ErrUnavailable, context.Canceled), ErrCutOff, Unavailable, ErrCutOff.Message},
		"invalid":                {failure(client.ErrInvalid, detail(core.ReasonInvalid, 0)), nil, Invalid, "because"},
		"invalid in the client":  {failure(client.ErrInvalid, errors.New("bad token")), nil, Invalid, "bad token"},
		"low level":              {failure(client.ErrInvalid, detail(core.ReasonInvalid, kvpb.Reason_FEATURE_LEVEL_TOO_LOW)), nil, Impossible, "because"},
		"overloaded":             {failure(client.ErrOverloaded, detail(core.ReasonOverloaded, 0)), nil, Overloaded, ErrOverloaded.Message},
		"the node is rejected":   {failure(client.ErrAccessDenied, detail(core.ReasonRefused, 0)), nil, Unavailable, "access denied: because"},
		"another cluster":        {failure(client.ErrWrongCluster, detail(core.ReasonWrongCluster, 0)), nil, Unavailable, "wrong cluster: because"},
		"a bare deadline":        {context.DeadlineExceeded, nil, Unavailable, context.DeadlineExceeded.Error()},
		"other":                  {errors.New("too long"), nil, Other, "too long"},
	} {
		got := Classify(x.err, x.cause)
		require.Equal(t, x.code, got.Code, name)
		require.Equal(t, x.message, got.Message, name)
		require.Equal(t, x.code == Unknown, errors.Is(got, client.ErrOutcomeUnknown), name)
	}
}

// The Go client reports a deadline of its context as a cancellation.
func TestATimeoutIsNotCalledACancellation(t *testing.T) {
	canceled := &core.Error{Reason: core.ReasonCanceled, LastEndpoint: -1}
	got := Classify(failure(context.DeadlineExceeded, canceled), nil)
	require.Contains(t, got.Message, "the cluster did not respond in time")
}

func TestDenialsAreClassified(t *testing.T) {
	require.Equal(t, Unavailable, Denial(auth.ErrNoList).Code)
	require.Equal(t, Unauthenticated, Denial(auth.ErrSecret).Code)
	require.Equal(t, Denied, Denial(errors.New("user app may not")).Code)
}
