package machine

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// The methods in this file change the state without a log entry. They are for disaster recovery
// (kv/recovery), which works on one replica of a stopped node and later copies all other replicas
// of the group from it. Their changes are durable after a Flush.

// SetCluster moves the group to another cluster, and raises its feature level to at least level,
// which must be LevelClusterID or higher.
func (m *Machine) SetCluster(cluster, level uint64) error {
	if m.failed != nil {
		return m.failed
	}
	m.store.begin()
	err := m.setFeature(featureState{level: max(level, m.Level()), cluster: cluster})
	if err == nil {
		err = m.store.applyBatch()
	}
	m.expiries.endBatch()
	if err != nil {
		return m.fail(fmt.Errorf("change the cluster: %w", err))
	}
	return nil
}

// RaiseVersions makes the versions of all later writes exceed floor, like CmdRaiseVersions. It
// requires LevelBounds.
func (m *Machine) RaiseVersions(floor uint64) error {
	switch {
	case m.failed != nil:
		return m.failed
	case m.Level() < feature.LevelBounds || floor > MaxRestoreBase:
		return fmt.Errorf("machine: partition %d: cannot raise versions to %d at feature level %d", m.Group(), floor, m.Level())
	}
	if err := m.restorer.raiseOffline(floor); err != nil {
		return m.fail(fmt.Errorf("raise the versions: %w", err))
	}
	return nil
}

// RaiseRevisions gives the keyspaces the revisions of a new cluster (ETCD-7). now is the time in
// microseconds since 1970. Below LevelKeyspaces it does nothing.
func (m *Machine) RaiseRevisions(now uint64) error {
	if m.failed != nil || m.Level() < feature.LevelKeyspaces {
		return m.failed
	}
	m.store.begin()
	err := m.keyspaces.raise(now, 0)
	if err == nil {
		err = m.store.applyBatch()
	}
	m.keyspaces.EndBatch()
	if err != nil {
		return m.fail(fmt.Errorf("raise the revisions of keyspaces: %w", err))
	}
	return nil
}
