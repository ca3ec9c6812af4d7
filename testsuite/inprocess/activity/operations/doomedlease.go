package operations

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
)

const (
	// doomedLeaseTTL lets the lease reach the recovered cluster, in which it may have to expire.
	doomedLeaseTTL = 10 * time.Second
	// leasedKeys begins the keys of the lease.
	leasedKeys = "doomed-leased/"
)

// doomedLease is a lease of Store with keys and locks, which is alive when the majority is lost.
type doomedLease struct {
	id string
	// guards has the guard of each lock that was held, by Store or by the Go client.
	guards map[string]client.Item
	// commits has the commit index of each group after the lease had its keys and locks. It is nil
	// if that was not achieved.
	commits map[uint64]uint64
}

// holdLocks takes the doomed lease, and a lock of the Go client. The plan's limits or feature level
// may prevent either.
func (l *lostMajority) holdLocks(run context.Context, through *inprocess.Node) {
	ctx, cancel := context.WithTimeout(run, doomedLeaseTTL/2)
	defer cancel()
	d := &l.lease
	d.guards = map[string]client.Item{}
	if lock, err := l.client.TryLock(ctx, "doomed-go", client.LockOptions{TTL: 3 * time.Second}); err == nil {
		d.guards["doomed-go"] = lock.Guard()
	}
	conn, err := l.run.Operator.DialGRPC(through)
	if err != nil {
		return
	}
	defer conn.Close()
	store := storepb.NewStoreClient(conn)
	granted, err := store.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(doomedLeaseTTL.Milliseconds())})
	if err != nil {
		return
	}
	d.id = granted.Lease
	for i := range 2 {
		name := fmt.Sprint("doomed-store-", i)
		lock, err := store.Lock(ctx, &storepb.LockRequest{Name: name, Lease: d.id})
		if err != nil || !lock.Acquired {
			return
		}
		d.guards[name] = client.Item{Kind: client.KindRequireVersion, Key: lock.Guard.Key, ExpectVersion: lock.Guard.GetVersion()}
		if _, err = store.Put(ctx, &storepb.PutRequest{Key: []byte(leasedKeys + name), Lease: d.id}); err != nil {
			return
		}
	}
	// The participants of a transaction learn its decision after the client.
	time.Sleep(l.run.Plan.Settings.ElectionTimeout)
	d.commits = map[uint64]uint64{}
	for _, st := range l.run.Cluster.Statuses() {
		for _, g := range st.Groups {
			d.commits[g.Group] = max(d.commits[g.Group], g.Commit)
		}
	}
}

// hasWholeLease reports whether every partition was recovered with its part of the doomed lease.
func (c *recovered) hasWholeLease() bool { return c.hasDoomedEntries() && len(c.Plan.Limits) == 0 }

// hasDoomedEntries reports whether every partition was recovered with the entries up to the end of
// holdLocks, at the highest feature level.
func (c *recovered) hasDoomedEntries() bool {
	for i, g := range c.recipe.Groups {
		if g.Commit < c.old.lease.commits[uint64(i+1)] {
			return false
		}
	}
	return c.old.lease.commits != nil && c.Run.Upgraded()
}

// checkHeldLocks requires that the doomed lease can be revoked, and that each lock which was held
// gets a new holder, for whom the former guard fails.
func (c *recovered) checkHeldLocks(ctx context.Context) error {
	d := &c.old.lease
	for name, guard := range d.guards {
		if lock, err := c.client.TryLock(ctx, name, doomedLockOptions); err == nil {
			if err := c.checkSuccessor(ctx, lock, guard); err != nil {
				return err
			}
		}
	}
	if d.id != "" {
		if err := c.revokeLease(ctx); err != nil {
			return err
		}
	}
	for name, guard := range d.guards {
		lock, err := c.client.Lock(ctx, name, doomedLockOptions)
		if err == nil {
			err = c.checkSuccessor(ctx, lock, guard)
		}
		if err != nil {
			return fmt.Errorf("lock %q: %w", name, err)
		}
		delete(d.guards, name)
		c.Run.Count("held locks acquired after a recovery", 1)
	}
	return nil
}

func (c *recovered) revokeLease(ctx context.Context) error {
	id := c.old.lease.id
	if _, err := c.store.RevokeLease(ctx, &storepb.RevokeLeaseRequest{Lease: id}); err != nil || !c.hasWholeLease() {
		return err
	}
	left, err := c.store.List(ctx, &storepb.ListRequest{Prefix: []byte(leasedKeys)})
	if len(left.GetEntries()) > 0 {
		c.old.violate("outlived", "lease %s was revoked, but still has the keys %v", id, left.Entries)
	}
	c.Run.Count("Store leases revoked after a recovery", 1)
	return err
}

// checkSuccessor compares a new holder with the guard of the former one, and unlocks.
func (c *recovered) checkSuccessor(ctx context.Context, lock *client.Lock, former client.Item) error {
	defer func() { _ = lock.Unlock(ctx) }() // the lock expires otherwise
	if lock.Token() <= former.ExpectVersion {
		c.old.violate("fencing-token", "%q had the token %d, and its successor has %d", former.Key, former.ExpectVersion, lock.Token())
	}
	res, err := c.client.Batch(ctx, []client.Item{former})
	if err == nil && !res.ConditionFailed {
		c.old.violate("two-guards", "the guard of %q still holds, although the lock has a new holder with token %d", former.Key, lock.Token())
	}
	return err
}
