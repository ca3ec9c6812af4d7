package keyspace

// Upgrade converts the keyspaces when their partition reaches feature.LevelQuotas. It only rewrites
// their states, and leaves the tombstones to Advance. An error is fatal.
func (s *Set) Upgrade(w Writer) error {
	s.Upgraded = true
	for _, k := range s.all {
		err := s.atomically(k, w, func() error {
			k.upgraded = true
			if k.historyBytes > 0 {
				k.buryFrom = "\x00"
			}
			// Nothing was written since a drop, a load or a restore, and no watch can start at the
			// current revision yet (ETCD-11). Only the floor is known to have no missing changes.
			if k.horizon > k.revision {
				if k.revision != s.floor {
					k.revision++
				}
				k.horizon = k.revision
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
