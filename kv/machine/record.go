package machine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// record is one key-value pair of an image. Its key is split into the kind, without imageBit, and
// the rest.
type record struct {
	kind  byte
	rest  []byte
	value []byte
}

// check validates a record without looking at other records. index and versions are the applied
// index and the versionState of the state that it belongs to.
func (r *record) check(index uint64, versions *versionState) error {
	switch r.kind {
	case kindFormat:
		if err := r.wantKey(0); err != nil {
			return err
		}
		_, err := decodeFeature(r.value, feature.MaxLevel)
		return err
	case kindMeta:
		if err := r.wantKey(0); err != nil {
			return err
		}
		if _, err := decodeMeta(r.value); err != nil {
			return fmt.Errorf("the record of the applied index is damaged: %w", err)
		}
		return nil
	case kindSession:
		return r.checkSession(index)
	case kindSaved:
		return r.checkSaved(index)
	case kindVersions:
		if err := r.wantKey(0); err != nil {
			return err
		}
		v, err := decodeVersionState(r.value)
		if err == nil && v.restoreIndex > index {
			return fmt.Errorf("a restore began at entry %d, which is impossible in a state at entry %d", v.restoreIndex, index)
		}
		return err
	case kindPrepared:
		return r.checkPrepared(index, versions)
	case kindDecision:
		return r.checkDecision(index)
	case kindLease:
		_, _, err := decodeLease(r.rest, r.value)
		return err
	case kindAttachment:
		return r.checkAttachment(versions.at(index))
	case kindExpiry:
		return r.checkExpiry(versions.at(index))
	case kindData:
		return r.checkData(versions.at(index))
	case kindKeyspace:
		return keyspace.CheckRecord(r.rest, r.value)
	}
	return fmt.Errorf("a key has the unknown kind %#02x", r.kind)
}

func (r *record) wantKey(n int) error {
	if len(r.rest) != n {
		return fmt.Errorf("a key of kind %#02x has %d bytes after the kind instead of %d", r.kind, len(r.rest), n)
	}
	return nil
}

func (r *record) checkSession(index uint64) error {
	if err := r.wantKey(8); err != nil {
		return err
	}
	id := binary.BigEndian.Uint64(r.rest)
	s, err := decodeSession(id, r.value)
	if err != nil {
		return fmt.Errorf("the record of session %d is damaged: %w", id, err)
	}
	opened := openedAt(id)
	if opened > index || s.lastIndex > index || s.lastIndex < opened {
		return fmt.Errorf("session %d was last active at entry %d, which is impossible in a state at entry %d", id, s.lastIndex, index)
	}
	for i := range s.saved {
		if r := &s.saved[i]; r.index > index || r.index <= opened || r.seq <= s.acked || i > 0 && r.seq <= s.saved[i-1].seq {
			return fmt.Errorf("session %d has an impossible saved result of request %d at entry %d", id, r.seq, r.index)
		}
	}
	return nil
}

// openedAt returns the index of the entry that opened a session, or 0 if the ID does not reveal it.
func openedAt(id uint64) uint64 {
	if id&randomIDBit != 0 {
		return 0
	}
	return id
}

// isPiece reports whether the record is a piece of a saved result, which cannot be decoded alone.
func (r *record) isPiece() bool { return r.kind == kindSaved && len(r.rest) == 17 }

func (r *record) checkSaved(index uint64) error {
	if err := r.wantKey(16); err != nil && !r.isPiece() {
		return err
	}
	id, seq := binary.BigEndian.Uint64(r.rest), binary.BigEndian.Uint64(r.rest[8:])
	if openedAt(id) > index {
		return fmt.Errorf("a saved result of session %d is impossible in a state at entry %d", id, index)
	}
	if r.isPiece() {
		return nil
	}
	if err := decodeResult(&Result{}, r.value, 0); err != nil {
		return fmt.Errorf("the saved result of request %d of session %d is damaged: %w", seq, id, err)
	}
	return nil
}

// checkData checks a user's key. newest is the highest version that the state can contain.
func (r *record) checkData(newest uint64) error {
	if len(r.rest) == 0 {
		return errors.New("the key is empty")
	}
	version, _, err := decodeValue(r.value)
	if err != nil {
		return fmt.Errorf("key %q is damaged: %w", r.rest, err)
	}
	if version > newest {
		return fmt.Errorf("key %q has version %d, but no version is above %d", r.rest, version, newest)
	}
	return nil
}

func (r *record) checkAttachment(newest uint64) error {
	if len(r.rest) < 9 {
		return errors.New("the record of an attachment has no key")
	}
	if version, n := binary.Uvarint(r.value); n != len(r.value) || version == 0 || version > newest {
		return fmt.Errorf("key %q has an attachment for version %d, but no version is above %d", r.rest[8:], version, newest)
	}
	return nil
}

func (r *record) checkExpiry(newest uint64) error {
	if len(r.rest) == 0 {
		return errors.New("the record of an expiry has no key")
	}
	e, err := decodeExpiry(r.value)
	if err == nil && e.version > newest {
		return fmt.Errorf("key %q has an expiry for version %d, but no version is above %d", r.rest, e.version, newest)
	}
	return err
}

// txnIndex returns the log index in the key of a prepared transaction or a commit decision.
func (r *record) txnIndex(applied uint64) (uint64, error) {
	if err := r.wantKey(8); err != nil {
		return 0, err
	}
	index := binary.BigEndian.Uint64(r.rest)
	if index == 0 || index > applied {
		return 0, fmt.Errorf("a transaction has a record for entry %d, which is impossible in a state at entry %d", index, applied)
	}
	return index, nil
}

func (r *record) checkPrepared(applied uint64, versions *versionState) error {
	index, err := r.txnIndex(applied)
	if err != nil {
		return err
	}
	if _, err := decodePrepared(index, versions.at(index), r.value); err != nil {
		return fmt.Errorf("the prepared transaction of entry %d is damaged: %w", index, err)
	}
	return nil
}

func (r *record) checkDecision(applied uint64) error {
	index, err := r.txnIndex(applied)
	if err != nil {
		return err
	}
	refs := canon.NewReader(r.value)
	if n := len(decodeRefs(&refs)); n == 0 || refs.Done() != nil {
		return fmt.Errorf("the commit decision of entry %d is damaged", index)
	}
	return nil
}
