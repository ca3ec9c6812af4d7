package replica

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// ErrDamaged means that a replica's log and state machine contradict each other, so one of them has
// lost durable data, or that its state is wrong. It must be replaced under a new id.
var ErrDamaged = errors.New("the replica is damaged")

func damaged(group raft.GroupID, format string, args ...any) error {
	return fmt.Errorf("partition %d: %w: %s", group, ErrDamaged, fmt.Sprintf(format, args...))
}

// reconcile checks the log against the state machine at startup, and fills in restored.Applied. If
// the engine has installed a Raft snapshot that the log does not record yet, it returns the
// snapshot's mark for the Raft core to restore.
func reconcile(group raft.GroupID, restored *raft.Restored, m *machine.Machine) (*raft.Mark, error) {
	if m.Failed() != nil { // The check follows when the state can be read.
		restored.Applied = restored.SnapIndex
		return nil, nil
	}
	applied, term := m.Applied()
	mark, installed := m.Installed()
	if installed && mark.Index > restored.SnapIndex && restored.TermAt(mark.Index) != mark.Term {
		if applied != mark.Index {
			return nil, damaged(group, "the log lacks the snapshot at entry %d, but entry %d is applied", mark.Index, applied)
		}
		// The node crashed after the installation, but before the log recorded the mark. The
		// replica knew the snapshot's term, but may not have persisted it.
		if hs := &restored.HardState; hs.Term < mark.Term {
			hs.Term, hs.Vote = mark.Term, 0
		}
		restored.Applied = restored.SnapIndex
		return &mark, nil
	}
	switch {
	case applied < restored.SnapIndex:
		return nil, damaged(group, "the log starts after entry %d, but the storage engine holds the state at entry %d: it lost data",
			restored.SnapIndex, applied)
	case applied > restored.LastIndex:
		return nil, damaged(group, "the storage engine holds the state at entry %d, but the log ends at %d: it lost entries",
			applied, restored.LastIndex)
	case applied > 0 && restored.TermAt(applied) != term:
		return nil, damaged(group, "the storage engine has applied entry %d of term %d, in the log it has term %d",
			applied, term, restored.TermAt(applied))
	}
	restored.Applied = applied
	return nil, nil
}
