package keyspace

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// findUnused returns a keyspace that can make room for another one: it has nothing but its
// revision, and no node serves it.
func (s *Set) findUnused(now Now) (*space, error) {
	for _, k := range s.all {
		if !k.upgraded || !k.vacant() || k.historyBytes != 0 || k.load != 0 || k.quota != 0 || k.retention != 0 {
			continue
		}
		if k.replacement != nil {
			continue
		}
		list, err := k.announcements()
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(list.All, func(a *announcement) bool { return !lapsed(a, now) }) {
			return k, nil
		}
	}
	return nil, failure(etcdpb.Failure_TOO_MANY_KEYSPACES)
}

// remove deletes an unused keyspace. If its name is used again, it starts at the floor, which must
// therefore be above its revision (ETCD-1).
func (s *Set) remove(k *space, w Writer) {
	k.deleteRecords(w)
	s.all = slices.DeleteFunc(s.all, func(other *space) bool { return other == k })
	if k.revision > 1 {
		s.setFloor(max(s.floor, k.revision+1), w)
		s.revisions++
	}
}
