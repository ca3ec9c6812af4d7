package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// ErrLeaseLost means that a lease has ended because it was not renewed in time, was closed, or was
// revoked.
var ErrLeaseLost = core.ErrLeaseLost

// Lease is a key lease: it keeps its keys alive for as long as this client renews it. If the client
// dies, or cannot reach the cluster for longer than the TTL, the cluster deletes the keys.
//
// A Lease is safe for concurrent use. In a sharded cluster it has a part in each partition that
// holds one of its keys. The client renews all parts; once one part is lost, it stops renewing the
// others.
type Lease struct {
	*keeper
	core *core.Lease
}

// minTTL leaves enough time for several attempts to renew a lease.
const minTTL = time.Second

// Lease returns a new lease that expires ttl after its last renewal. ttl must be at least one
// second. The client renews the lease in the background until Lease.Close is called.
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
		return core.LeaseSpec{}, fmt.Errorf("client: the TTL of a lease must be at least %v, got %v", minTTL, ttl)
	}
	return core.LeaseSpec{ID: rand.Uint64() | kvop.LeaseBit, TTL: ttl, MaxClockDrift: c.cfg.MaxClockDrift}, nil
}

// Lost returns a channel that is closed when the lease has ended or may have ended. The client
// measures this on its own clock, and closes the channel no later than the lease expires in the
// cluster. If that clock stood still, as on a suspended machine, the next renewal detects the loss.
func (l *Lease) Lost() <-chan struct{} { return l.held.Done() }

// Put stores value under key and attaches the key to the lease. The key is deleted when the lease
// ends, unless another write has detached it.
func (l *Lease) Put(ctx context.Context, key, value []byte) (Result, error) {
	return l.Store(ctx, Item{Kind: KindPut, Key: key, Value: value})
}

// Store is like Put for any item that stores a value: KindPut, KindPutIfAbsent, KindCASVersion or
// KindCASValue.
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

// Close revokes the lease, and the cluster deletes its keys soon afterwards. If the cluster cannot
// be reached, the keys are deleted when the lease expires.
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
