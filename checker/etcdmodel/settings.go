package etcdmodel

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// settings has the quota and the retention time, and what follows from them.
type settings struct {
	quota     int64
	retention time.Duration
	// retainedSince is when the retention time was last set.
	retainedSince time.Duration
	// outdated is the revision that the retention time must have compacted by now.
	outdated int64
	full     bool
}

func (m *Model) configure(c *etcdpb.Command) etcdpb.Failure {
	if m.old || c.GetQuota() < 0 || c.GetRetentionMs() < 0 {
		return etcdpb.Failure_MALFORMED
	}
	if c.Quota != nil {
		m.quota = *c.Quota
	}
	if c.RetentionMs != nil {
		m.retention = time.Duration(*c.RetentionMs) * time.Millisecond
		m.retainedSince = m.now
	}
	return etcdpb.Failure_SUCCESS
}

// noteOutdated is called when the store has had the chance to compact (ETCD-10).
func (m *Model) noteOutdated() {
	limit := m.retention*9/8 + m.margin + time.Millisecond
	for r := max(m.compacted, m.first) + 1; r <= m.Revision() && m.retention != 0; r++ {
		if m.now-max(m.history[r-m.first].written, m.retainedSince) >= limit {
			m.outdated = r
		}
	}
}

// Follow checks the summary of the real keyspace after a command or after Advance. The model does
// not predict when a keyspace with settings compacts itself, or how fast that frees space. It
// checks that the rules allow what has happened, and continues from there.
func (m *Model) Follow(s *etcdpb.Summary) error {
	want := &etcdpb.Summary{
		Name: s.Name, Revision: m.Revision(), Leases: int64(len(m.leases)), Quota: m.quota, RetentionMs: m.retention.Milliseconds(),
		Compacted: min(max(s.Compacted, m.compacted, m.outdated), m.Revision()),
	}
	for _, kv := range m.newest().keys {
		want.Keys++
		want.Bytes += int64(len(kv.Key) + len(kv.Value))
	}
	least, _ := m.historySize(want.Compacted + 1)
	want.HistoryBytes = max(s.HistoryBytes, least)
	want.Full = m.quota != 0 && want.Bytes+want.HistoryBytes >= m.quota
	if !proto.Equal(s, want) {
		return fmt.Errorf("the summary is {%v}, but the model has {%v}", s, want)
	}
	m.full = s.Full
	if s.Compacted == max(m.compacted, 0) {
		return nil
	}
	age := m.now - m.history[s.Compacted-m.first].written - m.margin
	expired := m.retention != 0 && age >= m.retention
	crowded := s.Bytes < m.quota && 4*s.HistoryBytes >= 3*(m.quota-s.Bytes)
	if !expired && !crowded {
		return fmt.Errorf("the keyspace {%v} has compacted itself at a revision that is only %v old", s, age)
	}
	m.compacted = s.Compacted
	return nil
}

// CheckIdle checks the summary of a real keyspace that has finished its background work.
func (m *Model) CheckIdle(s *etcdpb.Summary) error {
	kept := m.compacted + 1
	if m.old {
		kept--
	}
	switch _, most := m.historySize(kept); {
	case s.HistoryBytes > most:
		return fmt.Errorf("the keyspace {%v} has not freed its history, of which at most %d bytes can be read", s, most)
	case s.Full && s.Bytes < s.Quota:
		return fmt.Errorf("the keyspace {%v} stays full, although a compaction would help", s)
	case m.retention != 0 && max(m.compacted, 1) < m.Revision():
		return fmt.Errorf("the keyspace {%v} keeps its history forever", s)
	}
	return nil
}

// historySize bounds the size of what was replaced or deleted from a revision on.
func (m *Model) historySize(from int64) (least, most int64) {
	const maxOverhead, maxKeyCopies = 128, 4
	for _, r := range m.history[max(from-m.first, 0):] {
		for _, e := range r.events {
			if old := e.PrevKv; old != nil {
				least += int64(len(old.Key) + len(old.Value))
				most += int64(maxOverhead + maxKeyCopies*len(old.Key) + len(old.Value))
			}
		}
	}
	return least, most
}
