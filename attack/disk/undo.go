package disk

import (
	"bytes"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"
)

// blockSize is the size of a page, and the unit in which old contents are saved.
const blockSize = 4096

var (
	zeros      [blockSize]byte
	errTooMuch = errors.New("too much of it is unsynced or mapped")
)

// contents is the file of an undoLog.
type contents interface {
	io.ReaderAt
	io.WriterAt
	Truncate(size int64) error
	// Data returns the parts of a span that are not holes.
	Data(span) spans
}

// undoLog holds a file's durable state, as far as it may differ from the present one.
type undoLog struct {
	// size is the durable size, and lowest the smallest size that the file has had since.
	size, lowest int64
	// allocated is the size that was last set in one step, rather than by writing.
	allocated int64
	// The durable contents of saved are in blocks, by offset. A block that is absent consists of
	// zeros, and so does everything from size on, which always counts as saved.
	saved  spans
	blocks map[int64][]byte
	// written has the bytes that were written since the last sync, and dropped those that a failed
	// sync has dropped (ROLLBACK-9).
	written, dropped spans
}

// newUndoLog returns the log of a file whose present contents are durable.
func newUndoLog(size int64) *undoLog {
	return &undoLog{size: size, lowest: size, saved: spans{from(size)}, blocks: map[int64][]byte{}}
}

// memory returns the number of saved bytes.
func (u *undoLog) memory() int64 { return int64(len(u.blocks)) * blockSize }

// clean reports whether the log has no information.
func (u *undoLog) clean() bool {
	return u.lowest == u.size && u.saved[0].From == u.size && len(u.dropped) == 0
}

// pages returns the whole blocks that a span touches.
func pages(r span) span {
	if r.From >= r.To {
		return span{}
	}
	return span{From: r.From - r.From%blockSize, To: (r.To + blockSize - 1) / blockSize * blockSize}
}

// split yields the parts of a span that lie in one block each, after the offset of that block.
func split(r span) iter.Seq2[int64, span] {
	return func(yield func(int64, span) bool) {
		for at, end := pages(r).From, pages(r).To; at < end && yield(at, intersect(r, spanAt(at, blockSize))); at += blockSize {
		}
	}
}

// stored returns the parts of a span for which there are blocks.
func (u *undoLog) stored(r span) (parts spans) {
	if (r.To-r.From)/blockSize > int64(len(u.blocks)) {
		for _, at := range slices.Sorted(maps.Keys(u.blocks)) {
			parts.add(intersect(r, spanAt(at, blockSize)))
		}
		return parts
	}
	for at, part := range split(r) {
		if u.blocks[at] != nil {
			parts.add(part)
		}
	}
	return parts
}

// durable returns the durable contents of a saved span within one block.
func (u *undoLog) durable(at int64, part span) []byte {
	if block := u.blocks[at]; block != nil {
		return block[part.From-at : part.To-at]
	}
	return zeros[:part.To-part.From]
}

// erase makes the saved contents of a span zeros.
func (u *undoLog) erase(r span) {
	for _, stored := range u.stored(r) {
		for at, part := range split(stored) {
			clear(u.durable(at, part))
			if bytes.Equal(u.blocks[at], zeros[:]) {
				delete(u.blocks, at)
			}
		}
	}
}

// observe takes note of the file's present size. A truncation that was not announced, or that a
// sync overtook, counts as durable, since the bytes that it removed were not saved.
func (u *undoLog) observe(size int64) {
	u.lowest = min(u.lowest, size)
	u.dropped.remove(from(size))
	if len(u.saved.missing(from(size))) > 0 {
		u.commitSize(size)
	}
}

// commitSize makes the truncations and the present size durable.
func (u *undoLog) commitSize(size int64) {
	u.erase(span{From: u.lowest, To: u.size})
	u.saved.add(from(u.lowest))
	u.size, u.lowest = size, size
}

// save must be called before the bytes of a span may change; size is the file's present size. After
// an error, which includes needing more memory than limit, the log is useless.
func (u *undoLog) save(file contents, size int64, r span, limit int64) error {
	u.observe(size)
	var buffer [blockSize]byte
	for _, gap := range u.saved.missing(pages(intersect(r, span{To: u.size}))) {
		for _, data := range file.Data(gap) {
			for at, part := range split(data) {
				present := buffer[:part.To-part.From]
				if n, err := file.ReadAt(present, part.From); n < len(present) {
					return err
				}
				if u.blocks[at] == nil && !bytes.Equal(present, zeros[:len(present)]) {
					u.blocks[at] = make([]byte, blockSize)
				}
				if u.blocks[at] != nil {
					copy(u.durable(at, part), present)
				}
				if u.memory() > limit {
					return errTooMuch
				}
			}
		}
		u.saved.add(gap)
	}
	return nil
}

// write takes note of a write to a span that has been saved. It makes whole pages dirty, so a later
// sync also saves what a failed one has dropped in them.
func (u *undoLog) write(r span) {
	u.written.add(r)
	for _, again := range u.dropped.within(pages(r)) {
		u.written.add(again)
	}
	u.dropped.remove(pages(r))
}

// sync makes the present size, and the pages of a span, durable.
func (u *undoLog) sync(size int64, r span) {
	u.observe(size)
	u.commitSize(size)
	u.written.remove(pages(r))
	for _, part := range u.dropped.missing(intersect(pages(r), span{To: size})) {
		u.erase(part)
		u.saved.remove(part)
	}
}

// drop is the effect of a failed sync (ROLLBACK-9).
func (u *undoLog) drop(size int64) {
	u.observe(size)
	for _, r := range u.written.within(span{To: size}) {
		u.dropped.add(r)
	}
	u.written = nil
}
