package wal

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// Reader reads the entries of a log that is not open. It changes nothing.
type Reader struct{ log *Log }

// OpenReader opens the log in a directory for reading, and returns what it holds, without entries.
// It accepts whichever owner the segments name. It returns the same errors as Open.
func OpenReader(fs env.FS, dir string) (*Reader, *Recovery, error) {
	r := newReplay(&Options{FS: fs, Dir: dir})
	r.anyOwner = true
	if err := r.run(); err != nil {
		return nil, nil, err
	}
	r.summarize()
	found := r.found
	l := &Log{options: *r.options, groups: r.groups, oldest: found.Floor, newest: r.header.number}
	l.durable.Store(r.next.number - 1)
	return &Reader{l}, &found, nil
}

// Durable is Log.Durable.
func (r *Reader) Durable() uint64 { return r.log.Durable() }

// ReadEntries is Log.ReadEntries.
func (r *Reader) ReadEntries(g raft.GroupID, lo, hi uint64, maxBytes int) ([]raft.Entry, error) {
	return r.log.ReadEntries(g, lo, hi, maxBytes)
}
