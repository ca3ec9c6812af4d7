package replica

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Watch waits for changes of keys behind a position of the log (REP-19).
type Watch struct {
	// Keys are those to watch. Without any it is all keys that begin with Prefix. The replica
	// copies both, and sets them to nil.
	Keys   [][]byte
	Prefix []byte
	// After is the last position that the client knows; 0 only asks for the present one. It moves on
	// with the results.
	After uint64
	// Until is when it ends.
	Until env.Instant
	// Credit is how many bytes of keys and values it may deliver. The result that uses it up is the
	// last one, and complete: so without credit there is one.
	Credit  int
	Watcher Watcher

	// packed has the keys or, if byPrefix, the prefix.
	packed   []byte
	byPrefix bool
	// found are the changes to deliver.
	found []machine.Change
	// at and links are for watchIndex: the positions in its lists.
	at    int
	links linkID
}

// Watcher waits for the results of a Watch. All but the last one are calls of Changed with more.
type Watcher interface {
	// Changed is called with all changes behind the last result, at first Watch.After, up to index,
	// perhaps none. They share memory with the log, and must not be modified.
	Changed(index uint64, changes []machine.Change, more bool)
	// HistoryGone reports that this replica does not know all changes behind Watch.After.
	HistoryGone()
	// WatchDropped reports that there are no more results.
	WatchDropped(why Drop)
}

const (
	// watchBytes bounds the entries that are read for watches at once.
	watchBytes = 256 << 10
	// expireEvery is the resolution of Watch.Until.
	expireEvery = 250 * time.Millisecond
	// maxFar bounds the watches that get changes from the disk at once, and so the memory for them.
	maxFar = 64
)

// watches are the pending ones of a replica.
type watches struct {
	history history
	live    liveWatches
	// behind have to read older entries. read does that for some of them, nil if there is none.
	behind []*Watch
	read   *historyRead
	// readFar: the last read was for watches that need entries from the disk.
	readFar bool
	// reads counts the jobs in progress, also of watches that were dropped.
	reads int
	// expire is when the next one may end, Never without any.
	expire env.Instant
	// collect is when the next changes may be delivered.
	collect env.Instant
}

// liveWatches have seen all changes before next.
type liveWatches struct {
	next uint64
	watchIndex
}

// Watch begins a watch. Only leaders have them, since others learn later what is committed.
func (r *Replica) Watch(w *Watch) {
	ws := &r.watches
	switch {
	case r.stopped:
		w.Watcher.WatchDropped(Stopped)
	case r.raft.Role() != raft.Leader:
		w.Watcher.WatchDropped(NotLeader)
	case r.applied == 0:
		w.Watcher.WatchDropped(Overloaded)
	case w.After == 0:
		w.Watcher.Changed(r.applied, nil, false)
	case w.After+1 < max(ws.history.since, r.raft.FirstIndex()):
		w.Watcher.HistoryGone()
	default:
		w.pack()
		if len(ws.live.all) == 0 {
			ws.live.next = r.applied + 1
		}
		// A renewed watch is a little behind. The others skip what they have when all go back.
		if w.After+1 < ws.live.next && len(ws.behind) == 0 && ws.read == nil && r.remembers(w.After+1) {
			ws.live.next = w.After + 1
		}
		ws.expire = min(ws.expire, w.Until)
		ws.place(w)
	}
}

// remembers tells whether what was applied from index on is little, and in memory.
func (r *Replica) remembers(index uint64) bool {
	entries, cached := r.raft.Slice(index, r.applied, watchBytes)
	return cached && entries[len(entries)-1].Index == r.applied
}

// place puts a watch where it waits.
func (ws *watches) place(w *Watch) {
	if l := &ws.live; w.After+1 >= l.next {
		l.add(w)
	} else {
		ws.behind = append(ws.behind, w)
	}
}

// watchDeadline is when turnWatches has something to do.
func (r *Replica) watchDeadline() env.Instant {
	ws := &r.watches
	if len(ws.live.all) > 0 && ws.live.next <= r.applied || len(ws.behind) > 0 && ws.read == nil {
		return min(ws.expire, ws.collect)
	}
	return ws.expire
}

// turnWatches delivers new changes, and ends watches whose time is over.
func (r *Replica) turnWatches(now env.Instant) {
	ws := &r.watches
	if ws.expire == env.Never {
		return
	}
	if r.raft.Role() != raft.Leader {
		r.dropWatches(NotLeader)
		return
	}
	collected := now >= ws.collect
	if collected {
		r.deliver(now)
	}
	if now >= ws.expire {
		ws.expireAt(now)
	}
	if collected && len(ws.behind) > 0 && ws.read == nil {
		r.readHistory()
	}
}

// deliver passes what was applied to the live watches.
func (r *Replica) deliver(now env.Instant) {
	ws, l := &r.watches, &r.watches.live
	for len(l.all) > 0 && l.next <= r.applied {
		entries, known := r.raft.Slice(l.next, r.applied, watchBytes)
		var changes []machine.Change
		if known = known && l.next >= ws.history.since; known {
			changes, known = changesIn(entries, ws.history.between(l.next, r.applied), r.bases)
		}
		if !known { // not in memory any more
			all, seen := l.all, l.next-1
			ws.live = liveWatches{next: r.applied + 1}
			for _, w := range all {
				w.After = max(w.After, seen)
				ws.place(w)
			}
			return
		}
		l.next = entries[len(entries)-1].Index + 1
		if answered := l.hand(changes); answered > 0 {
			ws.collect = r.cfg.Pace.answered(now, answered)
		}
	}
}

// hand delivers the changes, and returns to how many watches.
func (l *liveWatches) hand(changes []machine.Change) int {
	hit := l.find(changes)
	for _, w := range hit {
		if !w.deliver(l.next - 1) {
			l.remove(w)
		}
	}
	return len(hit)
}

// deliver passes on what was found up to index, and reports whether the watch goes on.
func (w *Watch) deliver(index uint64) bool {
	found := w.found
	w.found, w.After = nil, index
	for i := range found {
		w.Credit -= len(found[i].Key) + len(found[i].Value)
	}
	w.Watcher.Changed(index, found, w.Credit > 0)
	return w.Credit > 0
}

// readHistory reads the next entries for watches that are behind. Those for which memory has them
// take turns with the others, which may need many reads.
func (r *Replica) readHistory() {
	ws := &r.watches
	var near, far []*Watch
	for _, w := range ws.behind {
		if w.After+1 < ws.history.since {
			w.Watcher.HistoryGone()
		} else if _, cached := r.raft.Slice(w.After+1, w.After+1, 0); cached {
			near = append(near, w)
		} else {
			far = append(far, w)
		}
	}
	ws.behind = nil
	if len(near)+len(far) == 0 {
		return
	}
	j := &historyRead{replica: r, lo: ws.live.next, hi: ws.live.next - 1, versionBase: r.bases}
	if ws.readFar = len(far) > 0 && (len(near) == 0 || !ws.readFar); ws.readFar {
		n := min(len(far), maxFar)
		j.watches, ws.behind = far[:n:n], append(far[n:], near...)
	} else {
		j.watches, ws.behind = near, far
	}
	ws.read = j
	ws.reads++
	for _, w := range j.watches {
		j.lo = min(j.lo, w.After+1)
	}
	j.different = slices.Clone(ws.history.between(j.lo, j.hi))
	j.entries, _ = r.raft.Slice(j.lo, j.hi, watchBytes)
	r.node.Submit(r, env.LaneFetch, j)
}

// expireAt ends the live watches whose time is over. The others first have to read something.
func (ws *watches) expireAt(now env.Instant) {
	next := env.Never
	if len(ws.behind) > 0 || ws.read != nil {
		next = now
	}
	for i := len(ws.live.all) - 1; i >= 0; i-- { // remove fills the gap from the end
		if w := ws.live.all[i]; w.Until <= now {
			ws.live.remove(w)
			w.Watcher.Changed(max(w.After, ws.live.next-1), nil, false)
		} else {
			next = min(next, w.Until)
		}
	}
	if ws.expire = env.Never; next != env.Never {
		ws.expire = max(next, now.Add(expireEvery))
	}
}

// dropWatches ends all watches without a result.
func (r *Replica) dropWatches(why Drop) {
	ws := &r.watches
	all := append(ws.live.all, ws.behind...)
	if ws.read != nil {
		all = append(all, ws.read.watches...)
	}
	r.watches = watches{history: ws.history, reads: ws.reads, expire: env.Never}
	for _, w := range all {
		w.Watcher.WatchDropped(why)
	}
}
