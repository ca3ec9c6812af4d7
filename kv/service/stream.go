package service

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// StreamOptions describe a Stream.
type StreamOptions struct {
	// Allowance is the memory that the stream may hold even if the node is full, so that a stream
	// that keeps up does not end because of others.
	Allowance int64
	// SurvivesCutOff keeps the stream open while the node is cut off.
	SurvivesCutOff bool
}

// Stream is the lifetime and the memory of a call that lasts for as long as its client wants. A
// stopping node does not wait for it, because sending blocks while the client does not read.
type Stream struct {
	// Account counts what waits for the client.
	Account
	// Cancel ends the context of the stream.
	Cancel context.CancelCauseFunc

	release func()
}

// OpenStream returns a stream, which the caller must close, and its context. That ends with the
// cause ErrStopping or ErrCutOff (PLAIN-5).
func (s *Service) OpenStream(ctx context.Context, from Origin, opts StreamOptions) (context.Context, *Stream) {
	stream := &Stream{Account: Account{Budget: from.Admission.Budget, Allowance: opts.Allowance}}
	if opts.SurvivesCutOff {
		ctx, stream.Cancel, stream.release = untilStopping(ctx, s.stopping)
	} else {
		ctx, stream.Cancel, stream.release = s.callContext(ctx, from, s.stopping)
	}
	return ctx, stream
}

// CancelOnDenial ends the stream, whose context is ctx, as soon as its client fails a check.
func (s *Stream) CancelOnDenial(ctx context.Context, caller Caller, check func(*auth.Permit) error) {
	if !caller.trusted {
		go cancelOnDenial(ctx, s.Cancel, caller, check)
	}
}

// Close ends the context of the stream, and releases its memory.
func (s *Stream) Close() {
	s.release()
	s.Resize(0)
}

// Queue counts a response that the front end has assembled until its client has read it, and
// reports whether there is room for it. A response of up to allowance bytes always fits.
func (o *Origin) Queue(size, allowance int) bool {
	if size > allowance && o.Admission.LacksMemoryFor(kvpb.RequestKind_READ, size) {
		return false
	}
	o.Conn.AddUnsent(size)
	return true
}
