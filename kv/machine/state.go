package machine

import (
	"errors"

	"github.com/holdfastdb/holdfast/kv/env"
)

// state is the replicated state of a partition, divided into components. Each one owns its
// in-memory state and its engine records, and writes them through the store. Installing a Raft
// snapshot replaces all components at once.
type state struct {
	limits      *Limits
	store       *store
	sessions    *sessionTable
	leases      *leaseTable
	expiries    *expiryTable
	executor    *executor
	participant *participant
	coordinator *coordinator
	restorer    *restorer
	keyspaces   *keyspaceTable
}

// useCache makes the components keep rows in empty views of a cache.
func (s *state) useCache(c env.RowCache) {
	s.store.rows = c.View()
	s.keyspaces.UseCache(c)
}

// loadState connects the components, and loads everything but the user's keys from an image.
func loadState(engine env.Engine, image layout, limits *Limits) (state, error) {
	store, err := openStore(engine, image, limits.MaxLevel)
	if err != nil {
		return state{}, err
	}
	// Only the restorer changes versions, and only the participant changes locks.
	versions, locks := &versionState{}, newKeyLocks()
	if *versions, err = readVersionState(engine, image); err != nil {
		return state{}, err
	}
	s := state{limits: limits, store: store}
	s.sessions = newSessionTable(store, limits, versions)
	s.leases = newLeaseTable(store, limits)
	s.expiries = newExpiryTable(store, s.leases, locks, versions)
	s.executor = &executor{
		store: store, limits: limits, versions: versions, locks: locks, leases: s.leases, expiries: s.expiries,
	}
	s.participant = newParticipant(store, limits, versions, locks, s.executor)
	s.coordinator = newCoordinator(store, s.sessions, s.executor)
	s.keyspaces = &keyspaceTable{store: store, leases: s.leases}
	s.restorer = &restorer{
		store: store, versions: versions, expiries: s.expiries, keyspaces: s.keyspaces,
		sessions: s.sessions, participant: s.participant, coordinator: s.coordinator,
	}
	return s, errors.Join(s.sessions.load(), s.leases.load(), s.expiries.load(), s.participant.load(), s.coordinator.load(), s.keyspaces.load(limits))
}
