package keyspace

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// startAt moves a keyspace without a history to a revision.
func (s *state) startAt(revision int64) {
	s.revision = revision
	s.compacted = revision
	s.swept = position{revision: revision + 1}
	s.horizon = revision + 1
	if s.upgraded {
		s.horizon = revision // ETCD-11
	}
}

// revisionAfterDrop returns the revision of the keyspace once it has been emptied. The next
// revision stands for the deletions, so watches that need it end as compacted. An upgraded keyspace
// takes one more, at which new watches can start (ETCD-11).
func (s *state) revisionAfterDrop() int64 {
	if s.upgraded {
		return s.revision + 2
	}
	return s.revision + 1
}

// reset deletes all keys and leases, and the history.
func (k *space) reset(revision int64, w Writer) {
	k.clear(w, k.upgraded)
	k.state = state{horizonAt: never, firstDeadline: never, upgraded: k.upgraded, settings: k.settings}
	k.startAt(revision)
	k.forgetCounts()
}

// vacant reports whether a load may begin without replacing anything.
func (s *state) vacant() bool { return s.keys == 0 && s.leases == 0 }

// Vacant reports whether no keyspace has a key or a lease.
func (s *Set) Vacant() bool {
	return !slices.ContainsFunc(s.all, func(k *space) bool { return !k.vacant() })
}

func malformedLoad(l *etcdpb.Load) bool {
	return l.Id == 0 || l.Step != etcdpb.Load_ADD && len(l.Records) > 0
}

// applyLoad executes a step of a load. Each step may be repeated until the load has finished.
func (k *space) applyLoad(l *etcdpb.Load, now Now, w Writer) error {
	begins := l.Step == etcdpb.Load_BEGIN || l.Step == etcdpb.Load_REPLACE
	switch {
	case malformedLoad(l):
		return failure(etcdpb.Failure_MALFORMED)
	case k.load == int64(l.Id):
	case !begins:
		return failure(etcdpb.Failure_OTHER_LOAD)
	case l.Step == etcdpb.Load_BEGIN && k.load == 0 && !k.vacant():
		return failure(etcdpb.Failure_NOT_EMPTY)
	default:
		revision := k.revisionAfterDrop()
		if k.load != 0 {
			revision = k.revision // No client has seen it, and a repeated load must end at the same revision.
		}
		if k.upgraded && k.revision == 1 {
			revision = 1 // No key was ever written, so the keyspace can take any revision of etcd.
		}
		k.reset(revision, w)
		k.load = int64(l.Id)
	}
	for _, r := range l.Records {
		if err := k.loadRecord(r); err != nil {
			return err
		}
	}
	if l.Step == etcdpb.Load_FINISH {
		k.finishLoad(now)
	}
	return nil
}

// maxRevision bounds loaded revisions, so that none overflows.
const maxRevision = 1 << 62

// CheckLoaded returns an error if no keyspace can load a record.
func CheckLoaded(r *etcdpb.Record) error {
	switch kv, l := r.Kv, r.Lease; {
	case max(r.Revision, kv.GetModRevision(), kv.GetVersion()) > maxRevision:
		return fmt.Errorf("revisions and versions must not exceed %d", int64(maxRevision))
	case l != nil && (l.ID == 0 || l.TTL > maxTTL):
		return fmt.Errorf("a lease needs an ID, and a TTL of at most %d seconds", int64(maxTTL))
	case kv == nil:
	case len(kv.Key) == 0 || len(kv.Key) > MaxKey:
		return fmt.Errorf("the key %.100q has %d bytes, but must have 1 to %d", kv.Key, len(kv.Key), MaxKey)
	case len(kv.Value) > MaxRequest:
		return fmt.Errorf("the value of %.100q has %d bytes, more than %d", kv.Key, len(kv.Value), MaxRequest)
	case kv.Version <= 0 || kv.CreateRevision <= 0 || kv.ModRevision < kv.CreateRevision:
		return fmt.Errorf("the key %.100q needs a version, a create_revision, and a mod_revision that is not lower", kv.Key)
	}
	return nil
}

func (k *space) loadRecord(r *etcdpb.Record) error {
	if CheckLoaded(r) != nil || !k.upgraded && len(r.Kv.GetValue()) > DefaultRequest {
		return failure(etcdpb.Failure_MALFORMED)
	}
	kv := r.Kv
	if revision := max(r.Revision, kv.GetModRevision()); revision > k.revision {
		k.startAt(revision)
	}
	if k.upgraded {
		if err := k.configure(r.Quota, r.RetentionMs); err != nil {
			return err
		}
	}
	if r.Lease != nil {
		// The time of the keyspace stands at 0 until the load has finished.
		if err := k.addLease(r.Lease, 0); !errors.Is(err, failure(etcdpb.Failure_LEASE_EXISTS)) {
			return err
		}
	}
	if r.Deleted != nil && k.upgraded {
		return k.loadDeletion(r.Deleted)
	}
	if kv == nil {
		return nil
	}
	if old, err := k.head(kv.Key); err != nil || old.exists() {
		return err
	}
	k.loaded++
	return k.store(&change{
		key: kv.Key, value: kv.Value,
		head: head{at: position{kv.ModRevision, k.loaded}, create: kv.CreateRevision, version: kv.Version, lease: kv.Lease},
	})
}

// loadDeletion adds a deletion of the current revision, at which a watch can start (ETCD-3).
func (k *space) loadDeletion(kv *etcdpb.KeyValue) error {
	if kv.ModRevision != k.revision || len(kv.Key) == 0 || len(kv.Key) > MaxKey {
		return nil
	}
	known, _, err := k.headsAndTombstones(kv.Key, nil, 1, 0)
	if err != nil || known[0].head != (head{}) {
		return err
	}
	k.loaded++
	c := &change{key: kv.Key, head: head{at: position{k.revision, k.loaded}}}
	err = k.store(c)
	k.bury(keyHead{c.key, c.head})
	// The revision now has records that a sweep must delete, as after a compaction.
	k.swept = position{revision: k.revision}
	return err
}

// finishLoad opens the keyspace to clients, and starts the TTLs of its leases.
func (k *space) finishLoad(now Now) { k.load, k.loaded, k.origin = 0, 0, k.timeOfRenewal(now) }
