package etcd

import (
	"cmp"
	"context"
	"sync"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// A lease has no owner. What keeps a user from ending or prolonging the keys of another is that it
// needs the permission to write all keys of each lease that it uses. Only the keyspace knows these
// keys, so the command carries the user's prefixes there.

// concurrentLeaseReads bounds the queries with which one call checks its leases itself.
const concurrentLeaseReads = 64

// writeWithLeases is write for a command that may use leases.
func (c *call) writeWithLeases(ctx context.Context, command *etcdpb.Command, check permissions) (reply, error) {
	leases := keyspace.LeasesOf(command)
	if len(leases) == 0 {
		return c.write(ctx, command, check)
	}
	if c.cfg.Level != nil && c.cfg.Level() < feature.LevelPermissions {
		if err := c.readAndCheckLeases(ctx, leases); err != nil {
			return reply{}, err
		}
		return c.write(ctx, command, check)
	}
	// The prefixes must come from the same list of users that allows the call.
	r, err := c.write(ctx, command, func(p *auth.Permit) error {
		command.LeaseAccess = nil
		if c.allKeys(auth.Write)(p) != nil {
			command.LeaseAccess = &etcdpb.LeaseAccess{Prefixes: p.WritableBelow(c.grantPrefix)}
		}
		return check(p)
	})
	denied := r.GetFailure() == etcdpb.Failure_LEASE_DENIED
	for _, lease := range r.GetLeases() {
		denied = denied || lease.TTL == keyspace.DeniedTTL
	}
	if denied {
		_ = c.from.Caller.Authorize(c.allKeys(auth.Write)) // It records the denial in the audit log.
		return reply{}, errDenied
	}
	return r, err
}

// sendCommand is exchange for a command that may have got its LeaseAccess since op was encoded.
func sendCommand(ctx context.Context, own *client.Client, op client.Op, command *etcdpb.Command) (_ reply, err error) {
	if command.LeaseAccess != nil {
		if op, err = operation(op.Key, command); err != nil {
			return reply{}, err
		}
	}
	return exchange(ctx, own, op)
}

// readAndCheckLeases checks leases on this node, for a cluster in which older programs would ignore
// LeaseAccess.
func (c *call) readAndCheckLeases(ctx context.Context, ids []int64) error {
	if c.from.Caller.May(c.allKeys(auth.Write)) {
		return nil
	}
	var running sync.WaitGroup
	slots := semaphore.New(concurrentLeaseReads)
	errs := make([]error, len(ids))
	for i, id := range ids {
		slots <- struct{}{}
		own := &call{space: c.space, from: c.from}
		running.Go(func() {
			defer slots.Release()
			r, err := own.readPart(ctx, &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: id, Keys: true}}, c.anyKey(auth.Data))
			if err == nil {
				err = own.checkLeaseKeys(r, auth.Write)
			}
			errs[i] = err
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

// checkLeaseKeys requires permissions for the keys in the reply to a query for a lease.
func (c *call) checkLeaseKeys(r reply, required auth.Permissions) error {
	denied := c.from.Caller.Authorize(func(p *auth.Permit) error {
		for _, key := range r.Leases[0].Keys {
			if err := p.CheckKey(c.granted(key), required); err != nil {
				return err
			}
		}
		return nil
	})
	if denied != nil {
		return statusOf(denied)
	}
	return nil
}
