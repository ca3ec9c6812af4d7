package machine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// record is one pair of an image, its key without the group and the image's bit.
type record struct {
	kind  byte
	rest  []byte // of the key, after the kind
	value []byte
}

// check returns what is wrong with a record of a state at index, as far as it shows by itself.
// restored is the restore in that state.
func (r *record) check(index uint64, restored *restore) error {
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
			return fmt.Errorf("the applied index's record is damaged: %w", err)
		}
		return nil
	case kindSession:
		return r.checkSession(index)
	case kindSaved:
		return r.checkSaved(index)
	case kindRestore:
		if err := r.wantKey(0); err != nil {
			return err
		}
		is, err := decodeRestore(r.value)
		if err == nil && is.begun > index {
			return fmt.Errorf("a restore began at entry %d, which is impossible in a state at entry %d", is.begun, index)
		}
		return err
	case kindPromise, kindDecision:
		return r.checkTxn(index, restored)
	case kindLease:
		_, _, err := decodeLease(r.rest, r.value)
		return err
	case kindAttached:
		return r.checkAttached(restored.version(index))
	case kindExpiry:
		return r.checkExpiry(restored.version(index))
	case kindData:
		return r.checkData(restored.version(index))
	}
	return fmt.Errorf("a key has the unknown kind %#02x", r.kind)
}

func (r *record) wantKey(n int) error {
	if len(r.rest) != n {
		return fmt.Errorf("a key of kind %#02x has %d more bytes instead of %d", r.kind, len(r.rest), n)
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
		if r := &s.saved[i]; r.index > index || r.index <= opened || r.seq <= s.floor || i > 0 && r.seq <= s.saved[i-1].seq {
			return fmt.Errorf("session %d has an impossible saved result of request %d at entry %d", id, r.seq, r.index)
		}
	}
	return nil
}

// openedAt returns the index of the entry that opened a session if its id is that, else 0.
func openedAt(id uint64) uint64 {
	if id&drawnID != 0 {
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
	if err := decodeSaved(&Result{}, r.value, 0); err != nil {
		return fmt.Errorf("the saved result of request %d of session %d is damaged: %w", seq, id, err)
	}
	return nil
}

// checkData checks a key in a state whose newest version is known.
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
