package machine

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"
)

// sweep is the progress of one CmdAdvanceLeaseTime in deleting expired keys.
type sweep struct {
	// index is the log index of the command.
	index uint64
	// budget is the number of attachments that it may still process.
	budget int
	// skipped is set if it has left a key or a lease for later because of a prepared transaction.
	skipped bool
	deleted []Change
}

// sweepCursor says that there are no attachments between the trigger from and the engine key next.
// Without it, each sweep would step over the tombstones that all earlier sweeps left in the engine.
// It is not replicated, because it does not change what a sweep finds.
type sweepCursor struct {
	from trigger
	next []byte
}

// advance executes CmdAdvanceLeaseTime, the only command that lets lease time pass and that deletes
// expired leases and keys.
func (t *expiryTable) advance(c *Command, res *Result) error {
	t.leases.advanceClock(c.Seq)
	s := sweep{index: res.Index, budget: t.leases.sweepBudget(c)}
	if s.budget == 0 {
		return nil
	}
	err := t.sweepLeases(&s)
	if err == nil && s.budget > 0 {
		err = t.sweepDeadlines(&s)
	}
	t.leases.limits.Observer.If(limit.Sweep, s.budget == 0)
	t.leases.overdue = s.budget == 0 || s.skipped
	if len(s.deleted) > 0 {
		deleted := s.deleted
		res.Changes = &deleted
	}
	return err
}

// sweepLeases deletes the keys of expired leases, and each such lease once it has no keys left and
// no prepared transaction can give it another one.
func (t *expiryTable) sweepLeases(s *sweep) error {
	for _, id := range t.leases.queue.due(t.leases.clock) {
		complete, err := t.sweepRange(s, &t.leaseCursor, trigger(id), trigger(id)+1)
		if err != nil || s.budget == 0 {
			return err
		}
		if t.leases.pinned[id] > 0 {
			s.skipped = true
		} else if complete {
			t.leases.remove(id)
		}
	}
	return nil
}

// sweepDeadlines deletes the keys whose TTL has run out.
func (t *expiryTable) sweepDeadlines(s *sweep) error {
	if t.nextDeadline > t.leases.clock {
		return nil
	}
	end := trigger(t.leases.clock) + 1
	complete, err := t.sweepRange(s, &t.deadlineCursor, trigger(t.nextDeadline), end)
	if complete {
		t.nextDeadline, err = t.firstDeadline(end)
	}
	return err
}

// sweepRange deletes the attachments with triggers in [lo, hi), and their keys unless those were
// overwritten. It stops when the budget is used up, and skips keys that a prepared transaction has
// locked. complete reports whether neither happened.
func (t *expiryTable) sweepRange(s *sweep, cursor *sweepCursor, lo, hi trigger) (complete bool, err error) {
	type attachment struct{ engineKey, value []byte }
	var due []attachment
	end := t.store.keys.attachment(nil, hi, nil)
	if hi == 0 { // wrapped around after the highest lease ID
		end = t.store.keys.key(nil, kindAttachment+1)
	}
	if cursor.from != lo {
		*cursor = sweepCursor{from: lo, next: t.store.keys.attachment(nil, lo, nil)}
	}
	err = t.store.scanRecords(cursor.next, end, func(key, value []byte) bool {
		due = append(due, attachment{slices.Clone(key), slices.Clone(value)})
		s.budget--
		return s.budget > 0
	})
	if err != nil {
		return false, fmt.Errorf("look for expired keys: %w", err)
	}
	complete = s.budget > 0
	skipped := false
	for _, a := range due {
		key, e := decodeAttachment(a.engineKey[kindLen:], a.value)
		if t.locks.isLocked(key) {
			complete, skipped, s.skipped = false, true, true
			continue
		}
		if !skipped {
			cursor.next = a.engineKey
		}
		t.store.deleteRecord(a.engineKey)
		current, err := t.store.read(key)
		if err != nil {
			return false, err
		}
		if err := t.unindex(key, e.version); err != nil {
			return false, err
		}
		if current.Found && current.Version == e.version {
			t.store.delete(key)
			s.deleted = append(s.deleted, Change{Index: s.index, Key: key, Version: t.versions.at(s.index), Deleted: true})
		}
	}
	return complete, nil
}
