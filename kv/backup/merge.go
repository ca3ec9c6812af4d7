package backup

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"iter"
	"time"
)

// order compares entries in the order in which a backup stores them.
func order(a, b *Entry) int {
	return cmp.Or(cmp.Compare(a.Partition, b.Partition), bytes.Compare(a.Key, b.Key))
}

// merged reads a chain of backups as a single backup. For each key, the newest entry wins.
type merged struct {
	// Deletions makes Next also return deleted keys.
	Deletions bool
	// readers are in chronological order, and heads holds the next entry of each. done is set for a
	// reader that has reached the end of an intact backup.
	readers []*reader
	heads   []Entry
	done    []bool
	started bool
	// now is the time for which TTLs are estimated, by default the time of the last backup.
	now time.Time
}

func merge(readers []*reader) *merged {
	n := len(readers)
	return &merged{readers: readers, heads: make([]Entry, n), done: make([]bool, n), now: readers[n-1].header.Time}
}

// All returns the remaining keys. It stops after an error.
func (m *merged) All() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for {
			e, err := m.Next()
			if err == io.EOF || !yield(e, err) || err != nil {
				return
			}
		}
	}
}

func (m *merged) advance(i int) error {
	var err error
	if m.heads[i], err = m.readers[i].next(); err == io.EOF {
		m.done[i] = true
		return nil
	}
	return err
}

// Next returns the next key, and io.EOF at the end if all backups are intact.
func (m *merged) Next() (Entry, error) {
	if !m.started {
		m.started = true
		for i := range m.readers {
			if err := m.advance(i); err != nil {
				return Entry{}, err
			}
		}
	}
	for {
		first := -1
		for i := range m.heads {
			if !m.done[i] && (first < 0 || order(&m.heads[i], &m.heads[first]) <= 0) {
				first = i // the newest one, if several have the key
			}
		}
		if first < 0 {
			return Entry{}, io.EOF
		}
		e, err := m.resolve(first)
		if err != nil {
			return Entry{}, err
		}
		for i := range m.heads {
			if !m.done[i] && order(&m.heads[i], &e) == 0 {
				if err := m.advance(i); err != nil {
					return Entry{}, err
				}
			}
		}
		if m.Deletions || !e.Deleted() {
			return e, nil
		}
	}
}

// resolve completes the next entry of a reader: it estimates the TTL at m.now, and takes
// a value that was left out from an earlier backup.
func (m *merged) resolve(at int) (Entry, error) {
	e, from := m.heads[at], m.readers[at]
	if e.TTL != 0 {
		e.TTL = estimateTTL(e.TTL, m.now.Sub(from.header.Time))
	}
	for i := at - 1; e.ttlOnly && i >= 0; i-- {
		if older := &m.heads[i]; !m.done[i] && order(older, &e) == 0 && older.Version == e.Version {
			e.Value, e.ttlOnly = older.Value, older.ttlOnly
		}
	}
	if e.ttlOnly {
		return Entry{}, from.named(fmt.Errorf("the earlier backups lack the value of key %.100q", e.Key))
	}
	return e, nil
}
