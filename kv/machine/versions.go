package machine

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft/canon"
)

const (
	// keptRaises is how many raises a group remembers in any case, for watches that are behind.
	// Older ones are kept only while a saved result or a prepared transaction needs them.
	keptRaises = 32
	// maxRaises bounds the raises that a group remembers. At the limit, further ones are rejected.
	maxRaises = 1024
)

// raise says that entries from an index on add a higher base to their index to get their version
// (MACH-3). The earlier bases are still needed: saved results, prepared transactions and the log
// record only the index of an entry, not its version.
type raise struct{ from, base uint64 }

// appendRaises appends nothing if there are no raises, which is the encoding of LevelRestore.
func appendRaises(dst []byte, raises []raise) []byte {
	for _, r := range raises {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, r.from), r.base)
	}
	return dst
}

// decodeRaises reads raises up to the end of the record. ok is false unless they are ascending.
func decodeRaises(r *canon.Reader) (raises []raise, ok bool) {
	for last := (raise{}); r.Err() == nil && len(r.Rest()) > 0; {
		next := raise{from: r.Uvarint(), base: r.Uvarint()}
		if next.from == 0 || next.from < last.from || next.base <= last.base || next.base > MaxRestoreBase {
			return nil, false
		}
		raises, last = append(raises, next), next
	}
	return raises, true
}

// raisedBase returns the base of the last raise at or before index, or 0 if there is none.
func raisedBase(raises []raise, index uint64) uint64 {
	for i := len(raises) - 1; i >= 0; i-- {
		if raises[i].from <= index {
			return raises[i].base
		}
	}
	return 0
}

// allRaises returns the raises with the base of the restore as one of them, for the next restore.
func (r *restore) allRaises() []raise {
	if r.base <= raisedBase(r.raises, r.begun) {
		return r.raises
	}
	at := len(r.raises)
	for at > 0 && r.raises[at-1].from > r.begun {
		at--
	}
	return slices.Insert(slices.Clone(r.raises), at, raise{from: r.begun + 1, base: r.base})
}

// VersionBases maps log indexes to versions. It is immutable, so any goroutine may use it.
type VersionBases struct{ restore restore }

// VersionBases returns the bases of all applied entries.
func (m *Machine) VersionBases() VersionBases { return VersionBases{m.restore} }

// At returns what the entry at index added to that index to get its version. known is false if the
// group may have forgotten it.
func (b VersionBases) At(index uint64) (base uint64, known bool) {
	raises := b.restore.raises
	return b.restore.version(index) - index, len(raises) < keptRaises || index >= raises[0].from
}

// RestoreBase returns the base of the group's restore, or 0 if it was not restored.
func (b VersionBases) RestoreBase() uint64 { return b.restore.base }

// raiseVersions executes CmdRaiseVersions.
func (m *Machine) raiseVersions(c *Command, res *Result) error {
	if m.restore.unfinished() {
		res.Status = StatusRestoring
	} else {
		m.runRaise(c.Seq, res)
	}
	return nil
}

// runRaise gives the entry of res at least the version floor, so that all later writes exceed it.
func (m *Machine) runRaise(floor uint64, res *Result) {
	if m.restore.version(res.Index) >= floor {
		return
	}
	raises := m.neededRaises()
	if len(raises) >= maxRaises {
		res.Status = StatusInvalid
		return
	}
	m.restore.raises = append(raises, raise{from: res.Index, base: floor - res.Index})
	m.saveRestore()
	m.chain.note(effectRestore, 0, floor)
}

// neededRaises returns a copy of the raises without those that can be forgotten.
func (m *Machine) neededRaises() []raise {
	raises := m.restore.raises
	if len(raises) >= keptRaises {
		oldest := m.oldestRetained()
		for len(raises) >= keptRaises && raises[1].from <= oldest {
			raises = raises[1:]
		}
	}
	return slices.Clone(raises)
}

// oldestRetained returns the lowest index of a saved result or a prepared transaction.
func (m *Machine) oldestRetained() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, s := range m.sessions.byID {
		for i := range s.saved {
			oldest = min(oldest, s.saved[i].index)
		}
	}
	for index := range m.txns.promises {
		oldest = min(oldest, index)
	}
	return oldest
}

// RaiseVersions makes the versions of all later writes exceed floor, like CmdRaiseVersions but
// without a log entry. Like SetCluster it is for the replica of a stopped node from which all
// others of the group will be copied. It requires LevelBounds, and is durable after a Flush.
func (m *Machine) RaiseVersions(floor uint64) error {
	switch {
	case m.failed != nil:
		return m.failed
	case m.feature.level < feature.LevelBounds || floor > MaxRestoreBase:
		return fmt.Errorf("machine: partition %d: cannot raise versions to %d at feature level %d", m.keys.group, floor, m.feature.level)
	case m.restore.version(m.meta.index+1) > floor:
		return nil
	}
	m.restore.raises = append(m.neededRaises(), raise{from: m.meta.index + 1, base: floor - m.meta.index})
	b := m.engine.NewBatch()
	b.Set(m.keys.key(nil, kindRestore), m.restore.append(nil))
	if err := m.engine.Apply(b); err != nil {
		return m.fail(fmt.Errorf("raise the versions: %w", err))
	}
	return nil
}
