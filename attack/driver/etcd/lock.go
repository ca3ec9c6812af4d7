package etcd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const defaultTTL = 2 * time.Second

// lease is the lease of one acquisition (ETCDAPI-3).
type lease struct {
	id int64
	// key is the key that stands for the ownership of the lock, once the server has returned it.
	key string
	// stop ends the renewals. It may be called repeatedly.
	stop func()
}

func (c *client) grant(ctx context.Context) (*lease, error) {
	ttl := cmp.Or(c.settings.TTL, defaultTTL)
	granted := &etcdpb.LeaseResponse{}
	if err := c.conn.call(ctx, methodGrant, &etcdpb.LeaseGrantRequest{TTL: int64(ttl / time.Second)}, granted); err != nil {
		return nil, err
	}
	alive, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		ticker := time.NewTicker(ttl / 3)
		defer ticker.Stop()
		for {
			select {
			case <-alive.Done():
				return
			case <-ticker.C:
				attempt, end := context.WithTimeout(alive, ttl)
				c.conn.keepAlive(attempt, granted.ID)
				end()
			}
		}
	}()
	return &lease{id: granted.ID, stop: func() { cancel(); <-done }}, nil
}

func (c *client) acquire(ctx context.Context, name string) (driver.Result, error) {
	if err := c.release(ctx); err != nil {
		return driver.Result{}, driver.Unsent(err)
	}
	l, err := c.grant(ctx)
	if err != nil {
		return driver.Result{}, driver.Unsent(err)
	}
	c.lease = l
	token, err := c.lock(ctx, name, l)
	if err != nil {
		l.stop()
		return driver.Result{}, err
	}
	if token != 0 {
		return driver.Result{Applied: true, Token: token}, nil
	}
	// The server may still grant the lock. Only the end of the lease rules that out.
	if err := c.release(ctx); err != nil {
		return driver.Result{}, fmt.Errorf("giving up the wait for the lock: %v", err)
	}
	return driver.Result{}, nil
}

// lock waits for the lock, for three quarters of the time that is left. It returns the revision at
// which the lock's key was created, or 0 if the client does not hold the lock.
func (c *client) lock(ctx context.Context, name string, l *lease) (token int64, err error) {
	wait := ctx
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		wait, cancel = context.WithTimeout(ctx, time.Until(deadline)/4*3)
		defer cancel()
	}
	locked := &etcdpb.LockResponse{}
	if err := c.conn.call(wait, methodLock, &etcdpb.LockRequest{Name: []byte(name), Lease: l.id}, locked); err != nil {
		// The server has the same deadline, and may report it first, with one of several codes.
		if deadline, ok := wait.Deadline(); ok && !time.Now().Before(deadline) || hasCode(err, codes.DeadlineExceeded) {
			return 0, nil
		}
		return 0, err
	}
	l.key = string(locked.Key)
	kv, err := c.get(ctx, &etcdpb.RangeRequest{Key: locked.Key})
	if err != nil {
		// The lock was acquired, so the error must not remain definite.
		return 0, fmt.Errorf("reading the key of the lock: %v", err)
	}
	return kv.CreateRevision, nil
}

// release unlocks, and revokes the lease. If that fails, the lease is left to expire.
func (c *client) release(ctx context.Context) error {
	l := c.lease
	if l == nil {
		return nil
	}
	c.lease = nil
	l.stop()
	if l.key != "" {
		if err := c.conn.call(ctx, methodUnlock, &etcdpb.UnlockRequest{Key: []byte(l.key)}, &etcdpb.Empty{}); err != nil {
			return err
		}
	}
	err := c.conn.call(ctx, methodRevoke, &etcdpb.LeaseRequest{ID: l.id}, &etcdpb.Empty{})
	// After Unlock the lock is free, whatever becomes of the lease.
	if l.key != "" || hasCode(err, codes.NotFound) {
		return nil
	}
	return err
}
