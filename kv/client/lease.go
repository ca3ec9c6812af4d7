package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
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
	id   uint64
	// unsure has the keys of the writes that are in progress or have an unknown outcome. They may
	// create parts that core does not know. keeper.mu guards it. It is a pointer so that Lease is
	// comparable.
	unsure *map[string]int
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
	return &Lease{keeper: c.keep(l), core: l, id: spec.ID, unsure: &map[string]int{}}, nil
}

func (c *Client) leaseSpec(ttl time.Duration) (core.LeaseSpec, error) {
	if ttl < minTTL {
		return core.LeaseSpec{}, fmt.Errorf("client: the TTL of a lease must be at least %v, got %v", minTTL, ttl)
	}
	// The second-highest bit stays clear, so that the Store service never takes the lease for its own.
	return core.LeaseSpec{ID: rand.Uint64()>>2 | kvop.LeaseBit, TTL: ttl, MaxClockDrift: c.cfg.MaxClockDrift}, nil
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
	ended := l.core.Ended(now) || l.held.Err() != nil
	if !ended {
		(*l.unsure)[string(item.Key)]++
	}
	l.mu.Unlock()
	if ended {
		l.lose()
		return Result{}, ErrLeaseLost
	}
	res, err := l.client.Do(ctx, op)
	l.mu.Lock()
	if err == nil {
		now = l.client.now()
		l.core.Done(now, op.Tag, &res, nil)
		ended = l.core.Ended(now)
	}
	if !ended && !errors.Is(err, ErrOutcomeUnknown) {
		l.settle(item.Key)
	}
	l.mu.Unlock()
	if err != nil {
		return Result{}, err
	}
	sleep.Wake(l.changed)
	if ended && !res.ConditionFailed {
		// Close may have returned already. If this fails too, the key expires.
		_, _ = l.client.RevokeLease(ctx, l.id, [][]byte{item.Key})
	}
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

// settle removes a write from l.unsure.
func (l *Lease) settle(key []byte) {
	(*l.unsure)[string(key)]--
	if (*l.unsure)[string(key)] == 0 {
		delete(*l.unsure, string(key))
	}
}

// Close revokes the lease. If it returns nil, the keys of the lease are gone; below feature level
// 8, they are deleted soon afterwards. If the cluster cannot be reached, the keys are deleted when
// the lease expires.
func (l *Lease) Close(ctx context.Context) error {
	l.mu.Lock()
	var keys [][]byte
	for _, op := range l.core.End() {
		keys = append(keys, op.Key)
	}
	for key := range *l.unsure {
		keys = append(keys, []byte(key))
	}
	l.mu.Unlock()
	l.lose()
	_, err := l.client.RevokeLease(ctx, l.id, keys)
	return err
}
