package machine

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// featureState is the group's feature level and cluster ID. It is stored in the record that older
// versions of the program read as the format version (kindFormat), so that they reject the state.
type featureState struct {
	level uint64
	// cluster is the random ID of the cluster, or 0 at LevelFirst.
	cluster uint64
}

func (f featureState) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, f.level)
	if f.level >= feature.LevelClusterID {
		dst = binary.AppendUvarint(dst, f.cluster)
	}
	return dst
}

// decodeFeature decodes a record of kindFormat. An error other than ErrDamaged means that a newer
// version of the program wrote it.
func decodeFeature(value []byte, maxLevel uint64) (featureState, error) {
	r := canon.NewReader(value)
	f := featureState{level: r.Uvarint()}
	if r.Err() == nil && f.level > maxLevel {
		return featureState{}, fmt.Errorf("the data has feature level %d, this program supports levels up to %d: "+
			"start the newer version that wrote it", f.level, maxLevel)
	}
	if f.level >= feature.LevelClusterID {
		f.cluster = r.Uvarint()
	}
	if r.Done() != nil || f.level == 0 || f.level >= feature.LevelClusterID && f.cluster == 0 {
		return featureState{}, damagef("the record of the feature level is damaged: % x", value)
	}
	return f, nil
}

// RaisedLevel returns the level to which an encoded command raises its group, or 0 if it is another
// command. It does not decode other commands.
func RaisedLevel(command []byte) uint64 {
	if len(command) < 2 || CommandKind(command[1]) != CmdRaiseLevel {
		return 0
	}
	c, err := DecodeCommand(command)
	if err != nil {
		return 0
	}
	return c.Seq
}

// raiseLevel executes CmdRaiseLevel. The level never decreases and the cluster ID never changes, so
// the command is idempotent. A program that does not support the new level must stop, because it
// would compute a different state from here on.
func (s *state) raiseLevel(c *Command, res *Result) error {
	from, to := s.store.feature, featureState{level: c.Seq, cluster: c.Session}
	if to.level <= from.level {
		return nil
	}
	if to.level > s.limits.MaxLevel {
		return fmt.Errorf("the cluster was raised to feature level %d, this program supports levels up to %d: "+
			"start a newer version", to.level, s.limits.MaxLevel)
	}
	if from.cluster != 0 {
		to.cluster = from.cluster
	}
	if to.cluster == 0 {
		res.Status = StatusInvalid
		return nil
	}
	s.store.hasher.add(hashLevel, to.level, to.cluster)
	return s.setFeature(to)
}

// setFeature adds a new feature level to the batch, and migrates the records that the level
// changes.
func (s *state) setFeature(to featureState) error {
	indexed := s.store.atLeast(feature.LevelExpiry)
	s.store.feature = to
	s.store.saveFeature()
	if err := s.keyspaces.followLevel(); err != nil {
		return err
	}
	if !indexed && s.store.atLeast(feature.LevelExpiry) && s.expiries.any() {
		return s.expiries.buildIndex()
	}
	return nil
}
