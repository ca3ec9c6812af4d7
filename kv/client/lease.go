package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// ErrLeaseLost means that a lease has ended: it was not renewed in time, or was closed or revoked.
var ErrLeaseLost = core.ErrLeaseLost

// Lease keeps keys for as long as this client renews it. If the client dies, or cannot reach the
// cluster for longer than the TTL, its keys are deleted.
//
// A lease is safe for concurrent use. In a cluster with partitions it has a part in each that has
// one of its keys. They are renewed together; once one is lost, the others are not renewed either.
type Lease struct {
	*keeper
	core *core.Lease
}

// minTTL leaves room for some attempts to renew a lease.
const minTTL = time.Second

// Lease returns a lease that ends ttl after its last renewal, which is at least a second. The
// client renews it until Close.
func (c *Client) Lease(ttl time.Duration) (*Lease, error) {
	spec, err := c.leaseSpec(ttl)
	if err != nil {
		return nil, err
	}
	l := core.NewLease(spec)
	return &Lease{c.keep(l), l}, nil
}

func (c *Client) leaseSpec(ttl time.Duration) (core.LeaseSpec, error) {
	if ttl < minTTL {
		return core.LeaseSpec{}, fmt.Errorf("client: a lease of %v: it needs at least %v", ttl, minTTL)
	}
	return core.LeaseSpec{ID: rand.Uint64() | 1<<63, TTL: ttl, MaxClockDrift: c.cfg.MaxClockDrift}, nil
}

// Lost is closed when the lease has ended, or may have: by the clock of this machine, no later than
// its end in the cluster. If the clock stood still, as in a suspended machine, the next renewal
// tells.
func (l *Lease) Lost() <-chan struct{} { return l.held.Done() }

// Put stores value under key until the lease ends, or the key is written again.
func (l *Lease) Put(ctx context.Context, key, value []byte) (Result, error) {
	return l.Store(ctx, Item{Kind: KindPut, Key: key, Value: value})
}

// Store executes an item that stores a value (KindPut, KindPutIfAbsent, KindCASVersion or
// KindCASValue), which then ends with the lease.
func (l *Lease) Store(ctx context.Context, item Item) (Result, error) {
	l.mu.Lock()
	now := l.client.now()
	op := l.core.Store(now, item)
	ended := l.core.Ended(now)
	l.mu.Unlock()
	if ended || l.held.Err() != nil {
		l.lose()
		return Result{}, ErrLeaseLost
	}
	res, err := l.client.Do(ctx, op)
	if err != nil {
		return Result{}, err
	}
	l.mu.Lock()
	now = l.client.now()
	l.core.Done(now, op.Tag, &res, nil)
	ended = l.core.Ended(now)
	l.mu.Unlock()
	signal(l.changed)
	switch {
	case !ended && l.held.Err() == nil:
		res.ItemResult, res.Items = res.Items[1], nil
		return res, nil
	case res.Message != "":
		err = fmt.Errorf("%w: %s", ErrLeaseLost, res.Message)
	default:
		err = ErrLeaseLost
	}
	l.lose()
	return Result{}, err
}

// Close ends the lease. Its keys are deleted soon after, at the latest after its TTL if the cluster
// cannot be reached.
func (l *Lease) Close(ctx context.Context) error {
	l.mu.Lock()
	ops := l.core.End()
	l.mu.Unlock()
	l.lose()
	var errs []error
	for _, op := range ops {
		_, err := l.client.Do(ctx, op)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
