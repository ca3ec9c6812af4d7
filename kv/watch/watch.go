package watch

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Watch is a request for the changes of keys after a log index.
type Watch struct {
	// Keys are the keys to watch. If there are none, all keys that begin with Prefix are watched.
	// Hub.Add copies both fields and sets them to nil.
	Keys   [][]byte
	Prefix []byte
	// After is the last log index that the client has seen, and advances with each result.
	After uint64
	// Until is when the watch expires.
	Until env.Instant
	// Credit is how many bytes of keys and values the watch may deliver. The result that uses up
	// the credit is delivered in full and is the last, so a watch without credit gets one result.
	Credit  int
	Watcher Watcher

	// packed holds the keys or, if byPrefix is set, the prefix.
	packed   []byte
	byPrefix bool
	// found are the matching changes that have not been delivered yet, as runs of the slice that was
	// matched. However many watches a range delete concerns, they thus share its changes.
	found [][]machine.Change
	// at is the watch's position in keyIndex.all, and links is the first of its links there.
	at    int
	links linkID
}

// Watcher receives the results of a Watch. Every call ends the watch, except a call of Changed with
// more set.
type Watcher interface {
	// Changed delivers all changes after the previous result (at first, after Watch.After) up to
	// and including index. There may be none. The changes share memory with the log and must not
	// be modified.
	Changed(index uint64, changes []machine.Change, more bool)
	// HistoryGone reports that this replica does not know all changes after Watch.After.
	HistoryGone()
	// WatchDropped reports that this replica cannot serve the watch.
	WatchDropped(why Reason)
}

// Reason is why a replica cannot serve a watch.
type Reason uint8

const (
	// NotLeader means that the replica is not the leader, or no longer.
	NotLeader Reason = iota + 1
	// Stopped means that the replica has stopped.
	Stopped
)

// addFound adds the first of the changes to those found.
func (w *Watch) addFound(changes []machine.Change) {
	if n := len(w.found); n > 0 {
		if last := w.found[n-1]; len(last) < cap(last) && &last[:len(last)+1][len(last)] == &changes[0] {
			w.found[n-1] = last[:len(last)+1]
			return
		}
	}
	w.found = append(w.found, changes[:1])
}

// takeFound returns the changes found, and forgets them.
func (w *Watch) takeFound() []machine.Change {
	runs := w.found
	w.found = nil
	if len(runs) == 1 {
		return slices.Clip(runs[0])
	}
	return slices.Concat(runs...)
}

// deliver passes the changes found up to index to the watcher, and reports whether the watch
// continues (HUB-3).
func (w *Watch) deliver(index uint64) bool {
	found := w.takeFound()
	w.After = index
	for i := range found {
		w.Credit -= len(found[i].Key) + len(found[i].Value)
	}
	w.Watcher.Changed(index, found, w.Credit > 0)
	return w.Credit > 0
}
