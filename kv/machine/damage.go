package machine

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// ErrDamaged is wrapped by errors about engine records that no machine could have written. The
// replica has lost durable state, and must be rebuilt from the rest of its group.
var ErrDamaged = errors.New("machine: the engine's records are damaged")

// rebuildAdvice ends the message of an error that an operator has to act on. The replica may be
// the last copy, so it must not be deleted.
const rebuildAdvice = "keep the data directory, and run `holdfast check data` on it, which says how to rebuild the replica"

// damageError wraps ErrDamaged without adding its text to the message.
type damageError struct{ err error }

func (e *damageError) Error() string   { return e.err.Error() }
func (e *damageError) Unwrap() []error { return []error{e.err, ErrDamaged} }

func damagef(format string, args ...any) error {
	return &damageError{fmt.Errorf(format, args...)}
}

// Unreadable returns a machine in place of one that Open could not load because of damage. It is
// empty and has failed with that error, until Reload succeeds.
func Unreadable(group raft.GroupID, owner raft.ReplicaID, engine env.Engine, limits Limits, damage error) *Machine {
	empty, _ := loadState(emptyEngine{engine}, layout{group: group}, &limits) // It reads no record.
	return &Machine{state: empty, engine: engine, owner: owner, failed: damage}
}

// emptyEngine hides all records of an engine.
type emptyEngine struct{ env.Engine }

func (emptyEngine) Get([]byte) ([]byte, bool, error)                 { return nil, false, nil }
func (emptyEngine) Scan(_, _ []byte, _ func(_, _ []byte) bool) error { return nil }

// Reload revives a machine that has failed because it could not read a record. The machine returns
// to the state of its last batch, which may be beyond the last entry that it has reported.
func (m *Machine) Reload() error {
	ended := m.participant.ended
	if err := m.load(m.Group(), m.limits); err != nil {
		m.failed = err
		return err
	}
	m.failed = nil
	m.participant.ended = ended + 1 // any key lock may have been released
	if m.cache != nil {
		m.useCache(m.cache)
	}
	if m.observer != nil {
		m.observer.Loaded(m)
	}
	return nil
}
