package machine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// ErrRestoring is returned by reads while the group is being restored.
var ErrRestoring = errors.New("the cluster is being restored from a backup")

// MaxRestoreBase bounds the base of a restore, so that versions never overflow.
const MaxRestoreBase = 1 << 62

// restore says how the group continues an older cluster: whether it got its first keys from a
// backup (MACH-14), and where its versions were raised. It is one engine record (kindRestore), and
// zero if neither happened.
type restore struct {
	// id is chosen by the client. Without a restore it is 0, like base and begun.
	id uint64
	// base is what versions after the restore are above their log index: no version in the backup
	// is higher.
	base uint64
	// begun is the index at which it began.
	begun    uint64
	finished bool
	// raises are ascending. The slice is replaced, never changed, since views share it.
	raises []raise
}

func (r *restore) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, r.id)
	dst = binary.AppendUvarint(dst, r.base)
	dst = binary.AppendUvarint(dst, r.begun)
	finished := byte(0)
	if r.finished {
		finished = 1
	}
	return appendRaises(append(dst, finished), r.raises)
}

func decodeRestore(b []byte) (restore, error) {
	r := canon.NewReader(b)
	is := restore{id: r.Uvarint(), base: r.Uvarint(), begun: r.Uvarint(), finished: r.Byte() == 1}
	var ascending bool
	is.raises, ascending = decodeRaises(&r)
	restored := is.id != 0 && is.base != 0 && is.base <= MaxRestoreBase && is.begun != 0
	onlyRaised := is.id == 0 && is.base == 0 && is.begun == 0 && len(is.raises) > 0
	if r.Done() != nil || !ascending || !restored && !onlyRaised {
		return restore{}, damagef("the record of the restore is damaged: % x", b)
	}
	return is, nil
}

// unfinished reports whether ordinary commands and reads are refused.
func (r *restore) unfinished() bool { return r.id != 0 && !r.finished }

// version is the version that a write at index gives (MACH-3).
func (r *restore) version(index uint64) uint64 {
	base := raisedBase(r.raises, index)
	if index > r.begun && r.base > base {
		return index + r.base
	}
	return index + base
}

// Restoring reports whether a restore has begun and not ended.
func (m *Machine) Restoring() bool { return m.restore.unfinished() }

// RestoreID returns the id of the group's last restore, or 0 if there was none.
func (m *Machine) RestoreID() uint64 { return m.restore.id }

// readable returns why the machine cannot be read.
func (m *Machine) readable() error {
	if m.failed == nil && m.restore.unfinished() {
		return ErrRestoring
	}
	return m.failed
}

// Newest returns a version that no key's exceeds, and the version of every later write does. It
// also covers keys that were erased.
func (m *Machine) Newest() uint64 { return m.restore.version(m.meta.index) }

// runRestore executes a command of a restore. All may be repeated, also late: once the restore has
// finished they change nothing.
func (m *Machine) runRestore(c *Command, res *Result) error {
	is := &m.restore
	switch {
	case is.id == c.Session && is.finished:
		res.Status = StatusRestored
		return nil
	case is.finished && c.Kind == CmdBeginRestore && m.feature.level >= feature.LevelBounds:
		return m.beginRestore(c, res)
	case is.id != c.Session && (is.id != 0 || c.Kind != CmdBeginRestore),
		is.id != 0 && c.Kind == CmdBeginRestore && c.Seq != 0 && c.Seq != is.base:
		res.Status = StatusOtherRestore
		return nil
	}
	switch c.Kind {
	case CmdRestore:
		for i := range c.Ops {
			if c.Ops[i].Version > is.base {
				res.Status = StatusInvalid
				return nil
			}
		}
		for i := range c.Ops {
			if err := m.restoreKey(&c.Ops[i]); err != nil {
				return err
			}
		}
	case CmdEndRestore:
		m.endRestore(c, res)
	default:
		return m.beginRestore(c, res)
	}
	return nil
}

// restoreKey executes an kvop.Restore. A repetition leaves the key the expiry that it got first.
func (m *Machine) restoreKey(op *kvop.Op) error {
	if op.RestoresTTL() {
		now, err := m.read(op.Key)
		if err != nil || now.Version == op.Version {
			return err
		}
		ends := uint64(m.endOf(int64(op.TTL)))
		m.attach(op.Key, ends, op.Version)
		m.setExpiry(op.Key, expiry{version: op.Version, owner: ends})
	}
	m.put(op.Key, op.Value, op.Version)
	return nil
}

// endRestore ends a restore. It may have begun long ago, so the versions are raised once more.
func (m *Machine) endRestore(c *Command, res *Result) {
	if m.feature.level >= feature.LevelBounds {
		if m.runRaise(min(c.Seq, MaxRestoreBase), res); res.Status != StatusOK {
			return
		}
	}
	m.restore.finished = true
	m.saveRestore()
}

// beginRestore begins a restore, unless one is unfinished. Without a base it only checks whether it
// could.
func (m *Machine) beginRestore(c *Command, res *Result) error {
	if m.restore.unfinished() {
		return nil
	}
	empty, err := m.isEmpty()
	switch {
	case err != nil:
		return err
	case !empty:
		res.Status = StatusNotEmpty
	case c.Seq != 0:
		m.restore = restore{id: c.Session, base: c.Seq, begun: res.Index, raises: m.restore.allRaises()}
		m.saveRestore()
	}
	return nil
}

func (m *Machine) saveRestore() {
	is := &m.restore
	m.batch.Set(m.keys.key(nil, kindRestore), is.append(nil))
	m.chain.note(effectRestore, is.id, is.base)
}

// isEmpty reports whether there is no key at this point of the log, and no transaction that may
// write one.
func (m *Machine) isEmpty() (bool, error) {
	if m.Txns().Any() {
		return false, nil
	}
	for i := range m.overlay.writes {
		if m.overlay.find(m.overlay.writes[i].key).version != 0 {
			return false, nil
		}
	}
	prefix := m.keys.key(nil, kindData)
	empty := true
	err := m.engine.Scan(prefix, m.keys.key(nil, kindData+1), func(key, _ []byte) bool {
		empty = m.overlay.find(key[len(prefix):]) != nil // erased in this batch
		return empty
	})
	if err != nil {
		return false, fmt.Errorf("look for keys: %w", err)
	}
	return empty, nil
}

// readRestore reads the record of an image.
func readRestore(engine env.Reader, image layout) (restore, error) {
	record, found, err := engine.Get(image.key(nil, kindRestore))
	if err != nil {
		return restore{}, fmt.Errorf("read the record of the restore: %w", err)
	}
	if !found {
		return restore{}, nil
	}
	return decodeRestore(record)
}
