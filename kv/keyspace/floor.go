package keyspace

import "github.com/holdfastdb/holdfast/kv/feature"

const (
	// epoch is 2026-01-01 in microseconds since 1970, and tick the time that counts as a revision.
	epoch, tick = 1_767_225_600_000_000, 10
	// gap is the least number of revisions that are skipped if the clock is of no use.
	gap = 1_000_000_000
)

// Floor returns the revision at which a keyspace continues in a new cluster (ETCD-7). newest is its
// highest known revision, and now the time in microseconds since 1970.
//
// The old cluster kept running after newest, and other clusters may have been started from the same
// data. As in package versions, only the clock orders all of them, so no floor may be ahead of it
// without need. Revisions count it in coarser units, and from a later date, so that they have at
// most 14 digits until the year 2057: Lua's JSON encoder, which APISIX uses, keeps no more.
func Floor(newest int64, now uint64) int64 {
	clock := int64((max(now, epoch) - epoch) / tick)
	if clock > newest {
		return clock
	}
	// The remainder keeps two restores of one backup apart.
	return newest + gap + clock%gap
}

// Floor is the function Floor at the feature level of the set.
func (s *Set) Floor(newest int64, now uint64) int64 {
	if s.Level >= feature.LevelReplacement {
		return Floor(newest, now)
	}
	const oldTick = 100
	clock := int64((max(now, epoch) - epoch) / oldTick)
	return max(clock, newest+gap+clock%gap)
}

// skipTo raises the revision, and compacts all older ones.
func (k *space) skipTo(revision int64) {
	k.revision, k.compacted, k.horizon, k.horizonAt = revision, revision, revision, never
}

func (s *Set) setFloor(floor int64, w Writer) {
	s.floor = floor
	w.Set(s.newSpace("").engineKey(kindState), appendNumbers(nil, []*int64{&s.floor}))
}

// Raise gives all keyspaces the revisions of a new cluster, including those that it has not seen
// (ETCD-7). wall is as for Floor. It finishes the loads with the given ID.
func (s *Set) Raise(wall, load uint64, now Now, w Writer) error {
	s.setFloor(s.Floor(s.floor, wall), w)
	for _, k := range s.all {
		err := s.atomically(k, w, func() error {
			k.skipTo(s.Floor(k.revision, wall))
			s.beginAnew(k, w)
			if k.load != 0 && k.load == int64(load) {
				k.finishLoad(now)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	s.updateDue()
	return nil
}
