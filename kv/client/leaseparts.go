package client

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

const (
	// maxParallelParts bounds the operations that one call on a lease has in progress.
	maxParallelParts = 32
	// minRevokePause and maxRevokePause bound the wait for a partition to delete a lease's keys.
	minRevokePause, maxRevokePause = 2 * time.Millisecond, 100 * time.Millisecond
)

// RenewLease renews a lease in the partitions of the keys, ahead of the client's other writes. lost
// is set if the lease has ended in one of them. It is for servers that keep leases on behalf of
// other clients; applications use Lease.
func (c *Client) RenewLease(ctx context.Context, id uint64, keys [][]byte) (lost bool, err error) {
	return c.forParts(keys, func(key []byte) (bool, error) {
		res, err := c.Do(ctx, core.Renewal(id, key))
		return res.ConditionFailed, err
	})
}

// RevokeLease ends a lease in the partitions of the keys, and waits until they have deleted all
// keys of the lease. found is set if anything was left of it. Below feature level 8, RevokeLease
// does not wait, and found is always false. It is for servers that keep leases on behalf of other
// clients; applications use Lease.Close.
func (c *Client) RevokeLease(ctx context.Context, id uint64, keys [][]byte) (found bool, err error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	return c.forParts(keys, func(key []byte) (found bool, err error) {
		for pause := minRevokePause; ; pause = min(2*pause, maxRevokePause) {
			res, err := c.Do(ctx, Op{Kind: core.EndLease, Key: key, Lease: id})
			if failed, ok := errors.AsType[*Error](err); ok && found {
				failed.Outcome = Unknown // the lease has ended, but its keys may remain
			}
			if err != nil || !res.Found {
				return found, err
			}
			found = true
			sleep.For(ctx, pause) // if ctx has ended, the next attempt reports that
		}
	})
}

// forParts calls do for each key, several at a time, and reports whether any call returned true. An
// unknown outcome takes precedence over other errors.
func (c *Client) forParts(keys [][]byte, do func(key []byte) (bool, error)) (bool, error) {
	var some atomic.Bool
	var running sync.WaitGroup
	errs := make([]error, len(keys))
	workers := min(len(keys), c.parallelism(maxParallelParts))
	for first := range workers {
		running.Go(func() {
			for i := first; i < len(keys); i += workers {
				var result bool
				if result, errs[i] = do(keys[i]); result {
					some.Store(true)
				}
			}
		})
	}
	running.Wait()
	for _, err := range errs {
		if errors.Is(err, ErrOutcomeUnknown) {
			return some.Load(), err
		}
	}
	return some.Load(), cmp.Or(errs...)
}
