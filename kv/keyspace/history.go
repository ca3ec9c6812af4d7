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

func (k *space) compact(revision int64, now Now) error {
	switch {
	case revision <= k.compacted:
		return failure(etcdpb.Failure_COMPACTED)
	case revision > k.revision:
		return failure(etcdpb.Failure_FUTURE_REVISION)
	}
	k.compacted = revision
	k.scheduleHorizon(now)
	return nil
}

// scheduleHorizon lets the horizon follow the compacted revision, unless it is about to move.
func (k *space) scheduleHorizon(now Now) {
	if k.horizonAt == never && k.horizon < k.compacted {
		k.nextHorizon, k.horizonAt = k.compacted, k.time(now.Lease)+horizonDelay
	}
}

// compactIfLarge compacts the older half of the revisions if the history exceeds its limit, and no
// earlier compaction is still to take effect (ETCD-5).
func (k *space) compactIfLarge(now Now) {
	if k.historyBytes > k.limits.History && k.horizonAt == never && !k.sweeping() {
		k.compacted = max(k.compacted, (k.firstWatchable()+k.revision+1)/2)
		k.scheduleHorizon(now)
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
	left, end := int64(budget)+2*paid, position{revision: k.horizon}
	var passed []change
	err := k.scan(k.swept.key(), end.key(), func(record string, value []byte) (bool, error) {
		c, err := decodeChange(record, value)
		if int64(len(passed)) == left {
			end = c.head.at
			return false, err
		}
		c.key, c.value = bytes.Clone(c.key), nil
		passed = append(passed, c)
		return true, err
	})
	for i := 0; i < len(passed) && err == nil; i++ {
		err = k.forget(&passed[i])
	}
	k.swept, k.debt = end, k.debt-paid
	if !k.sweeping() {
		k.debt = 0
	}
	return err
}

// forget deletes the version that a change has replaced, and the change itself if it is a deletion.
func (k *space) forget(c *change) error {
	k.historyBytes -= c.garbage()
	if c.previous.exists() {
		k.set(c.previous.at.key(), nil)
		k.set(replacedKey(c.key, c.head.at.revision), nil)
	}
	if c.head.exists() {
		return nil
	}
	k.set(c.head.at.key(), nil)
	newest, err := k.head(c.key)
	if newest == c.head {
		k.set(headKey(c.key), nil)
	}
	return err
}

// maxNarrowedKeys bounds the keys that narrow examines, to a small part of the cost of a page.
const maxNarrowedKeys = pageRecords / 8

// narrow returns the part of the history in [from, to) that a request has to scan. If one revision
// changes many keys, the watches of a few keys must not each read all of it (ETCD-6).
func (k *space) narrow(req *etcdpb.ChangesRequest, from, to position) (first, end position, err error) {
	if len(req.Key) == 0 {
		return from, to, nil
	}
	heads, more, err := k.heads(req.Key, req.RangeEnd, maxNarrowedKeys)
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
	once = true
	err = k.scan(replacedKey(newest.key, from), replacedKey(newest.key, never), func(record string, value []byte) (bool, error) {
		var old head
		err := decodeNumbers(record, value, old.fields())
		once = old.at.revision < from && record == replacedKey(newest.key, newest.at.revision)
		return false, err
	})
	return once, err
}

// changes reads a page of the history. It ends between two revisions, unless one of them fills it
// twice.
func (k *space) changes(req *etcdpb.ChangesRequest, size int, reply *etcdpb.Reply) error {
	from := position{req.From.GetRevision(), int64(req.From.GetIndex())}
	if from.revision < max(k.horizon, 1) {
		return failure(etcdpb.Failure_COMPACTED)
	}
	reply.Next = req.From
	if from.revision > k.revision {
		return nil
	}
	span := Span{}
	if len(req.Key) > 0 {
		span = SpanOf(req.Key, req.RangeEnd)
	}
	var previous []head
	// passed is the size of all changes that were examined, and bytes that of the selected ones.
	next, examined, passed, selected := position{revision: k.revision + 1}, 0, 0, 0
	first, end, err := k.narrow(req, from, next)
	if err != nil {
		return err
	}
	err = k.scan(first.key(), end.key(), func(record string, value []byte) (bool, error) {
		c, err := decodeChange(record, value)
		pages := max(examined/size, passed/(16*pageBytes), selected/pageBytes)
		if pages > 1 || pages > 0 && c.head.at.index == 0 {
			next = c.head.at
			return false, err
		}
		examined, passed = examined+1, passed+len(value)
		if !span.Contains(c.key) {
			return true, err
		}
		event := &etcdpb.Event{Kv: c.head.keyValue(bytes.Clone(c.key), bytes.Clone(c.value))}
		if !c.head.exists() {
			event.Type = etcdpb.Event_DELETE
		}
		if !req.PrevKv {
			c.previous = head{}
		}
		reply.Events, previous = append(reply.Events, event), append(previous, c.previous)
		selected += len(value) + int(c.previous.size)
		return true, err
	})
	for i, event := range reply.Events {
		if err == nil && previous[i].exists() {
			event.PrevKv, err = k.withValue(event.Kv.Key, previous[i])
		}
	}
	reply.Next = &etcdpb.Position{Revision: next.revision, Index: uint32(next.index)}
	return err
}
