package machine

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// levelState is the group's level with its data. It is the value of the format key, so that an
// older version refuses the state.
type levelState struct {
	level uint64
	// cluster is the random id of the cluster; 0 at LevelFirst.
	cluster uint64
}

func (f levelState) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, f.level)
	if f.level >= feature.LevelClusterID {
		dst = binary.AppendUvarint(dst, f.cluster)
	}
	return dst
}

// decodeFeature decodes the value of the format key. An error other than ErrDamaged means that a
// newer version wrote it.
func decodeFeature(value []byte, maxLevel uint64) (levelState, error) {
	r := canon.NewReader(value)
	f := levelState{level: r.Uvarint()}
	if r.Err() == nil && f.level > maxLevel {
		return levelState{}, fmt.Errorf("the data has feature level %d, this program supports levels up to %d: "+
			"start the newer version that wrote it", f.level, maxLevel)
	}
	if f.level >= feature.LevelClusterID {
		f.cluster = r.Uvarint()
	}
	if r.Done() != nil || f.level == 0 || f.level >= feature.LevelClusterID && f.cluster == 0 {
		return levelState{}, damagef("the record of the feature level is damaged: % x", value)
	}
	return f, nil
}

// Level returns the group's feature level at the applied index.
func (m *Machine) Level() uint64 { return m.feature.level }

// ClusterID returns the id of the group's cluster; 0 below LevelClusterID.
func (m *Machine) ClusterID() uint64 { return m.feature.cluster }

// raiseLevel executes CmdRaiseLevel. The level never decreases and the cluster's id never changes,
// so the command may be repeated. A version that does not support the level must stop: it would
// compute another state.
func (m *Machine) raiseLevel(c *Command, res *Result) error {
	to := levelState{level: c.Seq, cluster: c.Session}
	if to.level <= m.feature.level {
		return nil
	}
	if to.level > m.limits.MaxLevel {
		return fmt.Errorf("the cluster was raised to feature level %d, this program supports levels up to %d: "+
			"start a newer version", to.level, m.limits.MaxLevel)
	}
	if m.feature.cluster != 0 {
		to.cluster = m.feature.cluster
	}
	if to.cluster == 0 {
		res.Status = StatusInvalid
		return nil
	}
	m.chain.note(effectLevel, to.level, to.cluster)
	return m.setFeature(to)
}

// setFeature adds the level to the batch, with the records that it needs.
func (m *Machine) setFeature(to levelState) error {
	from := m.feature.level
	m.feature = to
	m.batch.Set(m.keys.key(nil, kindFormat), to.append(nil))
	if from < feature.LevelExpiry && to.level >= feature.LevelExpiry && m.Leases().Any {
		return m.indexExpiries()
	}
	return nil
}

// SetCluster makes the group part of another cluster, at least at the given level, which must have
// cluster ids. It is for the replica of a stopped node from which all others of the group will be
// copied (kv/recovery): no log entry says so. It is durable after a Flush.
func (m *Machine) SetCluster(cluster, level uint64) error {
	if m.failed != nil {
		return m.failed
	}
	m.batch = m.engine.NewBatch()
	err := m.setFeature(levelState{level: max(level, m.feature.level), cluster: cluster})
	if err == nil {
		err = m.engine.Apply(m.batch)
	}
	if m.batch, m.expiries = nil, map[string]expiry{}; err != nil {
		return m.fail(fmt.Errorf("change the cluster: %w", err))
	}
	return nil
}

// drawnID marks random session ids. The others are log indexes, which other clusters use too.
const drawnID = 1 << 63

// sessionID returns the id of the session that the entry at index opens. From LevelClusterID on,
// ids of different clusters collide only by chance: a client that misses that its cluster was
// re-created must not use another client's session. Within a group ids are distinct, since mixing
// is a bijection of 63 bits.
func (m *Machine) sessionID(index uint64) uint64 {
	if m.feature.level < feature.LevelClusterID {
		return index
	}
	return mix(index^mix(m.feature.cluster^mix(uint64(m.keys.group)))) | drawnID
}

// mix is a bijection of the low 63 bits, after SplitMix64.
func mix(x uint64) uint64 {
	const mask = drawnID - 1
	x = (x + 0x9e3779b97f4a7c15) & mask
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9 & mask
	x = (x ^ x>>27) * 0x94d049bb133111eb & mask
	return x ^ x>>31
}
