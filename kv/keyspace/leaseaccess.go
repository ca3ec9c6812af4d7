package keyspace

import (
	"bytes"
	"errors"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// DeniedTTL is the TTL that a renewal reports for a lease that its client may not renew.
const DeniedTTL = -1

// LeasesOf returns the leases that a command renews or revokes, or to which it may attach keys.
func LeasesOf(c *etcdpb.Command) (ids []int64) {
	for _, id := range c.Renew {
		ids = append(ids, int64(id))
	}
	if c.Revoke != nil {
		ids = append(ids, c.Revoke.ID)
	}
	if c.Op != nil {
		ids = appendLeases(ids, c.Op)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func appendLeases(ids []int64, op *etcdpb.RequestOp) []int64 {
	if id := op.RequestPut.GetLease(); id != 0 {
		return append(ids, id)
	}
	for _, branch := range [][]*etcdpb.RequestOp{op.RequestTxn.GetSuccess(), op.RequestTxn.GetFailure()} {
		for _, nested := range branch {
			ids = appendLeases(ids, nested)
		}
	}
	return ids
}

// checkLeaseAccess rejects a command if one of its leases has a key that the client may not write.
// Renewals are checked one by one instead, because several clients share such a command.
func (k *space) checkLeaseAccess(c *etcdpb.Command) error {
	if c.LeaseAccess == nil || len(c.Renew) > 0 || k.load != 0 {
		return nil
	}
	for _, id := range LeasesOf(c) {
		if err := k.checkLease(id, c.LeaseAccess); err != nil {
			return err
		}
	}
	return nil
}

const errLeaseDenied = failure(etcdpb.Failure_LEASE_DENIED)

// checkLease returns errLeaseDenied if a lease has a key outside the prefixes. access may be nil.
// It reads one key for each prefix, however many the lease has.
func (k *space) checkLease(id int64, access *etcdpb.LeaseAccess) error {
	if access == nil {
		return nil
	}
	l, err := k.lease(id)
	if errors.Is(err, errNoLease) {
		return nil
	}
	if err != nil || l.keys == 0 {
		return err
	}
	start, end := attachedRange(id)
	for from := start; ; {
		var key []byte
		err := k.scan(from, end, func(record string, _ []byte) (bool, error) {
			key = []byte(record[len(start):])
			return false, nil
		})
		if err != nil || key == nil {
			return err
		}
		at := slices.IndexFunc(access.Prefixes, func(prefix []byte) bool { return bytes.HasPrefix(key, prefix) })
		if at < 0 {
			return errLeaseDenied
		}
		next := kvop.PrefixRange(access.Prefixes[at]).To
		if next == nil {
			return nil
		}
		from = attachedKey(id, next)
	}
}
