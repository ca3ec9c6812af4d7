package exit

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/checker/verdict"
)

// The exit codes (docs/reference/cli.md).
const (
	// OK: done.
	OK = 0
	// Failure: an error that none of the others describes.
	Failure = 1
	// NotFound: the key has no value.
	NotFound = 3
	// NotApplied: the cluster could not be reached or had no leader; nothing was changed, and
	// retrying is safe.
	NotApplied = 4
	// Unknown: the write may or may not have been applied, now or later.
	Unknown = 5
	// Denied: the request breaks a rule, such as the limit on a value's size; nothing was changed,
	// and retrying will not help.
	Denied = 6
	// ConditionFailed: the condition of a compare-and-set did not hold; nothing was changed.
	ConditionFailed = 7
	// Unhealthy: with --exit-code, the cluster has problems.
	Unhealthy = 8
	// Violation, Undecided and Liveness are the outcomes of checks that do not pass.
	Violation = verdict.ExitViolation
	Undecided = verdict.ExitUnknown
	Liveness  = verdict.ExitLiveness
	// Usage: unknown command, flag or argument, or a bad setting.
	Usage = 64
	// NobodyReads: the reader of the output has ended. It is the shells' code for a program that
	// SIGPIPE ends.
	NobodyReads = 141
)

// Error is an error for a person, with its exit code.
type Error struct {
	Code int
	// Err says what was tried and why it failed; nil if there is nothing more to print.
	Err error
	// Next says what to do; it may be empty.
	Next string
}

func (e *Error) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// ExitCode is the code the program ends with.
func (e *Error) ExitCode() int { return e.Code }

// Quietly ends the program with a code and prints nothing more.
func Quietly(code int) error { return &Error{Code: code} }

// With adds a code and a next step to an error.
func With(code int, err error, next string) error { return &Error{Code: code, Err: err, Next: next} }

// Usagef is a mistake on the command line or in the settings.
func Usagef(next, format string, args ...any) error {
	return &Error{Code: Usage, Err: fmt.Errorf(format, args...), Next: next}
}

// Code returns the exit code of an error; OK for nil.
func Code(err error) int {
	if err == nil {
		return OK
	}
	var coded interface{ ExitCode() int }
	if errors.As(err, &coded) {
		return coded.ExitCode()
	}
	return Failure
}

// Text is what to print of an error: the message and, on its own line, the next step. It is empty
// if there is nothing to print.
func Text(err error) string {
	var e *Error
	if !errors.As(err, &e) {
		return err.Error()
	}
	if e.Err == nil {
		return ""
	}
	text := err.Error()
	if e.Next != "" {
		text += "\nnext: " + e.Next
	}
	return text
}

// Ended ends the program with the code of a verdict, which has been printed.
func Ended(o verdict.Outcome) error {
	if code := o.ExitCode(); code != OK {
		return Quietly(code)
	}
	return nil
}

// Outcome names a verdict for people.
func Outcome(o verdict.Outcome) string {
	if o == verdict.Vacuous {
		return "inconclusive"
	}
	return string(o)
}
