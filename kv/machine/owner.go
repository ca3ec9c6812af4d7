package machine

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// liveVersion is the format version of the live record.
const liveVersion = 1

// live says which image of a group is current, which replica owns it, and whether it came from a
// snapshot. It is one engine record (kindLive).
type live struct {
	owner raft.ReplicaID
	// image is 0 or imageBit.
	image byte
	// installed is the zero Mark if no snapshot was installed.
	installed raft.Mark
}

func (l *live) append(dst []byte) []byte {
	dst = append(dst, liveVersion)
	dst = binary.AppendUvarint(dst, uint64(l.owner))
	dst = append(dst, l.image)
	dst = binary.AppendUvarint(dst, l.installed.Index)
	dst = binary.AppendUvarint(dst, l.installed.Term)
	return canon.AppendString(dst, l.installed.Config)
}

func decodeLive(b []byte) (live, error) {
	r := canon.NewReader(b)
	if v := r.Byte(); r.Err() == nil && v != liveVersion {
		return live{}, errVersion
	}
	l := live{owner: raft.ReplicaID(r.Uvarint()), image: r.Byte()}
	l.installed = raft.Mark{Index: r.Uvarint(), Term: r.Uvarint()}
	if config := text(&r); len(config) > 0 {
		l.installed.Config = config
	}
	if err := r.Done(); err != nil {
		return live{}, err
	}
	if l.image&^imageBit != 0 {
		return live{}, fmt.Errorf("unknown image %#02x", l.image)
	}
	return l, nil
}

// openLive finds the current image. It deletes another owner's state, and adopts one without a live
// record, from before there were images.
func (m *Machine) openLive() error {
	record, found, err := m.engine.Get(m.keys.own(kindLive))
	if err != nil {
		return fmt.Errorf("read the owner: %w", err)
	}
	b := m.engine.NewBatch()
	if found {
		is, err := decodeLive(record)
		if err != nil {
			return damagef("the record of the owner is damaged: %w", err)
		}
		if is.owner == m.owner {
			m.keys.image, m.installed = is.image, is.installed
			return nil
		}
		b.DeleteRange(Span(m.keys.group))
	} else if err := m.checkUnowned(); err != nil {
		return err
	}
	b.Set(m.keys.own(kindLive), (&live{owner: m.owner}).append(nil))
	if err := m.engine.Apply(b); err != nil {
		return fmt.Errorf("record the owner: %w", err)
	}
	return nil
}

// checkUnowned refuses a group that has more than image 0 but no live record, which nothing writes.
func (m *Machine) checkUnowned() error {
	_, hi := Span(m.keys.group)
	stray := false
	err := m.engine.Scan(m.keys.own(imageEnd), hi, func(_, _ []byte) bool {
		stray = true
		return false
	})
	if err != nil {
		return fmt.Errorf("look for records without an owner: %w", err)
	}
	if stray {
		return damagef("the record of the owner is missing; " +
			"remove this replica's data, and its group rebuilds it")
	}
	return nil
}
