package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfastdb/holdfast/kv/env"
)

// corruptError marks an error as one about damaged files.
type corruptError struct{ err error }

func (e *corruptError) Error() string   { return e.err.Error() }
func (e *corruptError) Unwrap() []error { return []error{e.err, env.ErrCorrupt} }

// damageTexts are fragments of untyped Pebble errors that indicate a damaged file: a table whose
// size differs from the manifest, or a damaged OPTIONS file, which has no checksum.
var damageTexts = []string{
	"object size mismatch",
	"name from file",
	"changed from previous options",
}

// readError marks an error from reading the database as damage if a file is missing, truncated or
// changed. Pebble does not always report that as corruption itself.
func readError(err error) error {
	damaged := errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, pebble.ErrDBNotPristine) || // there are tables, but the marker of the format is gone
		err != nil && slices.ContainsFunc(damageTexts, func(text string) bool { return strings.Contains(err.Error(), text) })
	if damaged {
		return &corruptError{err}
	}
	return workError(err)
}

// workError marks an error from the engine's background work as damage if it read a damaged,
// truncated or unreadable file.
func workError(err error) error {
	if pebble.IsCorruptionError(err) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || env.IsUnreadable(err) {
		return &corruptError{err}
	}
	return err
}

func corruptf(format string, args ...any) error { return &corruptError{fmt.Errorf(format, args...)} }
