package replica

// PinnedReads reads the state at exactly the current commit index, so that a node can read several
// partitions as of one point in time (REP-23). Nothing is paused for that: the entries up to the
// index and those after it merely go into different apply jobs.
type PinnedReads struct {
	*core
	// Pinned reads count against the limit of readState, which admit enforces.
	readState *readState
	admit     func(Reader) bool
	// waiting is sorted by index, because the commit index never decreases.
	waiting fifo[pinnedRead]
}

type pinnedRead struct {
	index  uint64
	reader Reader
}

// Read serves a read at the commit index. It does not confirm the leadership. The replica must be
// Settled. If it then loses its leadership and installs a Raft snapshot, the read is served at a
// later index, which ReadDone reports.
func (p *PinnedReads) Read(rd Reader) {
	if p.admit(rd) {
		p.waiting.push(pinnedRead{p.raft.Commit(), rd})
	}
}

// bound lowers hi, the last entry of the next apply job, to the index of the next read.
func (p *PinnedReads) bound(hi uint64) uint64 {
	if p.waiting.len() == 0 {
		return hi
	}
	return min(hi, p.waiting.front().index)
}

// ready removes the reads that a state machine at index has reached, and appends them to into.
func (p *PinnedReads) ready(index uint64, into []Reader) []Reader {
	for p.waiting.len() > 0 && p.waiting.front().index <= index {
		into = append(into, p.waiting.pop().reader)
	}
	return into
}

// dropAll ends all reads.
func (p *PinnedReads) dropAll(why Drop) {
	for p.waiting.len() > 0 {
		p.readState.drop([]Reader{p.waiting.pop().reader}, why)
	}
}
