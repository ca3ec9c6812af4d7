package front

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// reasonError is a validation error that clients can act on, and therefore has a reason code.
type reasonError struct {
	error
	reason kvpb.Reason
}

// reasonf formats an error that sets Response.Reason.
func reasonf(reason kvpb.Reason, format string, args ...any) error {
	return reasonError{fmt.Errorf(format, args...), reason}
}

// reasonOf returns the reason code of an error, or REASON_UNSPECIFIED.
func reasonOf(err error) kvpb.Reason {
	var e reasonError
	errors.As(err, &e)
	return e.reason
}

// opError adds a reason to the error about an invalid operation if it has a kind or a condition
// that only a newer version may know.
func opError(op *kvpb.Op, err error) error {
	if op == nil {
		return err
	}
	kind, _ := kvop.KindOf(op.Kind)
	if _, knownCondition := kvpb.Condition_name[int32(op.Cond)]; !kind.Valid() || !knownCondition {
		return reasonError{err, kvpb.Reason_UNSUPPORTED_REQUEST}
	}
	return err
}
