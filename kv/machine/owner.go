package machine

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// ownerRecordVersion is the format version of an ownerRecord.
const ownerRecordVersion = 1

// ownerRecord says which replica owns the state of a group, which image is current, and which Raft
// snapshot was last installed (kindOwner).
type ownerRecord struct {
	owner raft.ReplicaID
	// image is 0 or imageBit.
	image byte
	// installed is the zero Mark if no snapshot was installed.
	installed raft.Mark
}

func (o *ownerRecord) append(dst []byte) []byte {
	dst = append(dst, ownerRecordVersion)
	dst = binary.AppendUvarint(dst, uint64(o.owner))
	dst = append(dst, o.image)
	dst = binary.AppendUvarint(dst, o.installed.Index)
	dst = binary.AppendUvarint(dst, o.installed.Term)
	return canon.AppendString(dst, o.installed.Config)
}

func decodeOwnerRecord(b []byte) (ownerRecord, error) {
	r := canon.NewReader(b)
	if v := r.Byte(); r.Err() == nil && v != ownerRecordVersion {
		return ownerRecord{}, errVersion
	}
	o := ownerRecord{owner: raft.ReplicaID(r.Uvarint()), image: r.Byte()}
	o.installed = raft.Mark{Index: r.Uvarint(), Term: r.Uvarint()}
	if config := readBytes(&r); len(config) > 0 {
		o.installed.Config = config
	}
	if err := r.Done(); err != nil {
		return ownerRecord{}, err
	}
	if o.image&^imageBit != 0 {
		return ownerRecord{}, fmt.Errorf("unknown image %#02x", o.image)
	}
	return o, nil
}

// claimState makes a replica the owner of a group's state in the engine, and returns the resulting
// record. It deletes the state of any other owner (MACH-12). It adopts a state without an owner
// record, as written by releases that did not have two images yet.
func claimState(engine env.Engine, group raft.GroupID, owner raft.ReplicaID) (ownerRecord, error) {
	key := layout{group: group}.outside(kindOwner)
	value, found, err := engine.Get(key)
	if err != nil {
		return ownerRecord{}, fmt.Errorf("read the owner: %w", err)
	}
	b := engine.NewBatch()
	if found {
		existing, err := decodeOwnerRecord(value)
		if err != nil {
			return ownerRecord{}, damagef("the record of the owner is damaged: %w", err)
		}
		if existing.owner == owner {
			return existing, nil
		}
		b.DeleteRange(Span(group))
	} else if err := checkUnowned(engine, group); err != nil {
		return ownerRecord{}, err
	}
	claimed := ownerRecord{owner: owner}
	b.Set(key, claimed.append(nil))
	if err := engine.Apply(b); err != nil {
		return ownerRecord{}, fmt.Errorf("record the owner: %w", err)
	}
	return claimed, nil
}

// checkUnowned checks a group without an owner record. No version of the program leaves such a
// group with records outside image 0.
func checkUnowned(engine env.Reader, group raft.GroupID) error {
	_, hi := Span(group)
	stray := false
	err := engine.Scan(layout{group: group}.outside(imageEnd), hi, func(_, _ []byte) bool {
		stray = true
		return false
	})
	if err != nil {
		return fmt.Errorf("look for records without an owner: %w", err)
	}
	if stray {
		return damagef("the record of the owner is missing; " + rebuildAdvice)
	}
	return nil
}
