package service

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
)

// watchAllowance is StreamOptions.Allowance.
const watchAllowance = 16 << 10

var (
	errWatchUnreachable = Errorf(Unavailable, "this node cannot reach the leader of a watched partition: resume from the last token, preferably on another node")
	errWatchTooSlow     = Errorf(Unavailable, "the node has no memory for the events of this watch: read them faster, and resume from the last token")
)

// Watch passes the changes of keys to send, and fetches more only when send has returned. It ends
// with an *Error, with the error of send, or with the error of ctx.
func (s *Service) Watch(ctx context.Context, from Origin, spec client.WatchSpec, send func(*client.Changes) error) error {
	mayRead := func(p *auth.Permit) error { return p.CheckWatch(spec.Keys, spec.Prefix) }
	if denied := from.Caller.Authorize(mayRead); denied != nil {
		return denied
	}
	c, err := s.data.open()
	if err != nil {
		return Classify(err, nil)
	}
	watching, stream := s.OpenStream(ctx, from, StreamOptions{Allowance: watchAllowance})
	defer stream.Close()
	// A node may be unable to reach one leader without being cut off, and another node may do better.
	spec.Patience = from.Admission.Timeout
	// Each page of a state is sent at once. Pages that waited for the rest could fill the node's
	// memory for clients, and the node would then reject the reads of the rest forever.
	spec.StateBytes = 1
	memory := &watchMemory{&stream.Account}
	for changes, err := range c.WatchWithin(watching, spec, memory) {
		switch {
		case err == nil:
		case ctx.Err() != nil:
			return ctx.Err()
		case s.Stopping(): // The client may have been closed before the watch's context has ended.
			return ErrStopping
		case errors.Is(err, context.DeadlineExceeded):
			return errWatchUnreachable
		case errors.Is(err, client.ErrOverloaded):
			return errWatchTooSlow
		default:
			return Classify(err, context.Cause(watching))
		}
		if denied := from.Caller.AuthorizeConfirmed(watching, mayRead); denied != nil {
			return denied
		}
		if err := send(changes); err != nil {
			return err
		}
	}
	return nil
}

// watchMemory counts the events that wait for the client of a watch, like unsent responses.
type watchMemory struct{ *Account }

// Reserve implements client.WatchBudget. Only the memory that is already held counts against the
// limit, so that events of any size can pass.
func (m *watchMemory) Reserve(bytes int) bool {
	m.Budget.reclaimIfFull()
	return m.TryAdd(int64(bytes), m.Budget.responseLimit()+int64(bytes))
}

// Release implements client.WatchBudget.
func (m *watchMemory) Release(bytes int) { m.Add(-int64(bytes)) }
