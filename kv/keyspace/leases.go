package keyspace

import (
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// minTTL and maxTTL are etcd's default bounds of a TTL, in seconds. A shorter TTL is raised.
const minTTL, maxTTL = 2, 9_000_000_000

const errNoLease = failure(etcdpb.Failure_LEASE_NOT_FOUND)

// present is the value of the records that only have a key.
var present = []byte{}

// lease returns a lease, or errNoLease.
func (k *space) lease(id int64) (l lease, err error) {
	found, err := k.getNumbers(leaseKey(id), l.fields())
	if err == nil && !found {
		err = errNoLease
	}
	return l, err
}

func (k *space) setLease(id int64, l *lease) { k.set(leaseKey(id), appendNumbers(nil, l.fields())) }

// timeOfRenewal returns the time of the keyspace from which a TTL counts. The margin makes up for
// the lag of the lease time, and one more millisecond for rounding (ETCD-4).
func (k *space) timeOfRenewal(now Now) int64 { return k.time(now.Lease+now.Margin) + 1 }

// startTTL stores a lease that expires a TTL after from.
func (k *space) startTTL(id int64, l *lease, from int64) {
	if l.deadline != 0 {
		k.set(deadlineKey(l.deadline, id), nil)
	}
	l.deadline = max(l.deadline, from+1000*l.ttl)
	k.set(deadlineKey(l.deadline, id), present)
	k.firstDeadline = min(k.firstDeadline, l.deadline)
	k.setLease(id, l)
}

func (k *space) grant(req *etcdpb.LeaseGrantRequest, now Now, reply *etcdpb.Reply) error {
	if k.full() {
		return errQuota
	}
	reply.Leases = []*etcdpb.LeaseResponse{{ID: req.ID, TTL: max(req.TTL, minTTL)}}
	return k.addLease(req, k.timeOfRenewal(now))
}

func (k *space) addLease(req *etcdpb.LeaseGrantRequest, from int64) error {
	switch _, err := k.lease(req.ID); {
	case req.ID == 0:
		return errNoLease
	case req.TTL > maxTTL:
		return failure(etcdpb.Failure_LEASE_TTL_TOO_LARGE)
	case err == nil:
		return failure(etcdpb.Failure_LEASE_EXISTS)
	case !errors.Is(err, errNoLease):
		return err
	case k.leases >= int64(k.limits.Leases):
		return failure(etcdpb.Failure_TOO_MANY_LEASES)
	}
	k.leases++
	k.startTTL(req.ID, &lease{ttl: max(req.TTL, minTTL)}, from)
	return nil
}

// renew restarts the TTLs of leases. It reports a TTL of 0 for a lease that does not exist, and
// DeniedTTL for one that access does not allow.
func (k *space) renew(ids []uint64, access *etcdpb.LeaseAccess, now Now, reply *etcdpb.Reply) error {
	if len(ids) > MaxRenewals {
		return failure(etcdpb.Failure_MALFORMED)
	}
	for _, id := range ids {
		l, err := k.lease(int64(id))
		if err == nil {
			err = k.checkLease(int64(id), access)
		}
		switch {
		case err == nil:
			k.startTTL(int64(id), &l, k.timeOfRenewal(now))
		case errors.Is(err, errLeaseDenied):
			l.ttl = DeniedTTL
		case !errors.Is(err, errNoLease):
			return err
		}
		reply.Leases = append(reply.Leases, &etcdpb.LeaseResponse{ID: int64(id), TTL: l.ttl})
	}
	return nil
}

// attach adds a key to a lease, unless id is 0. It keeps the lease small enough to be revoked by
// one entry.
func (k *space) attach(id int64, key []byte) error {
	if id == 0 {
		return nil
	}
	l, err := k.lease(id)
	if err != nil {
		return err
	}
	l.keys++
	l.keyBytes += int64(len(key))
	if l.keys > int64(k.limits.Deleted) || l.keyBytes > int64(k.limits.Result) {
		return failure(etcdpb.Failure_LEASE_FULL)
	}
	k.set(attachedKey(id, key), present)
	k.setLease(id, &l)
	return nil
}

// detach removes a key from a lease, unless id is 0.
func (k *space) detach(id int64, key []byte) error {
	if id == 0 {
		return nil
	}
	l, err := k.lease(id)
	if err != nil {
		return err
	}
	l.keys--
	l.keyBytes -= int64(len(key))
	k.set(attachedKey(id, key), nil)
	k.setLease(id, &l)
	return nil
}

// attachedRange returns the bounds of the records that attach keys to a lease.
func attachedRange(id int64) (prefix, end string) {
	if id == -1 { // it sorts last
		return attachedKey(id, nil), kindDeadline
	}
	return attachedKey(id, nil), attachedKey(id+1, nil)
}

// keysOf returns the keys of a lease, in order.
func (k *space) keysOf(id int64, l *lease) (keys [][]byte, err error) {
	if l.keys == 0 {
		return nil, nil
	}
	prefix, end := attachedRange(id)
	err = k.scan(prefix, end, func(record string, _ []byte) (bool, error) {
		keys = append(keys, []byte(record[len(prefix):]))
		return true, nil
	})
	return keys, err
}

// revoke deletes a lease, and its keys in one revision (ETCD-4).
func (k *space) revoke(id int64) error {
	l, err := k.lease(id)
	if err != nil {
		return err
	}
	keys, err := k.keysOf(id, &l)
	t := k.begin()
	for i := 0; i < len(keys) && err == nil; i++ {
		c := change{key: keys[i]}
		if c.previous, err = k.head(c.key); err == nil {
			err = t.write(&c)
		}
	}
	t.finish()
	k.set(leaseKey(id), nil)
	k.set(deadlineKey(l.deadline, id), nil)
	k.leases--
	if k.leases == 0 {
		k.firstDeadline = never
	}
	return err
}

// expire revokes the leases that are due, in the order of their deadlines, until it has deleted
// about budget leases and keys.
func (k *space) expire(now Now, budget int) error {
	clock := k.time(now.Lease)
	if k.firstDeadline > clock {
		return nil
	}
	type entry struct{ deadline, id int64 }
	var first []entry
	err := k.scan(deadlineKey(k.firstDeadline, 0), kindMembers, func(record string, _ []byte) (bool, error) {
		first = append(first, entry{numberAt(record, 1), numberAt(record, 9)})
		return len(first) <= budget && first[len(first)-1].deadline <= clock, nil
	})
	left := int64(budget)
	for _, e := range first {
		k.firstDeadline = e.deadline
		if err != nil || e.deadline > clock || left <= 0 {
			break
		}
		keys := k.keys
		err = k.revoke(e.id)
		left -= 1 + keys - k.keys
	}
	return err
}

// timeToLive describes a lease. It reports a TTL of -1 if the lease does not exist.
func (k *space) timeToLive(req *etcdpb.LeaseRequest, now Now, reply *etcdpb.Reply) error {
	resp := &etcdpb.LeaseResponse{ID: req.ID, TTL: -1}
	reply.Leases = []*etcdpb.LeaseResponse{resp}
	l, err := k.lease(req.ID)
	if errors.Is(err, errNoLease) {
		return nil
	}
	// Some time has always passed, even if the lease time has not advanced.
	remaining := l.deadline - k.timeOfRenewal(now) - 1
	resp.TTL, resp.GrantedTTL = max(remaining, 0)/time.Second.Milliseconds(), l.ttl
	if req.Keys && err == nil {
		resp.Keys, err = k.keysOf(req.ID, &l)
	}
	return err
}

// listLeases returns the IDs of all leases, in the order of their deadlines.
func (k *space) listLeases(reply *etcdpb.Reply) error {
	return k.scan(deadlineKey(k.firstDeadline, 0), kindMembers, func(record string, _ []byte) (bool, error) {
		reply.Leases = append(reply.Leases, &etcdpb.LeaseResponse{ID: numberAt(record, 9)})
		return true, nil
	})
}
