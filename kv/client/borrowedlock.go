package client

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// AwaitLock drives a lock with a borrowed lease (see core.LockSpec.Key) until it is held. It is for
// servers that acquire locks on behalf of other clients; applications use Lock.
//
// AwaitLock returns ErrLocked if another client is still ahead when giveUp is closed. Unlike Lock,
// it neither rejoins the queue nor leaves it: after an error, the caller must execute the operation
// from lock.Leave. No operation of the lock is in progress by then.
func (c *Client) AwaitLock(ctx context.Context, lock *core.Lock, giveUp <-chan struct{}) error {
	k, f := &keeper{client: c, kept: lock}, newFlight(c)
	defer f.cancel()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for givenUp := false; ; {
		ops, next := k.turn(f.take())
		switch {
		case next == 0:
			if failed, ok := lock.Err().(*core.Error); ok {
				return c.errorOf(failed, nil)
			}
			return lock.Err()
		case lock.Held(c.now()):
			return nil
		case givenUp && lock.Blocked():
			return ErrLocked
		}
		f.submit(ops)
		timer.Reset(min(next.Sub(c.now()), time.Hour))
		select {
		case <-f.ready:
		case <-timer.C:
		case <-giveUp:
			givenUp, giveUp = true, nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
