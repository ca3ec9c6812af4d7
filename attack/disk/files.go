package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

// The limits of one Disk's records (ROLLBACK-8).
const (
	maxMemory = 1 << 30
	maxFiles  = 8192
)

// files has the records of the files that may differ from their durable state.
type files struct {
	// Dropping a record is always safe: it makes the file's present contents durable.
	records map[fileID]*record
	// mapped has the files that the program has mapped with MAP_SHARED, and whether for writing.
	mapped map[fileID]bool
	// memory is the sum over the records, and sweepAt the number of records at which those of
	// deleted files are dropped.
	memory  int64
	sweepAt int
	// giveUp is called with a link to a file that cannot be followed.
	giveUp func(link string, reason error)
}

type record struct {
	// file is open for reading. That also keeps the inode number from being reused (ROLLBACK-3).
	file sparseFile
	undo *undoLog
	// dirtied is the time of the first change since the file was last synced as a whole.
	dirtied time.Time
}

// sparseFile implements contents.
type sparseFile struct{ *os.File }

// link returns a path that leads to an open file, whatever its name is.
func link(file *os.File) string { return fmt.Sprint("/proc/self/fd/", file.Fd()) }

// Data implements contents. If the file system cannot tell, everything is data.
func (f sparseFile) Data(r span) (found spans) {
	const seekData, seekHole = 3, 4
	if r.To-r.From <= 4*blockSize { // Reading is cheaper than asking.
		return spans{r}
	}
	for at := r.From; at < r.To; {
		data, err := f.Seek(at, seekData)
		if errors.Is(err, syscall.ENXIO) {
			break
		}
		if err == nil {
			at, err = f.Seek(data, seekHole)
		}
		if err != nil {
			return spans{r}
		}
		found.add(intersect(r, span{From: data, To: at}))
	}
	return found
}

// target is the regular file or the directory that a call refers to.
type target struct {
	// link leads to the file through /proc. name is its path below the directory.
	link, path, name string
	id               fileID
	size             int64
	// sparse is set if the file has less space than its size.
	isDir, sparse bool
}

// prepare saves what a change of a span will destroy. It returns nil if the file is not followed.
func (fs *files) prepare(t *target, r span) *undoLog {
	if fs.records[t.id] == nil && !fs.open(t) {
		return nil
	}
	return fs.update(t.id, func(rec *record, limit int64) error { return rec.undo.save(rec.file, t.size, r, limit) })
}

func (fs *files) open(t *target) bool {
	if len(fs.records) >= min(fs.sweepAt, maxFiles) {
		fs.forgetDeleted()
	}
	if len(fs.records) >= maxFiles {
		fs.giveUp(t.link, fmt.Errorf("more than %d files are unsynced", maxFiles))
		return false
	}
	// Another thread may have reused the descriptor, even for a FIFO whose open would block.
	file, err := os.OpenFile(t.link, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		fs.giveUp(t.link, errors.Unwrap(err))
		return false
	}
	if info, err := file.Stat(); err != nil || idOf(info) != t.id {
		_ = file.Close()
		return false
	}
	fs.records[t.id] = &record{file: sparseFile{file}, undo: newUndoLog(t.size), dirtied: time.Now()}
	return true
}

// update changes a record within the limit of memory. It returns nil if the record is gone.
func (fs *files) update(id fileID, change func(rec *record, limit int64) error) *undoLog {
	rec := fs.records[id]
	if rec == nil {
		return nil
	}
	fs.memory -= rec.undo.memory()
	err := change(rec, maxMemory-fs.memory)
	fs.memory += rec.undo.memory()
	if err == nil {
		return rec.undo
	}
	if !errors.Is(err, io.EOF) { // Otherwise a concurrent truncation has overtaken the call.
		fs.giveUp(link(rec.file.File), err)
	}
	fs.forget(id)
	return nil
}

// sync makes a span of a file durable.
func (fs *files) sync(id fileID, r span) {
	u := fs.update(id, func(rec *record, limit int64) error {
		info, err := rec.file.Stat()
		if err != nil {
			return err
		}
		rec.undo.sync(info.Size(), r)
		if r == everything {
			rec.dirtied = time.Now()
		}
		if !fs.mapped[id] {
			return nil
		}
		// The program can change any byte from now on without a system call.
		return rec.undo.save(rec.file, info.Size(), r, limit)
	})
	if u != nil && u.clean() && !fs.mapped[id] {
		fs.forget(id)
	}
}

// drop is the effect of a failed sync of a file (ROLLBACK-9).
func (fs *files) drop(t *target) {
	fs.update(t.id, func(rec *record, _ int64) error {
		if !fs.mapped[t.id] {
			rec.undo.drop(t.size)
		}
		return nil
	})
}

func (fs *files) forget(id fileID) {
	if rec := fs.records[id]; rec != nil {
		_ = rec.file.Close() // It was only read.
		fs.memory -= rec.undo.memory()
		delete(fs.records, id)
	}
}

// forgetDeleted drops the records of files that have no name left, which also frees their space.
func (fs *files) forgetDeleted() {
	for id, rec := range fs.records {
		if info, err := rec.file.Stat(); err != nil || !hasName(info) {
			fs.forget(id)
			delete(fs.mapped, id)
		}
	}
	fs.sweepAt = len(fs.records) + len(fs.records)/8 + 1
}
