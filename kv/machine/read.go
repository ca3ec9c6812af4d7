package machine

import "time"

// The methods in this file read the state at the applied index, and do not change it.

// Applied returns the index and term of the last applied entry, or zeros if there is none.
func (m *Machine) Applied() (index, term uint64) { return m.store.meta.index, m.store.meta.term }

// Hash returns the state hash, which is equal on all replicas that have applied the same entries
// (MACH-8).
func (m *Machine) Hash() uint64 { return m.store.meta.hash }

// LogTime returns the highest timestamp of any applied command, in nanoseconds since the Unix
// epoch.
func (m *Machine) LogTime() int64 { return m.store.meta.logTime }

// Level returns the group's feature level.
func (m *Machine) Level() uint64 { return m.store.feature.level }

// ClusterID returns the ID of the group's cluster, or 0 below LevelClusterID.
func (m *Machine) ClusterID() uint64 { return m.store.feature.cluster }

// readable returns the reason why keys cannot be read, or nil.
func (m *Machine) readable() error {
	if m.failed == nil && m.Restoring() {
		return ErrRestoring
	}
	return m.failed
}

// Get reads a key. After a fatal error it returns that error, because the engine and the machine
// may disagree (mutant READ-11). During a restore it returns ErrRestoring.
func (m *Machine) Get(key []byte) (OpResult, error) {
	if err := m.readable(); err != nil {
		return OpResult{}, err
	}
	return m.store.fetch(nil, key)
}

// Scan returns, in ascending order, the pairs whose keys have the prefix and are greater than
// after. It stops at limit pairs, or once their keys and values add up to maxBytes. more reports
// whether other pairs follow. Like Get, it fails after a fatal error and during a restore.
func (m *Machine) Scan(prefix, after []byte, limit, maxBytes int) (pairs []Pair, more bool, err error) {
	if err := m.readable(); err != nil {
		return nil, false, err
	}
	return readPage(m.store.keys, m.engine.Scan, &Page{Prefix: prefix, From: after, Limit: limit, Bytes: maxBytes})
}

// TTL returns the remaining TTL of a key, like OpResult.TTL. It requires LevelExpiry.
func (m *Machine) TTL(key []byte) (time.Duration, error) {
	return m.expiries.ttlAfter(evaluated{}, key)
}

// LastDelete returns an index after which no key was deleted. After a restart it is the applied
// index.
func (m *Machine) LastDelete() uint64 { return m.store.lastDelete }

// Sessions returns the number of open sessions.
func (m *Machine) Sessions() int { return len(m.sessions.byID) }

// SeqUnused reports whether a session's sequence number has not been executed, and still can be.
func (m *Machine) SeqUnused(session, seq uint64) bool {
	s, _ := m.sessions.findUnused(session, seq)
	return s != nil
}

// Leases reports whether the leader has to advance the lease time.
func (m *Machine) Leases() LeaseState {
	return LeaseState{Any: m.expiries.any() || m.keyspaces.any(), Overdue: m.leases.overdue || m.keyspaces.overdue()}
}

// LeaseTime returns the lease time (MACH-15).
func (m *Machine) LeaseTime() time.Duration { return time.Duration(m.leases.clock) }

// ListLeases returns, in ascending order, up to limit unexpired leases whose IDs are greater than
// after. more reports whether other leases follow.
func (m *Machine) ListLeases(after uint64, limit int) (page []LeaseInfo, more bool, err error) {
	if err := m.readable(); err != nil {
		return nil, false, err
	}
	return m.leases.list(after, limit)
}

// Txns counts the unfinished transactions.
func (m *Machine) Txns() TxnState {
	return TxnState{len(m.participant.byIndex), len(m.coordinator.decisions), m.participant.ended}
}

// PendingTxns returns the transactions that are prepared in this partition, and the prepared
// transactions in other partitions that its commit decisions still list. Both are in log order.
func (m *Machine) PendingTxns() (prepared []PreparedTxn, decided []PreparedRef) {
	return m.participant.list(), m.coordinator.list()
}

// OldestPrepared returns the lowest log index of any prepared transaction, or MaxUint64 if there is
// none.
func (m *Machine) OldestPrepared() uint64 { return m.participant.oldestIndex() }

// ReadBlocked reports whether a prepared transaction will write the key if it commits. It may have
// committed already, so a linearizable read has to wait.
func (m *Machine) ReadBlocked(key []byte) bool { return m.participant.locks.isWritten(key) }

// ScanBlocked reports whether ReadBlocked is true for any key with the prefix.
func (m *Machine) ScanBlocked(prefix []byte) bool { return m.participant.locks.blocksScan(prefix) }

// Locks returns the key locks in ascending order of their keys.
func (m *Machine) Locks() []KeyLock { return m.participant.locks.list() }

// Restoring reports whether a restore has begun and not yet ended.
func (m *Machine) Restoring() bool { return m.restorer.versions.restoring() }

// RestoreID returns the ID of the group's last restore, or 0 if there was none.
func (m *Machine) RestoreID() uint64 { return m.restorer.versions.restoreID }

// Newest returns a version that is at least as high as the version of every key, including deleted
// keys, and lower than the version of every later write.
func (m *Machine) Newest() uint64 { return m.restorer.versions.at(m.store.meta.index) }

// VersionBase returns the current version base: the difference between the version of a write and
// its log index.
func (m *Machine) VersionBase() uint64 { return m.Newest() - m.store.meta.index }

// VersionBases returns the version bases of all applied entries.
func (m *Machine) VersionBases() VersionBases { return VersionBases{*m.restorer.versions} }
