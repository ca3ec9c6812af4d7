package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// Recovery is what Open found.
type Recovery struct {
	// Groups holds every group the log knows of, ascending: also those whose replica was removed,
	// so that no replica id is ever used again.
	Groups []GroupState
	// Cluster and Node own the log, and Store is its store id.
	Cluster uint64
	Node    env.NodeID
	Store   uint64
	// Fresh is set if there was no log, or one that never finished its creation. A node that had a
	// log before must treat this as the loss of its disk.
	Fresh bool
	// Clean is set if the log had been closed with Close.
	Clean bool
	// TornBytes is the length of a torn write that was discarded, in bytes.
	TornBytes int64
	// Segments, Frames and Bytes count what is in the log.
	Segments int
	Frames   int64
	Bytes    int64
	// Records counts the sections: one or more for each Batch.Add.
	Records int64
	// Floor is the oldest segment of the log; Obsolete are the older ones that were still
	// there: Open deletes them.
	Floor    uint64
	Obsolete []uint64
}

// GroupState is what a group's replica starts from.
type GroupState struct {
	Group raft.GroupID
	// Replica is the newest replica of the group that this log belonged to.
	Replica raft.ReplicaID
	// Restored lacks Applied, which the storage engine knows.
	Restored raft.Restored
}

// Open opens the log in the directory, creating both where missing, and returns what it holds. A
// torn last write is discarded, and segments that a Prune did not get to delete are deleted. Open
// fails with *CorruptError, *WrongOwnerError or *FormatError and then changes nothing, as with
// ErrMissing; or with an I/O error. It panics on options out of bounds, and if Store is 0 and there
// is no log yet.
func Open(o Options) (*Log, *Recovery, error) {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = DefaultSegmentBytes
	}
	if o.SegmentBytes < minSegmentBytes || o.SegmentBytes > maxPayload {
		panic(fmt.Sprintf("wal: segments of %d bytes are not within %d and %d", o.SegmentBytes, minSegmentBytes, maxPayload))
	}
	if o.MustExist {
		// Check before anything is created, since a new log would be mistaken for the old log at
		// the next start.
		if exists, err := Exists(o.FS, o.Dir); err != nil {
			return nil, nil, err
		} else if !exists {
			return nil, nil, missing(o.Dir)
		}
	}
	if err := o.makeDir(); err != nil {
		return nil, nil, err
	}
	r := newReplay(&o)
	if err := r.run(); err != nil {
		return nil, nil, err
	}
	active, err := r.activate()
	if err != nil {
		return nil, nil, err
	}
	l := &Log{
		options: o, active: active, next: r.next, floor: r.found.Floor, noted: r.noted, groups: r.groups,
		oldest: r.found.Floor, newest: active.number,
	}
	l.durable.Store(r.next.number - 1)
	if err := r.finish(l); err != nil {
		return nil, nil, closing(l.active.file, err)
	}
	found := r.found // a copy, so that the segment read last is not kept alive
	return l, &found, nil
}

// Exists reports whether the directory holds a log, intact or damaged, whose creation was
// completed; a missing directory holds none. It reads no more than the first segment, changes
// nothing, and is false wherever Open would find Recovery.Fresh.
func Exists(files env.FS, dir string) (bool, error) {
	segments, noted, err := list(files, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil || len(segments) == 0 || noted.segment > 0 {
		return noted.segment > 0, err
	}
	if segments[len(segments)-1] > 1 {
		return true, nil // only a log that had its first segment gets another
	}
	data, err := readSegment(files, files.PathJoin(dir, segmentName(1)), nil)
	if err != nil {
		return false, err
	}
	_, sound := decodeSegmentHeader(data)
	return sound || lastNonZero(data) > segmentHdrSize, nil
}

// makeDir creates the directory. Once there is a segment, its name is durable.
func (o *Options) makeDir() error {
	if segments, _, err := list(o.FS, o.Dir); err == nil && len(segments) > 0 {
		return nil
	}
	if err := env.MakeDir(o.FS, o.Dir, 0o755); err != nil {
		return fmt.Errorf("wal: create %s: %w", o.Dir, err)
	}
	return nil
}

// activate opens the last segment for writing, or creates the first.
func (r *replay) activate() (*segment, error) {
	o := r.options
	if r.found.Fresh {
		if o.Store == 0 {
			panic(fmt.Sprintf("wal: cannot create a log in %s without a store number", o.Dir))
		}
		r.found.Segments, r.found.Cluster, r.found.Node, r.found.Store = 1, o.Cluster, o.Node, o.Store
		r.header = segmentHeader{
			version: formatVersion, cluster: o.Cluster, node: o.Node, number: 1, frame: 1, store: o.Store,
		}
		return createSegment(o, &r.header)
	}
	o.Store = r.found.Store
	if r.unborn {
		return createSegment(o, &r.header)
	}
	f, err := o.FS.OpenReadWrite(r.path)
	if err != nil {
		return nil, failed("open", r.path, 0, err)
	}
	s := &segment{
		file: f, path: r.path, number: r.header.number, at: r.header.place(),
		begin: r.begin, end: r.scan.end, zeroed: max(r.scan.end, int64(len(r.data))),
	}
	if err := r.settle(s); err != nil {
		return nil, closing(f, err)
	}
	return s, nil
}

// settle makes the recovered data durable, and discards a torn write. What was read may be in the
// page cache only, marked clean by a sync that failed under an earlier process, so syncing alone is
// not enough: the newest frame, the only one that can be in this state, and the zeros after it are
// written again.
func (r *replay) settle(s *segment) error {
	if err := s.zero(s.end, s.zeroed); err != nil {
		return err
	}
	if err := s.grow(r.options.SegmentBytes); err != nil { // as after each write; checkNewest relies on it
		return err
	}
	newest := r.data[:segmentHdrSize]
	if r.scan.last > 0 {
		newest = r.data[r.scan.last:r.scan.end]
	}
	if err := writeAt(s.file, newest, r.scan.last); err != nil {
		return failed("write", r.path, r.scan.last, err)
	}
	if err := s.file.Sync(); err != nil {
		return failed("sync", r.path, r.scan.last, err)
	}
	return r.options.syncDir()
}

// summarize fills in the groups of what was found, without entries.
func (r *replay) summarize() {
	for _, id := range slices.Sorted(maps.Keys(r.groups)) {
		st := &r.groups[id].state
		r.found.Groups = append(r.found.Groups, GroupState{Group: id, Replica: st.replica, Restored: st.restored()})
	}
}

// finish completes what a crash interrupted, now that all that was read is durable, prepares the
// log for commits, and adds the groups' newest entries to what Open returns.
func (r *replay) finish(l *Log) error {
	r.summarize()
	for i := range r.found.Groups {
		found := &r.found.Groups[i]
		g := l.groups[found.Group]
		g.state.configs = nil
		tail, err := l.tail(found.Group, &g.index)
		if err != nil {
			return err
		}
		found.Restored.Tail = tail
	}
	if l.active.number > 1 && l.active.begin == segmentHdrSize {
		if err := l.checkpoint(); err != nil {
			return err
		}
	}
	if err := l.record(); err != nil {
		return err
	}
	return unlink(r.options, r.found.Obsolete)
}

// tail returns the newest entries of a group that fit TailBytes.
func (l *Log) tail(id raft.GroupID, x *groupIndex) ([]raft.Entry, error) {
	r := reader{options: &l.options}
	defer r.close()
	var runs [][]raft.Entry // newest first
	size := 0
	for i := len(x.extents) - 1; i >= 0 && size < l.options.TailBytes; i-- {
		var run []raft.Entry
		err := r.read(id, &x.extents[i], func(e raft.Entry) bool {
			if e.Index > x.compacted {
				run = append(run, e)
			}
			return true
		})
		if err != nil {
			return nil, err
		}
		from := len(run)
		for ; from > 0; from-- {
			size += run[from-1].Size()
			if size > l.options.TailBytes {
				break
			}
		}
		runs = append(runs, run[from:])
	}
	slices.Reverse(runs)
	return slices.Concat(runs...), nil
}
