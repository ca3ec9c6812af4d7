package machine

import (
	"fmt"
	"maps"
)

// Usage is what a machine holds. It is measured by walking the state, so it does not depend on the
// running totals by which the machine enforces its limits.
type Usage struct {
	Sessions, SavedResults int
	// SavedBytes is the size of the saved results that are in memory, and LargeBytes the size of
	// those that count against Limits.GroupResultValues.
	SavedBytes, LargeBytes int
	// PreparedBytes is the size of the operations of the prepared transactions, and
	// PreparedReadBytes the size of the values in their results.
	Prepared, PreparedBytes, PreparedReadBytes int
	Leases                                     int
	// LockQueues and LockQueueBytes describe the index of the queues of distributed locks.
	LockQueues, LockQueueBytes int
	KeyCountBytes              int
	// LeasesByUser is nil if no lease belongs to a user.
	LeasesByUser map[string]int
}

// Usage measures what the machine holds. It takes time in proportion to that, and is meant for
// tests. The error reports a running total that differs from the measurement.
func (m *Machine) Usage() (u Usage, err error) {
	t, p := m.sessions, m.participant
	for s := t.oldest; s != nil; s = s.newer {
		u.Sessions++
		u.SavedResults += len(s.saved)
		for i := range s.saved {
			u.SavedBytes += len(s.saved[i].encoded)
			u.LargeBytes += s.saved[i].largeBytes
		}
	}
	for _, txn := range p.byIndex {
		u.Prepared++
		u.PreparedBytes += txn.size
		u.PreparedReadBytes += txn.readBytes
	}
	for _, l := range m.leases.byID {
		u.Leases++
		if l.user == "" {
			continue
		}
		if u.LeasesByUser == nil {
			u.LeasesByUser = map[string]int{}
		}
		u.LeasesByUser[l.user]++
	}
	u.KeyCountBytes = m.keyspaces.MeasureCounts()
	queues := &m.store.queues
	u.LockQueues, u.LockQueueBytes = queues.measure()
	switch {
	case len(queues.byPrefix) != u.LockQueues || queues.bytes != u.LockQueueBytes:
		err = fmt.Errorf("the index counts %d lock queues with %d bytes, but holds %+v", len(queues.byPrefix), queues.bytes, u)
	case len(t.byID) != u.Sessions || t.results != u.SavedResults || t.inlineBytes != u.SavedBytes || t.largeBytes != u.LargeBytes:
		err = fmt.Errorf("the session table counts %d sessions and %d results with %d bytes in memory and %d large bytes, but holds %+v",
			len(t.byID), t.results, t.inlineBytes, t.largeBytes, u)
	case len(p.byID) != u.Prepared || p.bytes != u.PreparedBytes || p.readBytes != u.PreparedReadBytes:
		err = fmt.Errorf("the participant counts %d transactions with %d bytes that have read %d bytes, but holds %+v",
			len(p.byID), p.bytes, p.readBytes, u)
	case !maps.Equal(m.leases.byUser, u.LeasesByUser):
		err = fmt.Errorf("the lease table counts the leases of users as %v, but holds %v", m.leases.byUser, u.LeasesByUser)
	case m.failed == nil:
		err = queues.verify(m.store)
	}
	return u, err
}

// LargeResult describes a saved result that counts against the limits of MACH-19.
type LargeResult struct {
	Session, Seq uint64
	// Index is the index of the entry that executed the command.
	Index uint64
	Bytes int
}

// LargeResults returns the large saved results, session by session and in the order of their
// sequence numbers. It is meant for tests.
func (m *Machine) LargeResults() (all []LargeResult) {
	for s := m.sessions.oldest; s != nil; s = s.newer {
		for i := range s.saved {
			if r := &s.saved[i]; r.largeBytes > 0 {
				all = append(all, LargeResult{s.id, r.seq, r.index, r.largeBytes})
			}
		}
	}
	return all
}
