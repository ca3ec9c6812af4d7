package keyspace

// Freeze returns a set with one keyspace as it is now, which later commands do not change. It must
// be called between batches. The set only serves QueryFrom, with an engine snapshot of this moment.
//
// Frozen sets remember how many keys they have counted, in blocks of at least blockKeys. They share
// these counts, so only one frozen set of a keyspace may be queried at a time.
func (s *Set) Freeze(name []byte, blockKeys int) *Set {
	k, _, _ := s.find(name)
	frozen := &Set{Limits: s.Limits, prefix: s.prefix}
	copied := frozen.newSpace(k.name)
	copied.prefix = k.prefix
	copied.state = k.state
	copied.cache = k.cache.frozen()
	copied.churn = k.churn
	copied.censuses = k.censuses
	copied.history = k.history
	copied.counting = &countLimits{blockKeys: int64(max(blockKeys, 1)), bytes: s.countShare() / maxCensuses}
	frozen.all = []*space{copied}
	return frozen
}

// UseIndex makes the queries of a frozen set use an index, and add to it.
func (s *Set) UseIndex(index *HistoryIndex) { s.all[0].index = index }
