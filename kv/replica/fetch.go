package replica

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// applyFetch reads committed entries that are no longer in memory back from the log, so that they
// can be applied. This is needed after a restart, for example.
type applyFetch struct {
	replica *Replica
	lo, hi  uint64
	entries []raft.Entry
	err     error
}

func (f *applyFetch) Run() {
	r := f.replica
	f.entries, f.err = r.log.ReadEntries(r.group, f.lo, f.hi, r.cfg.MaxApplyBytes)
	if f.err == nil && (len(f.entries) == 0 || f.entries[0].Index != f.lo) {
		f.err = fmt.Errorf("the log has no entry %d", f.lo)
	}
}

func (f *applyFetch) Done() {
	r := f.replica
	r.fetching = false
	if r.stopped || f.lo != r.applied+1 {
		return // a Raft snapshot was installed meanwhile
	}
	if f.err != nil {
		r.cannotApply(fmt.Errorf("partition %d: reading committed entries %d to %d back: %w", r.group, f.lo, f.hi, f.err))
		return
	}
	r.fetched = f.entries
}

// peerFetch reads older entries for a follower that lags. It is valid only in the term in which the
// leader requested it. After that the log may have been rewritten, so neither the entries nor an
// error mean anything.
type peerFetch struct {
	replica *Replica
	term    uint64
	fetch   raft.Fetch
	entries []raft.Entry
	err     error
}

func (f *peerFetch) Run() {
	r := f.replica
	f.entries, f.err = r.log.ReadEntries(r.group, f.fetch.Lo, f.fetch.Hi, f.fetch.MaxBytes)
}

func (f *peerFetch) Done() {
	r := f.replica
	if r.stopped || !r.leadsIn(f.term) {
		return
	}
	if errors.Is(f.err, wal.ErrCompacted) {
		f.entries, f.err = nil, nil // the follower gets a Raft snapshot instead
	}
	if f.err != nil {
		r.node.ReadFailed(fmt.Errorf("partition %d: reading entries %d to %d for a follower: %w", r.group, f.fetch.Lo, f.fetch.Hi, f.err))
		if !IsDamage(f.err) {
			return
		}
		r.compactor.compactPast(f.fetch.Lo)
	}
	r.raft.Fetched(f.fetch.Peer, f.fetch.Lo, f.entries)
}
