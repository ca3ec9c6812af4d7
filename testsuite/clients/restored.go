package clients

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
)

// restoredCheck examines what a restored cluster has inherited besides keys and values: TTLs,
// versions, locks and leases. It runs alongside the workloads.
type restoredCheck struct {
	*actor
	backup *Backup
	random *rand.Rand
	// restoredAt is when the restore began.
	restoredAt time.Time
	// done gets the result.
	done chan error
}

// RestoreAndCheck restores a backup into a new cluster, and checks it without running workloads.
// An error means that the cluster did not serve before ctx ended.
func RestoreAndCheck(ctx context.Context, cfg Config, b *Backup) (*Result, error) {
	r, err := New(ctx, cfg)
	if err != nil {
		return nil, err
	}
	r.drivers = nil
	if err = r.Restore(ctx, b); err == nil {
		r.Begin()
		err = r.Finish(ctx)
	}
	err = errors.Join(err, r.Close())
	return r.Check(), err
}

func (c *restoredCheck) wrong(aspect, format string, args ...any) {
	c.run.violate(backups.Oracle, aspect, format, args...)
}

func (c *restoredCheck) start() {
	c.run.background.Go(func() {
		ctx := c.run.ctx
		c.done <- errors.Join(c.checkTTLs(ctx), c.checkVersions(ctx), c.checkLocks(ctx), c.checkLeases(ctx))
	})
}

func (c *restoredCheck) finish(ctx context.Context) error {
	select {
	case err := <-c.done:
		return err
	case <-ctx.Done():
		return errors.New("the restored keys could not be read, its locks not acquired, or its leases not revoked")
	}
}

// checkTTLs requires that permanent keys stay permanent, and that the others have the TTL that they
// had left.
func (c *restoredCheck) checkTTLs(ctx context.Context) error {
	const perKind = 12
	var permanent, expiring []client.Pair
	for _, i := range c.random.Perm(len(c.backup.pairs)) {
		switch p := c.backup.pairs[i]; {
		case isForeign(string(p.Key)):
		case p.TTL == 0 && len(permanent) < perKind:
			permanent = append(permanent, p)
		case p.TTL != 0 && len(expiring) < 2*perKind:
			expiring = append(expiring, p)
		}
	}
	for _, p := range slices.Concat(expiring, permanent) {
		got, err := c.insistOn(ctx, client.Op{Kind: client.KindGet, Key: p.Key, ReadTTL: true})
		if err != nil {
			return err
		}
		if got.Version != p.Version { // the ledger decides whether it may have changed
			continue
		}
		least := c.run.minLifetime(p.TTL) - time.Since(c.restoredAt) - ttlSlack
		if (got.TTL == 0) != (p.TTL == 0) || got.TTL < least || got.TTL > c.backup.longestTTL(&p)+ttlSlack {
			c.wrong("ttl", "key %q has a TTL of %v in the backup, and of %v at most %v after the restore", p.Key, p.TTL, got.TTL, time.Since(c.restoredAt))
		}
		if p.TTL != 0 {
			c.run.count("TTLs compared after a restore", 1)
		}
	}
	return nil
}

// checkVersions requires that new versions, in most partitions, exceed all that the old cluster has
// assigned, even after the backup.
func (c *restoredCheck) checkVersions(ctx context.Context) error {
	for i := range 8 {
		got, err := c.insistOn(ctx, client.Op{Kind: client.KindPut, Key: fmt.Appendf(nil, "heir/%x", c.random.Uint32()), Value: []byte{byte(i)}})
		if err != nil {
			return err
		}
		if got.Version <= c.run.versionBase {
			c.wrong("version", "a write got version %d, but the old cluster had reached %d", got.Version, c.run.versionBase)
		}
	}
	return nil
}

// checkLocks acquires each lock that had a queue in the backup. The guards of that queue must then
// fail.
func (c *restoredCheck) checkLocks(ctx context.Context) error {
	var names []string
	guards := map[string][]client.Item{}
	for _, p := range c.backup.pairs {
		if core.IsLockKey(p.Key) {
			name := string(p.Key[len("lock/{"):bytes.LastIndex(p.Key, []byte("}/"))])
			if guards[name] == nil {
				names = append(names, name)
			}
			guards[name] = append(guards[name], client.Item{Kind: client.KindRequireVersion, Key: p.Key, ExpectVersion: p.Version})
		}
	}
	for _, name := range names {
		if err := insist(ctx, fmt.Sprintf("acquiring the restored lock %q", name), func(int) error { return c.succeed(ctx, name, guards[name]) }); err != nil {
			return err
		}
	}
	return nil
}

func (c *restoredCheck) succeed(ctx context.Context, name string, former []client.Item) error {
	lock, err := c.client().Lock(ctx, name, client.LockOptions{TTL: time.Second})
	if err != nil {
		return err
	}
	held := c.holdingOf(name, lock)
	held.acquired()
	defer func() {
		held.releasing()
		unlocking, cancel := context.WithTimeout(ctx, c.config.RequestTimeout)
		defer cancel()
		_ = lock.Unlock(unlocking) // if it fails, the lock expires
	}()
	for _, guard := range former {
		holds, err := c.guardHolds(c.random, guard)
		if err != nil {
			return err
		}
		if holds {
			c.wrong("two-guards", "lock %q was acquired with token %d, but the guard of token %d from the backup still holds", name, held.token, guard.ExpectVersion)
		}
	}
	c.run.count("locks of a backup acquired after its restore", 1)
	return nil
}

// checkLeases requires that the keys of each lease of Store last for their TTL, and are gone once
// any call has reported the end of the lease.
func (c *restoredCheck) checkLeases(ctx context.Context) error {
	for _, old := range c.backup.leases {
		l, left := &storeLease{actor: c.actor, id: old.id, ttl: old.ttl, exact: old.exact}, old.ttl
		for _, p := range c.backup.pairs {
			if p.Leased && bytes.HasPrefix(p.Key, l.prefix()) {
				l.keys, left = append(l.keys, leasedKey{p.Key, true}), min(left, p.TTL)
			}
		}
		if len(l.keys) == 0 {
			continue
		}
		l.aliveUntil = c.restoredAt.Add(c.run.minLifetime(left))
		if l.readKeys(c.random) == nil && l.certain() {
			c.run.count("Store leases ended after a restore", 1)
		}
		l.aliveUntil = time.Time{}                                                                           // from now on any call may end it
		_ = plan.Pick(c.random, l.revoke, l.revoke, l.inspect, l.keepAlive, l.attach, l.lockAlone)(c.random) // it checks its reply
		err := insist(ctx, fmt.Sprintf("revoking the restored lease %s", l), func(int) error {
			if l.end() == "" {
				if err := l.revoke(c.random); err != nil {
					return err
				}
			}
			return l.requireGone(c.random)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// lifetime returns how long a key of the backup lives at least after the restore. restoredCheck
// ends the leases of Store.
func (b *Backup) lifetime(p *client.Pair) time.Duration {
	if p.Leased && slices.ContainsFunc(b.leases, func(l *storeLease) bool { return bytes.HasPrefix(p.Key, l.prefix()) }) {
		return 0
	}
	return p.TTL
}

// longestTTL returns the most that a key of the backup may have left after the restore. The keys of
// a lease that come to share a partition expire with the last of them.
func (b *Backup) longestTTL(p *client.Pair) time.Duration {
	longest := p.TTL
	for i := range b.pairs {
		if p.Lease != 0 && b.pairs[i].Lease == p.Lease {
			longest = max(longest, b.pairs[i].TTL)
		}
	}
	return longest
}
