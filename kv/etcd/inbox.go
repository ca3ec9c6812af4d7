package etcd

import (
	"context"
	"sync"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/internal/stack"
)

// inbox collects the requests of a stream that arrive while its handler is busy, so that it can
// execute them together.
type inbox[T any] struct {
	// arrived is signaled when take may have something new, and taken when there is room again.
	arrived, taken chan struct{}

	mu     sync.Mutex
	values []T
	size   int
	// err is why nothing more arrives. It is io.EOF if the client has nothing more to send.
	err error
}

// receive reads the requests of a stream in the background. keep returns what the handler needs of
// a request, and its size. Reading pauses while the requests that wait have a size of limit.
func receive[Request, T any](ctx context.Context, s messages, limit int, keep func(*Request) (T, int)) *inbox[T] {
	in := &inbox[T]{arrived: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
	go func() {
		stack.Grow()
		for {
			req := new(Request)
			if err := s.RecvMsg(req); err != nil {
				in.end(err)
				return
			}
			in.add(keep(req))
			for in.full(limit) {
				select {
				case <-in.taken:
				case <-ctx.Done():
					return
				}
			}
		}
	}()
	return in
}

func (in *inbox[T]) add(value T, size int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.values = append(in.values, value)
	in.size += size
	sleep.Wake(in.arrived)
}

func (in *inbox[T]) end(err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.err = err
	sleep.Wake(in.arrived)
}

func (in *inbox[T]) full(limit int) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.size >= limit
}

// take removes the requests that wait, which may be none. It returns why the requests have ended
// only when all have been taken.
func (in *inbox[T]) take() (values []T, ended error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.values) == 0 {
		return nil, in.err
	}
	values = in.values
	in.values = nil
	in.size = 0
	sleep.Wake(in.taken)
	if in.err != nil {
		sleep.Wake(in.arrived)
	}
	return values, nil
}
