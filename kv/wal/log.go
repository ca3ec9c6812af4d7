package wal

import (
	"sync"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// DefaultSegmentBytes is the size of segments unless Options says otherwise.
const DefaultSegmentBytes = 64 << 20

// minSegmentBytes leaves room for the header and some frames.
const minSegmentBytes = 1 << 10

// Options specify the location and the owner of a log.
type Options struct {
	FS  env.FS
	Dir string
	// SegmentBytes is how large a segment gets, 1 KiB to 1 GiB; 0 stands for
	// DefaultSegmentBytes. A batch that is larger gets a larger segment to itself.
	SegmentBytes int64
	// Cluster and Node own the log: they are written into each segment, and a log of another owner
	// is rejected.
	Cluster uint64
	Node    env.NodeID
	// Store is the store id of a newly created log. The caller chooses it at random, and it must
	// not be 0. It distinguishes two logs of the same node. Recovery.Store is the id of the log
	// that was found.
	Store uint64
	// TailBytes is about how many bytes of each group's newest entries Open
	// returns in Recovery, measured with raft.Entry.Size; 0 for none.
	TailBytes int
	// MustExist makes Open fail with ErrMissing instead of creating a log. Set it if the node has
	// had a log before.
	MustExist bool
	// OnRotate is called when a segment is full. It may be nil, and must not block.
	OnRotate func()
}

// Log is the open log of a node.
//
// Commit, Prune and Close are called one at a time. ReadEntries, Prunable and Segments may be
// called by any number of goroutines at any time. The state that readers share with the committer
// is guarded by mu, which is never held during I/O: ReadEntries copies the extents it needs and
// reads through its own file handle, and bytes that an extent points to never change.
type Log struct {
	options Options

	// Owned by the committer:
	active *segment
	next   cursor
	floor  uint64 // the newest durable floor
	noted  note   // on disk
	buf    []byte // for frames that are not batches

	durable atomic.Uint64 // number of the newest frame that is synced

	mu sync.Mutex
	// groups is changed under mu, by the committer, which therefore may read the map without it.
	// Each group's state is owned by the committer, and its index is guarded by mu.
	groups map[raft.GroupID]*group
	// oldest and newest are the first and last existing segments. All extents lie within them.
	oldest, newest uint64
	// settled is set if Prunable was false and nothing has happened since that could change it.
	settled bool
	err     error // why the log has stopped permanently (WAL-7)
}

// group is what the log knows of a group.
type group struct {
	state state
	index groupIndex
}

// Commit makes the batch durable: when it returns nil, all of the batch survives a crash; when it
// fails, either all of the batch or none of it is found after a restart. Any error is final: this
// and all later calls return it.
//
// A mark at or below the group's mark is ignored. Commit panics if entries of a group would leave a
// gap, if a term would decrease, or if a replica is followed by one whose generation is not higher:
// the batch is not what the group's core handed over, in order.
func (l *Log) Commit(b *Batch) error {
	if err := l.failure(); err != nil || len(b.sections) == 0 {
		return err
	}
	// This must precede admit, because a new segment starts with a checkpoint of the durable state.
	if err := l.reserve(len(b.buf)); err != nil {
		return l.fail(err)
	}
	l.admit(b)
	offset, err := l.write(b.buf, frameBatch)
	if err != nil {
		return l.fail(err)
	}
	l.publish(b, offset)
	return nil
}

// Probe takes as long as a small Commit, but changes nothing: it writes some of the zeros after the
// last frame again, and syncs them. Like Commit, it stops the log if it fails.
func (l *Log) Probe() error {
	if err := l.failure(); err != nil {
		return err
	}
	s := l.active
	var zeros [frameAlign]byte
	if err := writeAt(s.file, zeros[:min(frameAlign, max(s.zeroed-s.end, 0))], s.end); err != nil {
		return l.fail(failed("write", s.path, s.end, err))
	}
	if err := s.file.SyncData(); err != nil {
		return l.fail(failed("sync", s.path, s.end, err))
	}
	return nil
}

// failure returns the error that stopped the log, or nil.
func (l *Log) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// fail stops the log permanently.
func (l *Log) fail(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
	return err
}

// admit applies the batch to the state of the groups before it is written. That is safe: if the
// batch never becomes durable, neither does anything after it.
func (l *Log) admit(b *Batch) {
	for i := range b.sections {
		s := &b.sections[i]
		g := l.groups[s.group]
		if g == nil {
			g = &group{}
			l.mu.Lock()
			l.groups[s.group] = g
			l.mu.Unlock()
		}
		if reason := g.state.apply(s); reason != "" {
			panic("wal: " + reason)
		}
	}
}

// publish makes a batch visible to readers once it is durable at the offset in the active segment.
func (l *Log) publish(b *Batch, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range b.sections {
		s := &b.sections[i]
		x := &l.groups[s.group].index
		if s.reset || s.compacted != x.compacted || s.count > 0 && s.first <= x.last() {
			l.settled = false // some entries are no longer needed
		}
		x.apply(s, l.active.number, offset)
	}
}

// reserve starts a new segment if a frame, header included, does not fit the active one.
func (l *Log) reserve(length int) error {
	s := l.active
	// A large checkpoint must not fill a segment.
	limit := max(l.options.SegmentBytes, 4*s.begin)
	if s.end+align(int64(length)) <= limit || s.end == s.begin {
		return nil
	}
	return l.rotate()
}

// write appends a frame to the active segment and syncs it. buf holds the payload after room for
// the header. It returns the frame's offset.
func (l *Log) write(buf []byte, kind byte) (int64, error) {
	length := len(buf) - frameHdrSize
	size := frameSize(int64(length))
	var padding [frameAlign]byte
	buf = append(buf, padding[:size-int64(len(buf))]...)
	s := l.active
	offset := s.end
	h := frameHeader{
		kind: kind, number: l.next.number, length: uint32(length), prev: l.next.chain,
		payload: checksum(buf[frameHdrSize:]),
	}
	h.encode(buf, s.at, offset)
	if err := writeAt(s.file, buf, offset); err != nil {
		return 0, failed("write", s.path, offset, err)
	}
	s.end += size
	if err := s.grow(l.options.SegmentBytes); err != nil {
		return 0, err
	}
	if err := s.file.SyncData(); err != nil {
		return 0, failed("sync", s.path, offset, err)
	}
	l.next = cursor{h.number + 1, h.sum}
	l.durable.Store(h.number)
	return offset, nil
}

// grow writes zeros ahead of the frames when these come near the end of the file;
// the sync of the frame just written covers them.
func (s *segment) grow(limit int64) error {
	s.zeroed = max(s.zeroed, s.end)
	if s.zeroed-s.end >= growBytes/2 || s.zeroed >= limit {
		return nil
	}
	to := min(limit, s.zeroed+growBytes)
	err := s.zero(s.zeroed, to)
	s.zeroed = to
	return err
}

// rotate starts the next segment. All frames of the active one are synced.
func (l *Log) rotate() error {
	if l.options.OnRotate != nil {
		defer l.options.OnRotate()
	}
	next, err := createSegment(&l.options, &segmentHeader{
		version: formatVersion, chain: l.next.chain, cluster: l.options.Cluster, node: l.options.Node,
		number: l.active.number + 1, frame: l.next.number, store: l.options.Store,
	})
	if err != nil {
		return err
	}
	old := l.active
	l.active = next
	if err := old.file.Close(); err != nil {
		return failed("close", old.path, old.end, err)
	}
	if err := l.checkpoint(); err != nil {
		return err
	}
	return l.record()
}

// checkpoint begins the active segment, which is not the first and has no frames yet.
func (l *Log) checkpoint() error {
	l.buf = append(l.buf[:0], make([]byte, frameHdrSize)...)
	l.buf = appendCheckpoint(l.buf, l.floor, l.groups)
	if _, err := l.write(l.buf, frameCheckpoint); err != nil {
		return err
	}
	l.active.begin = l.active.end
	l.mu.Lock()
	l.newest, l.settled = l.active.number, false
	l.mu.Unlock()
	return nil
}

// Segments returns the numbers of the oldest and the newest existing segment.
func (l *Log) Segments() (oldest, newest uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.oldest, l.newest
}

// Durable returns the number of the newest frame that is on the disk. It never decreases during the
// life of the log, even across restarts, so a smaller number indicates an older copy.
func (l *Log) Durable() uint64 { return l.durable.Load() }

// Close writes a closing frame, which shows that the log is complete, and releases the log. After a
// failure it releases the log and returns the failure.
func (l *Log) Close() error {
	err := l.failure()
	if err == ErrClosed {
		return nil
	}
	if err == nil {
		_ = l.fail(ErrClosed)
		if err = l.reserve(frameHdrSize); err == nil {
			_, err = l.write(make([]byte, frameHdrSize), frameClose)
		}
	}
	if closeErr := l.active.file.Close(); err == nil && closeErr != nil {
		err = failed("close", l.active.path, l.active.end, closeErr)
	}
	return err
}
