package exit

import (
	"context"
	"errors"
	"io"
)

// ErrInterrupted means that a command stopped waiting because its context had ended.
var ErrInterrupted = errors.New("interrupted")

// Interruptible returns the result of a call that may block, or ErrInterrupted as soon as ctx ends.
// The call then runs on until the program exits, so the caller must not reuse what it gave to it.
func Interruptible[T any](ctx context.Context, call func() (T, error)) (T, error) {
	var result, none T
	if ctx.Err() != nil {
		return none, ErrInterrupted
	}
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ErrInterrupted
	}
}

// InterruptibleWriter returns a writer that stops waiting for a stalled reader when ctx ends.
func InterruptibleWriter(ctx context.Context, to io.Writer) io.Writer {
	return interruptibleWriter{ctx, to}
}

type interruptibleWriter struct {
	ctx context.Context
	to  io.Writer
}

func (w interruptibleWriter) Write(p []byte) (int, error) {
	return Interruptible(w.ctx, func() (int, error) { return w.to.Write(p) })
}
