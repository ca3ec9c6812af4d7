package keyspace

// Freeze returns a set with one keyspace as it is now, which later commands do not change. It must
// be called between batches. The set only serves QueryFrom, with an engine snapshot of this moment.
func (s *Set) Freeze(name []byte) *Set {
	k, _, _ := s.find(name)
	frozen := &Set{Limits: s.Limits, prefix: s.prefix}
	copied := frozen.newSpace(k.name)
	copied.state = k.state
	frozen.all = []*space{copied}
	return frozen
}
