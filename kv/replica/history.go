package replica

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// maxDifferent bounds the entries of which a history keeps what they changed, and maxDifferentBytes
// these changes: a command with an erase that found nothing may also put large values.
const (
	maxDifferent      = 1 << 16
	maxDifferentBytes = 4 << 20
)

// history tells what entries changed. The log is the history: it says what an entry was to change,
// and most did. Only what others changed is kept, in memory: so nothing is known about the time
// before the replica's start, or before a snapshot that it got.
type history struct {
	// since is the first entry whose outcome is known.
	since uint64
	// different are the entries that did not change what they say, ascending.
	different []differentEntry
	// bytes is the size of their changes.
	bytes int
}

type differentEntry struct {
	index   uint64
	changes []machine.Change
}

func (d *differentEntry) size() (bytes int) {
	for i := range d.changes {
		bytes += 88 + len(d.changes[i].Key) + len(d.changes[i].Value)
	}
	return bytes
}

// restart forgets all up to an index.
func (h *history) restart(index uint64) { *h = history{since: index + 1} }

// add takes the result of the next entry.
func (h *history) add(res *machine.Result) {
	if res.Changes == nil {
		return
	}
	d := differentEntry{res.Index, *res.Changes}
	h.different = append(h.different, d)
	h.bytes += d.size()
	for len(h.different) > maxDifferent || h.bytes > maxDifferentBytes {
		old := h.different[:(len(h.different)+1)/2]
		for _, d := range old {
			h.bytes -= d.size()
		}
		h.since = old[len(old)-1].index + 1
		h.different = slices.Clone(h.different[len(old):])
	}
}

// between returns the entries from lo to hi that did not change what they say.
func (h *history) between(lo, hi uint64) []differentEntry {
	at := func(index uint64) int {
		i, _ := slices.BinarySearchFunc(h.different, index, func(d differentEntry, index uint64) int { return cmp.Compare(d.index, index) })
		return i
	}
	return h.different[at(lo):at(hi+1)]
}

// changesIn returns what entries changed. known is false if the log does not tell.
func changesIn(entries []raft.Entry, different []differentEntry, bases machine.VersionBases) (changes []machine.Change, known bool) {
	var reader machine.ChangeReader
	changes = make([]machine.Change, 0, len(entries))
	for i := range entries {
		e := &entries[i]
		if len(different) > 0 && different[0].index == e.Index {
			changes = append(changes, different[0].changes...)
			different = different[1:]
			continue
		}
		if reader.Base, known = bases.At(e.Index); !known {
			return nil, false
		}
		if changes, known = reader.Append(changes, e); !known {
			return nil, false
		}
	}
	return changes, true
}

// historyRead finds the changes for watches that are behind, off the event loop.
type historyRead struct {
	replica *Replica
	watches []*Watch
	lo, hi  uint64
	// entries are read from the log unless they were in memory. last is the index of the last one.
	entries     []raft.Entry
	last        uint64
	different   []differentEntry
	versionBase machine.VersionBases
	known       bool
	err         error
}

// Run implements env.Job.
func (j *historyRead) Run() {
	if j.entries == nil {
		j.entries, j.err = j.replica.log.ReadEntries(j.replica.Group(), j.lo, j.hi, watchBytes)
	}
	if j.err == nil && (len(j.entries) == 0 || j.entries[0].Index != j.lo) {
		j.err = fmt.Errorf("the log has no entry %d", j.lo)
	}
	if j.err != nil {
		return
	}
	j.last = j.entries[len(j.entries)-1].Index
	var changes []machine.Change
	changes, j.known = changesIn(j.entries, j.different, j.versionBase)
	var index watchIndex
	for _, w := range j.watches {
		index.add(w)
	}
	index.find(changes)
}

// Done implements env.Job.
func (j *historyRead) Done() {
	ws := &j.replica.watches
	ws.reads--
	if ws.read != j {
		return // they were dropped
	}
	ws.read = nil
	for _, w := range j.watches {
		switch {
		case j.err != nil, !j.known && w.After < j.hi:
			// Most likely the log was compacted meanwhile. The client reads the present state.
			w.Watcher.HistoryGone()
		case len(w.found) > 0:
			if w.deliver(j.last) {
				ws.place(w)
			}
		default:
			// At least these entries are behind it, however short its time is.
			if w.After = max(w.After, j.last); w.Until <= j.replica.now {
				w.Watcher.Changed(w.After, nil, false)
			} else {
				ws.place(w)
			}
		}
	}
}
