package checker

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"regexp"
	"slices"
)

// NotFound names the errors by which your system says that there is nothing, such as sql.ErrNoRows
// or redis.Nil. They are matched with errors.Is, and count as responses instead of failures:
//
//   - Get: the key does not exist.
//   - Dequeue and Drain: the queue is empty. Drain keeps the values that it reports.
//   - Count: the counter is 0.
//   - Members and List: there are no values.
//   - Contains and Remove: the set does not have the value.
//   - Delete: the key did not exist.
//   - CompareAndSet: the condition did not hold.
//
// The same holds within transactions. For other operations they remain ordinary errors.
func (h *History) NotFound(errs ...error) {
	errs = slices.Clone(errs)
	h.NotFoundFunc(func(err error) bool {
		return slices.ContainsFunc(errs, func(target error) bool { return errors.Is(err, target) })
	})
}

// NotFoundFunc is like NotFound for errors that need a predicate, which is never called with nil:
//
//	h.NotFoundFunc(func(err error) bool { return status.Code(err) == codes.NotFound })
func (h *History) NotFoundFunc(matches func(err error) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.notFound = append(h.notFound, matches)
}

// isNotFound reports whether the test has named err as a not-found error.
func (s *settings) isNotFound(err error) bool {
	if wrapped, ok := err.(errNotApplied); ok { // a predicate may compare with ==
		err = wrapped.error
	}
	return slices.ContainsFunc(s.notFound, func(matches func(error) bool) bool { return matches(err) })
}

// applyNotFound turns the matching errors into the responses that they stand for.
func applyNotFound(ops []*operation, matches func(error) bool) {
	for op := range leaves(ops) {
		if op.err == nil || !matches(op.err) {
			continue
		}
		switch op.kind {
		case kindGet, kindDequeue, kindDrain, kindCount, kindMembers, kindList, kindContains, kindSwap, kindCreate:
			op.err = nil
		case kindDelete:
			op.err, op.missing = nil, true
		case kindRemove:
			op.err, op.kind = nil, kindContains
		}
	}
}

// notFoundText matches the not-found errors of common clients. It must not match errors such as
// "leader not found", which say nothing about the data.
var notFoundText = regexp.MustCompile(`(?i)no rows in result set|redis: nil$|redigo: nil returned|code = NotFound|` +
	`no documents in result|cache miss$|no such key|NoSuchKey|` + regexp.QuoteMeta(fs.ErrNotExist.Error()) + `$|` +
	`(^|: |\b(key|record|row|item|entry|object|value|document) )not found$|(^|: |\bqueue (is )?)empty( queue)?$`)

// looksLikeNotFound guesses whether an error that the test has not named is a not-found error. The
// guess never causes a pass.
func looksLikeNotFound(err error) bool {
	return !isNotApplied(err) && !isTransient(err) && notFoundText.MatchString(err.Error())
}

// isTransient reports whether err is a timeout or a network error, which faults are expected to
// cause.
func isTransient(err error) bool {
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return true
	}
	var timeout interface{ Timeout() bool }
	if errors.As(err, &timeout) && timeout.Timeout() {
		return true
	}
	return slices.ContainsFunc(transientErrors, func(target error) bool { return errors.Is(err, target) }) ||
		transientText.MatchString(err.Error())
}

var (
	transientErrors = []error{context.Canceled, io.EOF, io.ErrUnexpectedEOF, net.ErrClosed}
	transientText   = regexp.MustCompile(`(?i)time[d ]*out|deadline ?exceeded|unavailable|connection|broken pipe|leader|quorum`)
)
