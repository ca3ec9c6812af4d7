package wal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
)

// maxCarry limits the entries that one Prune rewrites, in bytes. They must also be less than a
// quarter of the space that rewriting them frees, so that pruning always shrinks the log.
const maxCarry = 1 << 20

// holder is a group that needs entries of segments before the newest.
type holder struct {
	group   raft.GroupID
	oldest  uint64 // segment
	extents []extent
}

// Prunable reports whether Prune would delete a segment. It costs next to nothing unless entries
// became obsolete or a segment was created since the last call.
func (l *Log) Prunable() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil || l.settled || l.oldest == l.newest {
		return false
	}
	floor, _ := l.plan()
	l.settled = floor == l.oldest
	return !l.settled
}

// PinnedBytes returns the approximate size of the full segments that cannot be deleted as long as a
// group needs its oldest entry.
func (l *Log) PinnedBytes(id raft.GroupID) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	g := l.groups[id]
	if g == nil || g.index.oldest() == 0 {
		return 0
	}
	return int64(l.newest-g.index.oldest()) * l.options.SegmentBytes
}

// Prune deletes the segments that no group needs. If a group has only a few entries left in old
// segments, Prune rewrites them into the active segment, up to 1 MiB for all groups. A group with
// more entries keeps its segments until a mark is committed for it.
//
// Prune is called like Commit, and never concurrently with it. If reading the entries to rewrite
// fails, Prune returns the error, deletes nothing and does not stop the log, and Prunable returns
// false until something changes. Any other error is final.
func (l *Log) Prune() error {
	l.mu.Lock()
	err := l.err
	floor, holders := l.plan()
	oldest := l.oldest
	l.mu.Unlock()
	if err != nil || floor == oldest {
		return err
	}
	if err := l.carry(holders); err != nil {
		l.mu.Lock()
		l.settled = true // do not retry until something changes
		l.mu.Unlock()
		return err
	}
	l.mustNotNeed(floor)
	if err := l.raiseFloor(floor); err != nil {
		return l.fail(err)
	}
	l.mu.Lock()
	l.oldest = floor // readers that find a segment deleted retry (ReadEntries)
	l.mu.Unlock()
	var gone []uint64
	for n := oldest; n < floor; n++ {
		gone = append(gone, n)
	}
	if err := unlink(&l.options, gone); err != nil {
		return l.fail(err)
	}
	return nil
}

// plan returns the highest floor that is worth reaching, and the groups whose entries must be
// carried for it. The floor is l.oldest if nothing can be deleted. mu is held.
func (l *Log) plan() (floor uint64, carry []holder) {
	var holders []holder
	for id, g := range l.groups {
		if at := g.index.oldest(); at != 0 && at < l.newest {
			holders = append(holders, holder{group: id, oldest: at})
		}
	}
	slices.SortFunc(holders, func(a, b holder) int {
		return cmp.Or(cmp.Compare(a.oldest, b.oldest), cmp.Compare(a.group, b.group))
	})
	// floorWithout returns the floor that can be reached if the first n holders are carried.
	floorWithout := func(n int) uint64 {
		if n == len(holders) {
			return l.newest
		}
		return holders[n].oldest
	}
	floor = floorWithout(0)
	var n int
	var size, accepted int64
	for i, h := range holders {
		size += l.groups[h.group].index.bytes(maxCarry)
		if size > maxCarry {
			break
		}
		// Segments that go anyway do not count. Otherwise busy groups would be rewritten for next to
		// nothing after each compaction, which stalls a slow disk.
		next := floorWithout(i + 1)
		gained := min(int64(next-floor), 1<<20) * l.options.SegmentBytes
		if size-accepted <= gained/4 {
			floor = next
			n = i + 1
			accepted = size
		}
	}
	for i := range holders[:n] {
		holders[i].extents = slices.Clone(l.groups[holders[i].group].index.extents)
	}
	return floor, holders[:n]
}

// carry rewrites all entries of the groups into the active segment. They replace themselves, so
// this is a commit like any other.
func (l *Log) carry(holders []holder) error {
	if len(holders) == 0 {
		return nil
	}
	r := reader{options: &l.options}
	defer r.close()
	b := NewBatch()
	for i := range holders {
		h := &holders[i]
		st := &l.groups[h.group].state
		var entries []raft.Entry
		for j := range h.extents {
			err := r.read(h.group, &h.extents[j], func(e raft.Entry) bool {
				if e.Index > st.mark.Index {
					entries = append(entries, e)
				}
				return true
			})
			if err != nil {
				return fmt.Errorf("wal: carry entries of group %d out of old segments: %w", h.group, err)
			}
		}
		b.Add(h.group, st.replica, &raft.Persist{State: st.hard, Entries: entries})
	}
	return l.Commit(b)
}

// mustNotNeed panics if a group has entries in segments before the floor. This is the last chance
// to notice such a bug.
func (l *Log) mustNotNeed(floor uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(l.groups)) {
		if at := l.groups[id].index.oldest(); at != 0 && at < floor {
			panic(fmt.Sprintf("wal: segments before %d are to be deleted, but group %d needs segment %d", floor, id, at))
		}
	}
}

// raiseFloor durably records that the segments before floor are no longer needed.
func (l *Log) raiseFloor(floor uint64) error {
	if err := l.reserve(frameHdrSize + 8); err != nil {
		return err
	}
	l.buf = append(l.buf[:0], make([]byte, frameHdrSize)...)
	l.buf = le.AppendUint64(l.buf, floor)
	if _, err := l.write(l.buf, frameFloor); err != nil {
		return err
	}
	l.floor = floor
	return nil
}

// unlink deletes segments that a durable floor excludes, in the order given.
func unlink(o *Options, numbers []uint64) error {
	if len(numbers) == 0 {
		return nil
	}
	for _, n := range numbers {
		path := o.FS.PathJoin(o.Dir, segmentName(n))
		if err := o.FS.Remove(path); err != nil {
			return failed("remove", path, 0, err)
		}
	}
	return o.syncDir()
}
