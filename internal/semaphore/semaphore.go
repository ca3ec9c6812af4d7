package semaphore

import "context"

// Semaphore has an element for each slot that is taken. A select statement can take a slot by
// sending to it.
type Semaphore chan struct{}

// OnNew is called with each new semaphore. A test may replace it in an init function.
var OnNew = func(Semaphore) {}

// New returns a semaphore with the given number of slots.
func New(slots int) Semaphore {
	s := make(Semaphore, slots)
	OnNew(s)
	return s
}

// Acquire waits for a slot. It returns the error of ctx if that ends first.
func (s Semaphore) Acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// TryAcquire takes a slot if one is free, and reports whether it did.
func (s Semaphore) TryAcquire() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

// Release frees a slot.
func (s Semaphore) Release() { <-s }
