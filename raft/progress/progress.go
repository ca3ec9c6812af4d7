package progress

import "fmt"

// State is how the follower is replicated to.
type State uint8

const (
	// Probe: one append at a time, to find the last common entry.
	Probe State = iota
	// Replicate: pipelined appends.
	Replicate
	// Snapshot: no appends, the follower needs compacted entries.
	Snapshot
	numStates
)

// String names the state.
func (s State) String() string { return [...]string{"probe", "replicate", "snapshot"}[s] }

// legal[from][to] reports whether a transition is allowed. Replicate to Replicate would forget the
// appends in flight.
var legal = [numStates][numStates]bool{
	Probe:     {Replicate: true, Snapshot: true},
	Replicate: {Probe: true, Snapshot: true},
	Snapshot:  {Probe: true, Replicate: true},
}

// smallProbeBytes is the size up to which a probe is repeated with its entries, which saves a round
// trip if it was really lost.
const smallProbeBytes = 4 << 10

// Limits bounds what is in flight to one follower; both are at least 1.
type Limits struct {
	MaxAppends int
	MaxBytes   int
}

// Progress is what a leader knows of one follower: nextIndex and matchIndex of Figure 2, and flow
// control. Create it with New.
type Progress struct {
	limits Limits
	state  State
	match  uint64
	next   uint64
	// paused: nothing is sent until Resume, or a response in Probe.
	paused bool
	// largeProbe is set while a probe of more than smallProbeBytes has no response.
	largeProbe bool
	// fetchLo is the first index of the outstanding fetch, 0 if there is none.
	fetchLo uint64
	// needed is the room in bytes that the next append is known to need, or 0.
	needed int
	flight inflights
}

// New returns the progress of a follower that is assumed to lack the entries from next on (§5.3).
// match starts at 0: only the follower's responses advance it.
func New(next uint64, limits Limits) Progress {
	if next == 0 || limits.MaxAppends < 1 || limits.MaxBytes < 1 {
		panic(fmt.Sprintf("progress: next %d and limits %+v must be at least 1", next, limits))
	}
	return Progress{limits: limits, next: next}
}

// State returns the current state.
func (p *Progress) State() State { return p.state }

// Match returns the last index that the follower acknowledged as durable.
func (p *Progress) Match() uint64 { return p.match }

// Next returns the index of the next entry to send.
func (p *Progress) Next() uint64 { return p.next }

// Paused reports whether sending waits for a response or Resume.
func (p *Progress) Paused() bool { return p.paused }

// OmitEntries reports whether the next append must be empty, because its entries may still be on
// their way (PROG-7).
func (p *Progress) OmitEntries() bool { return p.largeProbe }

// Fetching returns the first index of the outstanding fetch, 0 if there is none.
func (p *Progress) Fetching() uint64 { return p.fetchLo }

// Inflight returns the number and bytes of appends in flight.
func (p *Progress) Inflight() (appends, bytes int) { return p.flight.count, p.flight.bytes }

// Ready reports whether an append should be sent now, given the leader's last index. A probe is due
// even if there are no new entries.
func (p *Progress) Ready(last uint64) bool {
	if p.paused || p.fetchLo != 0 || p.state == Snapshot {
		return false
	}
	if p.state == Probe {
		return true
	}
	return p.next <= last && p.flight.count < p.limits.MaxAppends && p.Fits(p.needed)
}

// Fits reports whether an append of this size stays within the limit. The first one in flight
// always does: an entry above the limit must get through.
func (p *Progress) Fits(bytes int) bool {
	return p.flight.count == 0 || p.flight.bytes+bytes <= p.limits.MaxBytes
}

// AwaitRoom records that the next append has this size, and does not fit. Ready is false until it
// does (PROG-6).
func (p *Progress) AwaitRoom(bytes int) { p.needed = bytes }

// Room returns how many more bytes may be in flight.
func (p *Progress) Room() int { return max(0, p.limits.MaxBytes-p.flight.bytes) }

// Sent records an append with the entries next..last; last = next-1 if it had none.
func (p *Progress) Sent(last uint64, bytes int) {
	if last+1 < p.next || p.paused || p.fetchLo != 0 || p.state == Snapshot || !p.Fits(bytes) {
		panic(fmt.Sprintf("progress: append to %d (%d bytes) sent against the rules: %v", last, bytes, p))
	}
	if p.state == Probe {
		p.paused = true
		p.largeProbe = p.largeProbe || bytes > smallProbeBytes
		return
	}
	if last+1 == p.next || p.flight.count == p.limits.MaxAppends {
		panic(fmt.Sprintf("progress: append to %d (%d bytes) sent against the rules: %v", last, bytes, p))
	}
	p.flight.add(flight{last: last, bytes: bytes})
	p.next, p.needed = last+1, 0
}

// Ack records that the follower has durably stored all entries up to index, and reports whether
// that is new information. It does not end the Snapshot state: CaughtUp does.
func (p *Progress) Ack(index uint64) bool {
	if index < p.match || (index == p.match && p.state != Probe) {
		return false
	}
	p.match = max(p.match, index)
	p.next = max(p.next, p.match+1)
	p.flight.freeTo(index)
	if p.state == Probe {
		p.transition(Replicate)
	}
	return true
}

// Refuse records that the follower rejected an append after index prev, and suggested hint as the
// next prev to try. It reports whether that is new information: rejections of superseded appends,
// or of entries that have been acknowledged since, are ignored.
func (p *Progress) Refuse(prev, hint uint64) bool {
	if prev <= p.match || prev >= p.next || p.state == Snapshot {
		return false
	}
	if p.state == Probe && prev != p.next-1 {
		return false
	}
	if p.state == Replicate {
		p.transition(Probe)
	}
	p.next = max(p.match+1, min(prev, hint+1))
	p.paused = false
	p.largeProbe = false
	return true
}

// NeedSnapshot records that the entries from Next on are compacted.
func (p *Progress) NeedSnapshot() { p.transition(Snapshot) }

// CaughtUp ends the state Snapshot: the follower has acknowledged enough to continue from the log.
func (p *Progress) CaughtUp() {
	if p.state != Snapshot {
		panic(fmt.Sprintf("progress: caught up without a snapshot: %v", p))
	}
	p.transition(Replicate)
}

// SnapshotEnded leaves the Snapshot state when the transfer ends. Only the follower knows whether
// the snapshot helped, so it is probed with the first entry of the log. After a failed transfer,
// the probe waits for Resume.
func (p *Progress) SnapshotEnded(first uint64, ok bool) {
	if p.state != Snapshot {
		return
	}
	p.transition(Probe)
	p.next = max(p.next, first)
	p.paused = !ok
}

// Resume ends a pause: the append it waits for may be lost.
func (p *Progress) Resume() { p.paused = false }

// FetchStarted records that the entries from Next on were requested from the shell.
func (p *Progress) FetchStarted() {
	if p.fetchLo != 0 {
		panic(fmt.Sprintf("progress: second fetch while one is outstanding: %v", p))
	}
	p.fetchLo = p.next
}

// FetchEnded records the result of the fetch that starts at lo, and reports whether its entries
// are still needed. A failed fetch pauses sending until Resume.
func (p *Progress) FetchEnded(lo uint64, failed bool) bool {
	if lo == 0 || lo != p.fetchLo {
		return false
	}
	p.fetchLo = 0
	if failed {
		p.paused = true
	}
	return !failed && !p.paused && lo == p.next
}

// transition is the only place where the state changes.
func (p *Progress) transition(to State) {
	if !legal[p.state][to] {
		panic(fmt.Sprintf("progress: illegal transition from %v to %v", p.state, to))
	}
	p.state = to
	p.paused, p.needed = false, 0
	p.largeProbe = false
	p.flight.reset()
	if to == Replicate {
		p.next = p.match + 1
	}
}

// Check returns the first violated invariant, in constant time.
func (p *Progress) Check() error {
	if p.match >= p.next {
		return fmt.Errorf("PROG-1: match is not below next: %v", p)
	}
	if p.flight.count > 0 && p.state != Replicate {
		return fmt.Errorf("PROG-3: appends in flight: %v", p)
	}
	if p.flight.count > p.limits.MaxAppends {
		return fmt.Errorf("PROG-4: more than %d appends in flight: %v", p.limits.MaxAppends, p)
	}
	if p.flight.count > 1 && p.flight.bytes > p.limits.MaxBytes {
		return fmt.Errorf("PROG-4: more than %d bytes in flight: %v", p.limits.MaxBytes, p)
	}
	if n := p.flight.count; n > 0 && (p.flight.at(0).last <= p.match || p.flight.at(n-1).last >= p.next) {
		return fmt.Errorf("PROG-3: append in flight outside (match, next): %v", p)
	}
	return nil
}

// String formats the progress.
func (p *Progress) String() string {
	return fmt.Sprintf("%v match=%d next=%d inflight=%d/%dB paused=%t fetching=%d",
		p.state, p.match, p.next, p.flight.count, p.flight.bytes, p.paused, p.fetchLo)
}

// flight is an append in flight: its last index and its size in bytes.
type flight struct {
	last  uint64
	bytes int
}

// inflights is a queue of appends in flight, oldest first, in a growing ring buffer.
type inflights struct {
	ring  []flight
	start int
	count int
	bytes int
}

const firstRing = 8

func (f *inflights) at(i int) flight { return f.ring[(f.start+i)%len(f.ring)] }

func (f *inflights) add(fl flight) {
	if f.count == len(f.ring) {
		grown := make([]flight, max(firstRing, 2*len(f.ring)))
		for i := range f.count {
			grown[i] = f.at(i)
		}
		f.ring, f.start = grown, 0
	}
	f.ring[(f.start+f.count)%len(f.ring)] = fl
	f.count++
	f.bytes += fl.bytes
}

// freeTo removes the appends that end at or before index.
func (f *inflights) freeTo(index uint64) {
	for f.count > 0 && f.ring[f.start].last <= index {
		f.bytes -= f.ring[f.start].bytes
		f.start = (f.start + 1) % len(f.ring)
		f.count--
	}
}

func (f *inflights) reset() { f.start, f.count, f.bytes = 0, 0, 0 }
