package keyspace

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
)

// AbandonAfter is how long a replacement waits for its next step before it is discarded.
const AbandonAfter = time.Hour

// replaces reports whether a step belongs to a replacement (ETCD-16). l may be nil. A keyspace that
// has nothing to keep is loaded in place, so that its clients wait instead of finding it empty.
func (s *Set) replaces(k *space, l *etcdpb.Load) bool {
	if l == nil || s.Level < feature.LevelReplacement || malformedLoad(l) {
		return false
	}
	hasContents := k.load == 0 && !k.vacant()
	return k.replacedBy(l) || l.Step == etcdpb.Load_REPLACE && hasContents
}

func (k *space) replacedBy(l *etcdpb.Load) bool {
	return k.replacement != nil && k.replacement.load == int64(l.Id)
}

// otherSide returns the side that k does not use, as if nothing had been written to it.
func (s *Set) otherSide(k *space) *space {
	other := s.newSpace(k.name)
	side := len(k.prefix) - 1
	other.prefix[side] = (k.prefix[side] + 1) % sides
	return other
}

// applyReplacement executes a step of the replacement of a listed keyspace.
func (s *Set) applyReplacement(at int, l *etcdpb.Load, now Now, w Writer) error {
	k := s.all[at]
	if l.Step == etcdpb.Load_CANCEL {
		k.discardReplacement(w)
		return nil
	}
	if !k.replacedBy(l) {
		k.discardReplacement(w)
		k.replacement = s.otherSide(k)
		k.replacement.ignoreEngine() // This batch may have deleted that side.
		k.replacement.startAt(k.revisionAfterDrop())
		k.replacement.load = int64(l.Id)
	}
	next := k.replacement
	finishes := l.Step == etcdpb.Load_FINISH
	err := s.atomically(next, w, func() error {
		next.abandonAt = (now.Lease + AbandonAfter).Milliseconds()
		if err := next.applyLoad(l, now, w); err != nil || !finishes {
			return err
		}
		return next.succeed(k, now)
	})
	if err != nil || !finishes {
		return err
	}
	k.deleteRecords(w)
	next.cache = newRecordCache(s.cache)
	s.all[at] = next
	s.revisions++
	return nil
}

// succeed gives a finished replacement what outlives the contents of a keyspace.
func (k *space) succeed(old *space, now Now) error {
	// The old contents have been written to during the load (ETCD-1).
	if k.revision < old.revisionAfterDrop() {
		k.skipTo(old.revisionAfterDrop())
	}
	k.began = k.revision
	k.abandonAt = 0
	k.forgetCounts()
	if k.configured == 0 {
		k.settings = old.settings
	}
	k.enforceSettings(now)
	members, found, err := old.get(kindMembers)
	if found {
		k.set(kindMembers, append([]byte{}, members...))
	}
	return err
}

// beginAnew follows a drop, a step of a load in place, or a restore. It cannot be undone.
func (s *Set) beginAnew(k *space, w Writer) {
	if s.Level >= feature.LevelReplacement {
		k.began = k.revision
		k.discardReplacement(w)
	}
}

func (k *space) discardReplacement(w Writer) {
	if k.replacement != nil {
		k.replacement.deleteRecords(w)
		k.replacement = nil
	}
}

// deleteRecords deletes all records of one side. k must not be used afterwards.
func (k *space) deleteRecords(w Writer) { w.DeleteRange(k.engineKey(kindState), k.engineKey(kindEnd)) }

// abandonedAt returns the lease time at which the replacement is discarded.
func (k *space) abandonedAt() time.Duration {
	if k.replacement == nil {
		return never
	}
	return time.Duration(k.replacement.abandonAt) * time.Millisecond
}
