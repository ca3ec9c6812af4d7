package keyspace

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// horizonDelay is how long the horizon lags behind a compaction, in milliseconds.
const horizonDelay = 2000

// firstWatchable returns the first revision at which a new watch may start.
func (s *state) firstWatchable() int64 { return max(s.compacted, s.horizon) }

// sweeping reports whether there are changes below the horizon that no sweep has passed.
func (s *state) sweeping() bool { return s.swept.revision < s.horizon }

// releasing reports whether the changes at the horizon may still have their previous values.
func (s *state) releasing() bool {
	return s.upgraded && s.horizon > 0 && max(s.swept.revision, s.released.revision) <= s.horizon
}

// compacting reports whether an earlier compaction is still to take effect.
func (s *state) compacting() bool { return s.horizonAt != never || s.sweeping() || s.releasing() }

func (k *space) compact(revision int64, now Now) error {
	switch {
	case revision <= k.compacted:
		return failure(etcdpb.Failure_COMPACTED)
	case revision > k.revision:
		return failure(etcdpb.Failure_FUTURE_REVISION)
	}
	k.compactTo(revision, now)
	return nil
}

func (k *space) compactTo(revision int64, now Now) {
	k.compacted = max(k.compacted, revision)
	k.scheduleHorizon(now)
}

func (k *space) compactOlderHalf(now Now) { k.compactTo((k.firstWatchable()+k.revision+1)/2, now) }

// scheduleHorizon lets the horizon follow the compacted revision, unless it is about to move.
func (k *space) scheduleHorizon(now Now) {
	if k.horizonAt == never && k.horizon < k.compacted {
		k.nextHorizon, k.horizonAt = k.compacted, k.time(now.Lease)+horizonDelay
	}
}

// compactIfLarge compacts the older half of the revisions if the history exceeds its limit, and no
// earlier compaction is still to take effect (ETCD-5).
func (k *space) compactIfLarge(now Now) {
	if k.retention != 0 && k.quota != 0 {
		return // The operator has said how much room the retained history may take.
	}
	if k.historyBytes > k.limits.History && !k.compacting() {
		k.compactOlderHalf(now)
	}
}

// sweep passes the next changes below the horizon, and deletes the records that they have made
// obsolete. The changes at the horizon stay, so a watch from there sees its deletions (ETCD-3).
func (k *space) sweep(now Now, budget int) error {
	if k.horizonAt <= k.time(now.Lease) {
		k.horizon, k.horizonAt = k.nextHorizon, never
		k.scheduleHorizon(now)
	}
	if !k.sweeping() {
		return nil
	}
	// Writes can be far more frequent than sweeps, so each one adds to the budget (ETCD-5).
	paid := min(k.debt, int64(k.limits.Deleted))
	passed, end, err := k.nextChanges(k.swept, position{revision: k.horizon}, int64(budget)+2*paid)
	for i := 0; i < len(passed) && err == nil; i++ {
		err = k.forget(&passed[i])
	}
	k.swept, k.debt = end, k.debt-paid
	if !k.sweeping() {
		k.debt = 0
	}
	return err
}

// nextChanges returns at most limit changes in [from, to) without their values, and where they end.
func (k *space) nextChanges(from, to position, limit int64) (changes []change, end position, err error) {
	end = to
	err = k.scan(from.key(), to.key(), func(record string, value []byte) (bool, error) {
		c, err := decodeChange(record, value)
		if int64(len(changes)) == limit {
			end = c.head.at
			return false, err
		}
		c.key = bytes.Clone(c.key)
		c.value = nil
		changes = append(changes, c)
		return true, err
	})
	return changes, end, err
}

// releaseAtHorizon deletes the next values that the changes at the horizon have replaced. No read
// can return them, and they may be all that a client has compacted for.
func (k *space) releaseAtHorizon(budget int) error {
	if k.sweeping() || !k.releasing() {
		return nil
	}
	if k.released.compare(k.swept) < 0 {
		k.released = k.swept
	}
	passed, end, err := k.nextChanges(k.released, position{revision: k.horizon + 1}, int64(budget))
	for i := range passed {
		k.release(&passed[i])
	}
	k.released = end
	return err
}

// release deletes the value that a change has replaced. Its other records no longer count either:
// only a later revision can free them, and a full keyspace would never get one (ETCD-9).
func (k *space) release(c *change) {
	k.historyBytes -= c.garbage()
	if c.previous.exists() {
		k.set(c.previous.at.key(), nil)
	}
}

// forget deletes the version that a change has replaced, and the change itself if it is a deletion.
func (k *space) forget(c *change) error {
	if c.head.at.compare(k.released) >= 0 {
		k.release(c)
	}
	if c.previous.exists() {
		k.set(replacedKey(c.key, c.head.at.revision), nil)
	}
	if c.head.exists() {
		return nil
	}
	k.set(c.head.at.key(), nil)
	return k.forgetTombstone(c)
}

// maxNarrowedKeys bounds the keys that narrow examines, to a small part of the cost of a page.
const maxNarrowedKeys = pageRecords / 8

// narrow returns the part of the history in [from, to) that a request has to scan. If one revision
// changes many keys, the watches of a few keys must not each read all of it (ETCD-6).
func (k *space) narrow(req *etcdpb.ChangesRequest, from, to position) (first, end position, err error) {
	if len(req.Key) == 0 {
		return from, to, nil
	}
	heads, more, err := k.headsAndTombstones(req.Key, req.RangeEnd, maxNarrowedKeys, 0)
	if err != nil || more != nil {
		return from, to, err
	}
	heads = slices.DeleteFunc(heads, func(h keyHead) bool { return h.at.compare(from) < 0 })
	if len(heads) == 0 {
		return from, from, nil
	}
	byPosition := func(a, b keyHead) int { return a.at.compare(b.at) }
	end = slices.MaxFunc(heads, byPosition).at
	end.index++
	for _, h := range heads {
		if once, err := k.changedOnce(h, from.revision); err != nil || !once {
			return from, end, err
		}
	}
	return slices.MinFunc(heads, byPosition).at, end, nil
}

// changedOnce reports whether the newest change of a key is its only one from a revision on. Any
// other change has replaced a version, or has written one that was replaced.
func (k *space) changedOnce(newest keyHead, from int64) (once bool, err error) {
	if loaded, err := k.followsLoadedDeletion(newest, from); err != nil || loaded {
		return false, err
	}
	once = true
	err = k.scan(replacedKey(newest.key, from), replacedKey(newest.key, never), func(record string, value []byte) (bool, error) {
		var old head
		err := decodeNumbers(record, value, old.fields())
		once = old.at.revision < from && record == replacedKey(newest.key, newest.at.revision)
		return false, err
	})
	return once, err
}
