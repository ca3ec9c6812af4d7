package disk

import (
	"io"
	"math"
)

// blockSize is the unit in which old contents are saved.
const blockSize = 4096

// toEnd is the length of a range that has no known end.
const toEnd = math.MaxInt64

// undoLog holds what is needed to return a file to its state at the last sync. It does no I/O of
// its own.
type undoLog struct {
	// size is the file's durable size.
	size int64
	// lowest is the smallest size that the announced changes can give the file. All blocks from
	// there to size are saved.
	lowest int64
	// blocks has the durable contents of the blocks that may have changed, by offset.
	blocks map[int64][]byte
}

// change is a modification of a file that is about to happen.
type change struct {
	// offset and length are the range whose present contents may be lost.
	offset, length int64
	// shrinks is set if the file may end as early as offset afterwards.
	shrinks bool
}

// contents is the file that an undoLog restores.
type contents interface {
	io.ReaderAt
	io.WriterAt
	Truncate(size int64) error
}

// newUndoLog returns the log of a file whose present contents are durable.
func newUndoLog(size int64) *undoLog {
	return &undoLog{size: size, lowest: size, blocks: map[int64][]byte{}}
}

// memory returns an upper bound for the saved bytes.
func (u *undoLog) memory() int64 { return int64(len(u.blocks)) * blockSize }

// observe takes note of the file's present size. A truncation that was not announced, or that a
// sync overtook, counts as durable, since the bytes that it removed were not saved.
func (u *undoLog) observe(size int64) {
	if size >= u.lowest {
		return
	}
	u.size, u.lowest = size, size
	for at, block := range u.blocks {
		if at >= size {
			delete(u.blocks, at)
		} else {
			u.blocks[at] = block[:min(int64(len(block)), size-at)]
		}
	}
}

// save must be called before a change; size is the file's present size. It reports false if the
// file could not be read, or if the log would need more memory than limit. The log is then useless.
func (u *undoLog) save(file io.ReaderAt, size int64, c change, limit int64) bool {
	u.observe(size)
	if c.offset < 0 || c.length <= 0 || c.offset >= u.size {
		return true
	}
	end := c.offset + min(c.length, u.size-c.offset)
	for at := c.offset - c.offset%blockSize; at < end; at += blockSize {
		if u.blocks[at] != nil {
			continue
		}
		if u.memory()+blockSize > limit {
			return false
		}
		block := make([]byte, min(blockSize, u.size-at))
		if n, _ := file.ReadAt(block, at); n < len(block) {
			return false
		}
		u.blocks[at] = block
	}
	if c.shrinks {
		u.lowest = min(u.lowest, c.offset)
	}
	return true
}

// restore returns the file, which now has the given size, to its durable state. The result is the
// number of bytes that it changed, removed or put back.
func (u *undoLog) restore(file contents, size int64) (lost int64, err error) {
	u.observe(size)
	if size != u.size {
		lost = max(size-u.size, u.size-size)
		if err := file.Truncate(u.size); err != nil {
			return 0, err
		}
	}
	buffer := make([]byte, blockSize)
	for at, block := range u.blocks {
		present := buffer[:len(block)]
		if n, err := file.ReadAt(present, at); n < len(present) {
			return 0, err
		}
		for i := range block {
			if at+int64(i) < size && present[i] != block[i] {
				lost++
			}
		}
		if _, err := file.WriteAt(block, at); err != nil {
			return 0, err
		}
	}
	return lost, nil
}
