package raft

import (
	"fmt"
	"slices"
	"sort"
	"time"
)

// diskWrite is a Persist in progress: what is durable once it completes.
type diskWrite struct {
	seq uint64
	// last is the last index of the log when it was submitted. A truncation lowers it: the entries
	// are no longer in the log, even if others now have their indexes.
	last  uint64
	state HardState
	at    time.Duration
	// mark: the write moves the start of the log.
	mark bool
}

// raftLog is the replicated log since the snapshot: the terms of all entries as runs, the newest
// entries in memory, and how much of it is durable.
//
//	LOG-1 durable <= submitted <= last, and snapIndex <= submitted. Also snapIndex <= durable,
//	      unless a snapshot moved the log ahead and its mark is not durable yet.
//	LOG-2 The runs cover (snapIndex, last], ascending in index and term.
//	LOG-3 The cache is a suffix of the log (or empty) and has everything that is not durable.
//	LOG-4 durable covers only the entries as they are now, not replaced ones with their indexes.
type raftLog struct {
	snapIndex, snapTerm uint64
	// mark is the start of the log, if it was not submitted yet.
	mark          Mark
	runs          []TermRun
	last          uint64
	cache         cache
	maxCacheBytes int

	// submitted and durable are the last indexes given to the shell and reported back.
	submitted, durable uint64
	lastSeq            uint64
	writes             []diskWrite
}

func newLog(s *Restored, maxCacheBytes int) raftLog {
	l := raftLog{
		snapIndex: s.SnapIndex, snapTerm: s.SnapTerm, runs: slices.Clone(s.Runs), last: s.LastIndex,
		submitted: s.LastIndex, durable: s.LastIndex, maxCacheBytes: maxCacheBytes,
	}
	l.cache.append(s.Tail)
	l.cache.evict(maxCacheBytes, l.durable)
	return l
}

// termAt returns the term of the entry at index, if the log knows it. That includes the entry
// before the first: the snapshot's last, or index 0 of term 0.
func (l *raftLog) termAt(index uint64) (uint64, bool) {
	if index < l.snapIndex || index > l.last {
		return 0, false
	}
	if index == l.snapIndex {
		return l.snapTerm, true
	}
	return l.runs[l.runOf(index)].Term, true
}

// runOf returns the position of the run that contains index.
func (l *raftLog) runOf(index uint64) int {
	n := len(l.runs)
	if l.runs[n-1].First <= index {
		return n - 1
	}
	return sort.Search(n, func(i int) bool { return l.runs[i].First > index }) - 1
}

func (l *raftLog) lastTerm() uint64 {
	if n := len(l.runs); n > 0 {
		return l.runs[n-1].Term
	}
	return l.snapTerm
}

// matches reports whether the log has an entry with this index and term (§5.3).
func (l *raftLog) matches(index, term uint64) bool {
	t, ok := l.termAt(index)
	return ok && t == term
}

// upToDate reports whether a log that ends with this entry is at least as up-to-date as this one
// (§5.4.1).
func (l *raftLog) upToDate(index, term uint64) bool {
	if term != l.lastTerm() {
		return term > l.lastTerm()
	}
	return index >= l.last
}

// findConflictByTerm returns the last entry at or before index with at most this term. Leader and
// follower both use it to skip whole terms when they look for the last common entry (§5.3, last
// paragraphs):
//
//	index     1 2 3 4 5 6
//	leader    1 1 1 5 5 5    append after 5@5 is rejected; 5@4 leads the leader to 3@1
//	follower  1 1 1 4 4      rejects with its last entry of term <= 5 as the hint: 5@4
func (l *raftLog) findConflictByTerm(index, term uint64) (uint64, uint64) {
	index = min(index, l.last)
	for i := len(l.runs) - 1; i >= 0; i-- {
		if l.runs[i].First > index {
			continue
		}
		if l.runs[i].Term <= term {
			return index, l.runs[i].Term
		}
		index = l.runs[i].First - 1
	}
	return min(index, l.snapIndex), l.snapTerm
}

// append adds entries at the end.
func (l *raftLog) append(entries []Entry) {
	for i := range entries {
		e := &entries[i]
		if e.Index != l.last+1 || e.Term < l.lastTerm() {
			panic(fmt.Sprintf("raft: RAFT-4: entry %d of term %d appended after %d of term %d", e.Index, e.Term, l.last, l.lastTerm()))
		}
		if n := len(l.runs); n == 0 || l.runs[n-1].Term != e.Term {
			l.runs = append(l.runs, TermRun{First: e.Index, Term: e.Term})
		}
		l.last = e.Index
	}
	l.cache.append(entries)
}

// knownPrefix returns how many of the entries the log has already; the next one is missing or
// conflicts.
func (l *raftLog) knownPrefix(entries []Entry) int {
	for i := range entries {
		if !l.matches(entries[i].Index, entries[i].Term) {
			return i
		}
	}
	return len(entries)
}

// truncateFrom removes the entries from index on.
func (l *raftLog) truncateFrom(index uint64) {
	if index <= l.snapIndex || index > l.last {
		panic(fmt.Sprintf("raft: truncation from %d outside the log (%d, %d]", index, l.snapIndex, l.last))
	}
	keep := l.runOf(index)
	if l.runs[keep].First < index {
		keep++
	}
	l.runs = l.runs[:keep]
	l.cache.truncateFrom(index)
	l.last = index - 1
	l.submitted = min(l.submitted, l.last)
	l.durable = min(l.durable, l.last)
	for i := range l.writes {
		l.writes[i].last = min(l.writes[i].last, l.last)
	}
}

// startAfter moves the start of the log to just after the mark, which is then to be persisted.
// Later entries stay iff the log has the entry at the mark with its term.
func (l *raftLog) startAfter(m Mark) {
	if !l.matches(m.Index, m.Term) {
		l.reset(m)
	} else {
		l.dropTo(m.Index)
		// On disk, a mark that comes before its entries empties the log.
		l.submitted = max(l.submitted, m.Index)
	}
	l.snapIndex, l.snapTerm, l.mark = m.Index, m.Term, m
}

// reset empties the log: a snapshot replaces it. Nothing that it held is durable any more but what
// the state machine covers, even if a write is in progress (mutant REPL-17).
func (l *raftLog) reset(m Mark) {
	l.durable = min(l.durable, l.snapIndex)
	for i := range l.writes {
		l.writes[i].last = min(l.writes[i].last, l.durable)
	}
	l.runs, l.cache = nil, cache{}
	l.last, l.submitted = m.Index, m.Index
}

// dropTo removes the entries up to index.
func (l *raftLog) dropTo(index uint64) {
	if index == l.last {
		l.runs = l.runs[:0]
	} else {
		l.runs = slices.Delete(l.runs, 0, l.runOf(index+1))
		l.runs[0].First = index + 1
	}
	l.cache.dropTo(index)
}

// hasUnsubmitted reports whether something was not given to the shell yet.
func (l *raftLog) hasUnsubmitted() bool { return l.submitted < l.last || l.mark.Index != 0 }

// submit returns what was not given to the shell yet.
func (l *raftLog) submit(state HardState, now time.Duration) Persist {
	p := Persist{State: state, Mark: l.mark}
	l.mark = Mark{}
	if l.submitted < l.last {
		p.Entries, _, _ = l.cache.slice(l.submitted+1, l.last, int(^uint(0)>>1))
	}
	l.lastSeq++
	p.Seq = l.lastSeq
	l.submitted = l.last
	l.writes = append(l.writes, diskWrite{seq: p.Seq, last: l.last, state: state, at: now, mark: p.Mark.Index != 0})
	return p
}

// persisted records that the writes up to seq are durable. It returns the newest durable hard
// state, if any of them is news.
func (l *raftLog) persisted(seq uint64) (HardState, bool) {
	if seq > l.lastSeq {
		panic(fmt.Sprintf("raft: Persisted(%d) but there were only %d", seq, l.lastSeq))
	}
	done := 0
	for done < len(l.writes) && l.writes[done].seq <= seq {
		done++
	}
	if done == 0 {
		return HardState{}, false
	}
	newest := l.writes[done-1]
	l.writes = slices.Delete(l.writes, 0, done)
	l.durable = max(l.durable, newest.last)
	l.cache.evict(l.maxCacheBytes, l.durable)
	return newest.state, true
}

// check returns the first violated invariant, at a cost that does not depend on the length of the
// log.
func (l *raftLog) check() error {
	if l.snapIndex > l.submitted || l.durable > l.submitted || l.submitted > l.last || (l.snapIndex > l.durable && !l.markPending()) {
		return fmt.Errorf("LOG-1: snapshot %d, durable %d, handed %d, last %d", l.snapIndex, l.durable, l.submitted, l.last)
	}
	if n := len(l.runs); (n > 0) != (l.last > l.snapIndex) || (n > 0 && l.runs[n-1].First > l.last) ||
		(n > 1 && l.runs[n-2].Term >= l.runs[n-1].Term) {
		return fmt.Errorf("LOG-2: runs %v of (%d, %d]", l.runs, l.snapIndex, l.last)
	}
	c := l.cache.entries
	safe := max(l.durable, l.snapIndex)
	if len(c) == 0 && safe < l.last {
		return fmt.Errorf("LOG-3: entries (%d, %d] are neither durable nor in memory", l.durable, l.last)
	}
	if n := len(c); n > 0 && (c[n-1].Index != l.last || c[0].Index+uint64(n)-1 != l.last || c[0].Index > safe+1 || c[0].Index <= l.snapIndex) {
		return fmt.Errorf("LOG-3: memory holds [%d, %d] of a log that ends at %d, durable to %d", c[0].Index, c[n-1].Index, l.last, l.durable)
	}
	return nil
}

// markPending reports whether the start of the log is not durable yet.
func (l *raftLog) markPending() bool {
	return l.mark.Index != 0 || slices.ContainsFunc(l.writes, func(h diskWrite) bool { return h.mark })
}

// lastNotCached returns the last index that is only on disk.
func (l *raftLog) lastNotCached() uint64 {
	if len(l.cache.entries) == 0 {
		return l.last
	}
	return l.cache.first() - 1
}

// cache holds the newest entries of the log in memory: a contiguous suffix.
//
// Its backing array is only appended to: truncation and eviction re-slice, and the next append
// moves to a new array. So slices that were handed out (in messages, writes, to the applier) stay
// valid and unchanged.
type cache struct {
	entries []Entry
	bytes   int
}

// first returns the index of the oldest cached entry. The cache must not be empty.
func (c *cache) first() uint64 { return c.entries[0].Index }

func (c *cache) append(entries []Entry) {
	c.entries = append(c.entries, entries...)
	for i := range entries {
		c.bytes += entries[i].Size()
	}
}

// truncateFrom removes the entries from index on.
func (c *cache) truncateFrom(index uint64) {
	keep := len(c.entries)
	for keep > 0 && c.entries[keep-1].Index >= index {
		keep--
		c.bytes -= c.entries[keep].Size()
	}
	c.entries = c.entries[:keep:keep]
}

// dropTo removes the entries up to index.
func (c *cache) dropTo(index uint64) { c.evict(-1, index) }

// evict removes the oldest entries up to index until at most limit bytes are left.
func (c *cache) evict(limit int, index uint64) {
	drop := 0
	for c.bytes > limit && drop < len(c.entries) && c.entries[drop].Index <= index {
		c.bytes -= c.entries[drop].Size()
		drop++
	}
	if drop == len(c.entries) {
		c.entries = nil
		return
	}
	c.entries = c.entries[drop:]
}

// slice returns as many of the entries lo..hi as fit in maxBytes, at least one, and their size. ok
// is false if lo is not cached.
func (c *cache) slice(lo, hi uint64, maxBytes int) (entries []Entry, size int, ok bool) {
	if len(c.entries) == 0 || lo < c.first() || lo > hi {
		return nil, 0, false
	}
	entries = c.entries[lo-c.first() : hi+1-c.first()]
	n, size := prefix(entries, maxBytes)
	return entries[:n:n], size, true
}

// prefix returns how many of the entries fit in maxBytes, at least one, and their size.
func prefix(entries []Entry, maxBytes int) (n, size int) {
	for n < len(entries) {
		s := entries[n].Size()
		if n > 0 && size+s > maxBytes {
			break
		}
		size += s
		n++
	}
	return n, size
}
