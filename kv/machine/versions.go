package machine

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// MaxRestoreBase bounds version bases, so that versions never overflow.
const MaxRestoreBase = 1 << 62

const (
	// keptRaises is the number of raises that a group always remembers, so that a lagging watch can
	// still compute the versions of old entries. Older raises are kept only while a saved result or
	// a prepared transaction needs them.
	keptRaises = 32
	// maxRaises bounds the raises that a group remembers. At the limit, further raises are
	// rejected.
	maxRaises = 1024
)

// versionState determines the version of each write, which is its log index plus a base (MACH-3).
// The base is 0 until the group is restored from a backup (MACH-14) or its versions are raised. It
// is stored in one record (kindVersions), which does not exist before either has happened.
type versionState struct {
	// restoreID is the ID that the client chose for the group's last restore. It is 0 if there was
	// none, as are restoreBase and restoreIndex.
	restoreID uint64
	// restoreBase is the base for entries after restoreIndex. No version in the backup is higher.
	restoreBase uint64
	// restoreIndex is the log index at which the restore began.
	restoreIndex uint64
	restoreEnded bool
	// raises are in ascending order. The slice is replaced and never modified, because VersionBases
	// shares it.
	raises []raise
}

// raise says that the entries from index from on have a higher base. The earlier bases are still
// needed, because saved results, prepared transactions and the log record only the index of an
// entry, and not its version.
type raise struct{ from, base uint64 }

// restoring reports whether a restore is in progress, during which reads and ordinary commands are
// rejected.
func (v *versionState) restoring() bool { return v.restoreID != 0 && !v.restoreEnded }

// at returns the version of a write at the given log index.
func (v *versionState) at(index uint64) uint64 {
	base := raisedBase(v.raises, index)
	if index > v.restoreIndex && v.restoreBase > base {
		return index + v.restoreBase
	}
	return index + base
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

// allRaises returns the raises with the base of the restore included as another raise. The next
// restore uses it to preserve that base.
func (v *versionState) allRaises() []raise {
	if v.restoreBase <= raisedBase(v.raises, v.restoreIndex) {
		return v.raises
	}
	at := len(v.raises)
	for at > 0 && v.raises[at-1].from > v.restoreIndex {
		at--
	}
	return slices.Insert(slices.Clone(v.raises), at, raise{from: v.restoreIndex + 1, base: v.restoreBase})
}

// append appends the record. Without raises, it has the encoding of LevelRestore.
func (v *versionState) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, v.restoreID)
	dst = binary.AppendUvarint(dst, v.restoreBase)
	dst = binary.AppendUvarint(dst, v.restoreIndex)
	ended := byte(0)
	if v.restoreEnded {
		ended = 1
	}
	dst = append(dst, ended)
	for _, r := range v.raises {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, r.from), r.base)
	}
	return dst
}

func decodeVersionState(b []byte) (versionState, error) {
	r := canon.NewReader(b)
	v := versionState{restoreID: r.Uvarint(), restoreBase: r.Uvarint(), restoreIndex: r.Uvarint(), restoreEnded: r.Byte() == 1}
	var ascending bool
	v.raises, ascending = decodeRaises(&r)
	restored := v.restoreID != 0 && v.restoreBase != 0 && v.restoreBase <= MaxRestoreBase && v.restoreIndex != 0
	onlyRaised := v.restoreID == 0 && v.restoreBase == 0 && v.restoreIndex == 0 && len(v.raises) > 0
	if r.Done() != nil || !ascending || !restored && !onlyRaised {
		return versionState{}, damagef("the record of the version bases is damaged: % x", b)
	}
	return v, nil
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

// readVersionState reads the versionState of an image.
func readVersionState(engine env.Reader, image layout) (versionState, error) {
	record, found, err := engine.Get(image.key(nil, kindVersions))
	if err != nil {
		return versionState{}, fmt.Errorf("read the version bases: %w", err)
	}
	if !found {
		return versionState{}, nil
	}
	return decodeVersionState(record)
}

// VersionBases maps log indexes to version bases. It is immutable, so any goroutine may use it.
type VersionBases struct{ state versionState }

// At returns the version base of the entry at index. known is false if the group may have forgotten
// it.
func (b VersionBases) At(index uint64) (base uint64, known bool) {
	raises := b.state.raises
	return b.state.at(index) - index, len(raises) < keptRaises || index >= raises[0].from
}

// RestoreBase returns the base of the group's last restore, or 0 if it was never restored.
func (b VersionBases) RestoreBase() uint64 { return b.state.restoreBase }
