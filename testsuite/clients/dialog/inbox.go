package dialog

import (
	"context"
	"io"
	"sync"
)

// Inbox keeps the messages of a stream until the dialog looks at them.
type Inbox[M any] struct {
	// Close ends the stream.
	Close context.CancelFunc

	mu       sync.Mutex
	messages []*M
	err      error
}

// Collect calls run in a goroutine of its own. The inbox gets the messages that run passes to add,
// and then its error, which must not be nil. cancel must end it.
func Collect[M any](cancel context.CancelFunc, run func(add func(*M)) error) *Inbox[M] {
	in := &Inbox[M]{Close: cancel}
	go func() {
		err := run(func(m *M) {
			in.mu.Lock()
			defer in.mu.Unlock()
			in.messages = append(in.messages, m)
		})
		in.mu.Lock()
		defer in.mu.Unlock()
		in.err = err
	}()
	return in
}

// Receive is like Collect for a stream whose next message next reads.
func Receive[M any](cancel context.CancelFunc, next func(*M) error) *Inbox[M] {
	return Collect(cancel, func(add func(*M)) error {
		for {
			m := new(M)
			if err := next(m); err != nil {
				return err
			}
			add(m)
		}
	})
}

// ReceiveOne is like Collect for a unary call. The inbox gets its response, and then io.EOF.
func ReceiveOne[M any](cancel context.CancelFunc, call func() (*M, error)) *Inbox[M] {
	return Collect(cancel, func(add func(*M)) error {
		response, err := call()
		if err != nil {
			return err
		}
		add(response)
		return io.EOF
	})
}

// Take returns the messages that have arrived since the last call, and the error with which the
// stream has ended, if it has.
func (in *Inbox[M]) Take() (messages []*M, err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	messages, in.messages = in.messages, nil
	return messages, in.err
}
