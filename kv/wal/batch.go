package wal

import (
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/raft"
)

// DefaultSectionBytes is the approximate size limit of a section of a frame, unless a single entry
// is larger. Reading an entry requires reading its whole section.
const DefaultSectionBytes = 256 << 10

// Batch collects what one Commit makes durable. It is encoded as it is filled, so the caller's
// slices may be reused after each Add.
type Batch struct {
	// SectionBytes is the size at which the entries of one Add continue in another section. It may
	// be changed at any time. Observer is notified when that happens, and may be nil.
	SectionBytes int
	Observer     limit.Observer

	buf      []byte // room for the frame header, then the payload
	sections []section
	runs     []raft.TermRun // backing storage for the sections' runs
}

// NewBatch returns an empty batch.
func NewBatch() *Batch {
	b := &Batch{SectionBytes: DefaultSectionBytes}
	b.Reset()
	return b
}

// Reset empties the batch and keeps its memory. It must not be called while a
// Commit of the batch runs.
func (b *Batch) Reset() {
	if cap(b.buf) < frameHdrSize {
		b.buf = make([]byte, frameHdrSize, 4096)
	}
	b.buf = b.buf[:frameHdrSize]
	b.sections = b.sections[:0]
	b.runs = b.runs[:0]
}

// Len is the number of sections in the batch: at least one for each Add. A batch
// with Len 0 needs no Commit.
func (b *Batch) Len() int { return len(b.sections) }

// Bytes returns the size of the batch in the log, in bytes.
func (b *Batch) Bytes() int { return int(frameSize(int64(len(b.buf) - frameHdrSize))) }

// Add appends a hand-off of the replica to the batch. The hand-offs of one group must be added in
// order. A replica id that differs from the group's last id restarts the group's history, and must
// have a higher generation. Add panics on input that no correct Raft core produces: group or
// replica 0, entries that are not consecutive, or terms that decrease or exceed the hard state's
// term. A batch holds at most 1 GiB.
func (b *Batch) Add(g raft.GroupID, replica raft.ReplicaID, p *raft.Persist) {
	checkPersist(g, replica, p)
	s := section{group: g, replica: replica, state: p.State, mark: p.Mark}
	rest := p.Entries
	for {
		n := b.addSection(s, rest)
		rest = rest[n:]
		if len(rest) == 0 {
			break
		}
		s.mark = raft.Mark{}
	}
	if len(b.buf)-frameHdrSize > maxPayload {
		panic(fmt.Sprintf("wal: a batch of %d bytes is over the limit of %d", len(b.buf), maxPayload))
	}
}

func checkPersist(g raft.GroupID, replica raft.ReplicaID, p *raft.Persist) {
	if g == 0 || replica == 0 {
		panic(fmt.Sprintf("wal: group %d, replica %d: 0 never names a group or a replica", g, replica))
	}
	if p.Mark.Term > p.State.Term {
		panic(fmt.Sprintf("wal: group %d: the mark at %d has term %d, above the hard state's %d",
			g, p.Mark.Index, p.Mark.Term, p.State.Term))
	}
	for i := range p.Entries {
		e := &p.Entries[i]
		switch {
		case e.Index == 0 || e.Index != p.Entries[0].Index+uint64(i):
			panic(fmt.Sprintf("wal: group %d: entry %d at position %d of a hand-off that starts at %d",
				g, e.Index, i, p.Entries[0].Index))
		case i > 0 && e.Term < p.Entries[i-1].Term:
			panic(fmt.Sprintf("wal: group %d: term of entry %d goes back from %d to %d",
				g, e.Index, p.Entries[i-1].Term, e.Term))
		case e.Term > p.State.Term:
			panic(fmt.Sprintf("wal: group %d: entry %d has term %d, above the hard state's %d",
				g, e.Index, e.Term, p.State.Term))
		}
	}
}

// addSection encodes the section with as many of the entries as fit, and returns their number.
func (b *Batch) addSection(s section, entries []raft.Entry) int {
	start, run := len(b.buf), len(b.runs)
	b.buf = append(b.buf, make([]byte, sectionHdrSize)...)
	if s.mark.Index > 0 {
		b.buf = appendMark(b.buf, &s.mark)
		s.mark.Config = b.buf[len(b.buf)-len(s.mark.Config):] // the caller may reuse its slice
	}
	n := 0
	for n < len(entries) && (n == 0 || len(b.buf)-start+len(entries[n].Data) < b.SectionBytes) {
		e := &entries[n]
		b.buf = appendEntry(b.buf, e)
		b.runs = addRun(b.runs, n == 0, e.Index, e.Term)
		n++
	}
	b.Observer.If(limit.LogSectionBytes, n < len(entries))
	s.count, s.offset, s.length = uint32(n), uint32(start), uint32(len(b.buf)-start)
	if n > 0 {
		s.first = entries[0].Index
		s.runs = b.runs[run:]
	}
	s.encode(b.buf[start:])
	b.sections = append(b.sections, s)
	return n
}

// A tombstone is what remains in the log of a destroyed replica: a hard state with a term that no
// replica reaches, and a mark after which there can be no entries. So the replica can write nothing
// more (terms never decrease), its entries pin no segment, and only a replica of a higher
// generation can take its place (WAL-11).
const (
	tombTerm  = math.MaxUint64
	tombIndex = math.MaxUint64 - 1
)

// MaxTerm is the highest term that a replica may reach.
const MaxTerm = tombTerm - 1

// AddTombstone records that the replica is permanently removed, along with all its state in the
// log. A replica that must never act again under its id commits the tombstone before any of its
// data is deleted.
func (b *Batch) AddTombstone(g raft.GroupID, replica raft.ReplicaID) {
	b.Add(g, replica, &raft.Persist{
		State: raft.HardState{Term: tombTerm},
		Mark:  raft.Mark{Index: tombIndex, Term: tombTerm},
	})
}

// Destroyed reports whether the newest replica of the group that the log knows is permanently
// removed.
func (g *GroupState) Destroyed() bool { return g.Restored.HardState.Term == tombTerm }
