package raft

// shrinkCache evicts cached entries that no replica is waiting for, down to Config.SpareCacheBytes.
// A follower that does not respond is not waited for: it will probably need older entries than the
// cache can hold, and gets all of them from disk.
func (r *Raft) shrinkCache() {
	spare := r.cfg.SpareCacheBytes
	if spare == 0 || r.log.cache.bytes <= spare {
		return
	}
	unneeded := min(r.applied, r.log.durable)
	if r.role == Leader {
		for i := range r.peers {
			if p := &r.peers[i]; r.sinceHeard(p) < r.cfg.ElectionTimeout {
				unneeded = min(unneeded, p.progress.Match())
			}
		}
	}
	r.log.cache.evict(spare, unneeded)
}
