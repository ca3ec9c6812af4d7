package watch

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Log is a Hub's view of the Raft log of its replica.
type Log interface {
	// FirstIndex returns the index of the oldest entry that has not been compacted.
	FirstIndex() uint64
	// Flushed returns the index up to which the log will be compacted next.
	Flushed() uint64
	// Applied returns the index of the last applied entry.
	Applied() uint64
	// VersionBases returns the mapping from the indexes of applied entries to versions of keys.
	VersionBases() machine.VersionBases
	// Cached returns the entries from lo to hi, inclusive, from memory: as many as fit in maxBytes,
	// but at least one. It returns false if entry lo is not in memory.
	Cached(lo, hi uint64, maxBytes int) ([]raft.Entry, bool)
	// Read is like Cached, but reads from disk. It is called off the event loop.
	Read(lo, hi uint64, maxBytes int) ([]raft.Entry, error)
	// Effects reads the effects of entries from disk, as machine.Journal does. It is called off the
	// event loop.
	Effects(lo, hi uint64, maxBytes int) (effects []machine.Effect, last uint64, err error)
}

// Host is the replica that drives a Hub.
type Host interface {
	// IsLeader reports whether the replica leads its partition.
	IsLeader() bool
	// Now returns the latest time that the replica was given.
	Now() env.Instant
	// Submit runs a job off the event loop. The Hub gets a Turn after the job's Done.
	Submit(job env.Job)
}

// expiryResolution is the resolution of Watch.Until.
const expiryResolution = 250 * time.Millisecond

// Hub holds the watches of one replica. Its methods must be called on the event loop.
type Hub struct {
	log     Log
	host    Host
	limits  Limits
	history history
	// flushed is the last value of Log.Flushed that the live watches were advanced to.
	flushed uint64
	stopped bool
	// jobs counts the catch-up jobs in progress, including those whose watches were dropped.
	jobs int
	registered
}

// registered is the part of a Hub's state that is reset when its watches are dropped.
type registered struct {
	live liveWatches
	// lagging are the watches that wait for a catch-up job.
	lagging []*Watch
	// catchUp is the job that serves other lagging watches now, or nil.
	catchUp *catchUpJob
	// readDisk is set if the last catch-up job was for watches that needed entries from disk.
	readDisk bool
	// expireAt is when the next watch may expire, or Never if there are no watches.
	expireAt env.Instant
}

// liveWatches are the watches that have seen all changes before index next.
type liveWatches struct {
	next uint64
	keyIndex
}

// NewHub returns a Hub whose history begins after the log's applied index.
func NewHub(log Log, host Host, limits Limits) *Hub {
	h := &Hub{log: log, host: host, limits: limits, registered: registered{expireAt: env.Never}}
	h.history.restart(log.Applied())
	return h
}

// Add starts a watch. Only a leader serves watches, because followers learn of commits later.
func (h *Hub) Add(w *Watch) {
	applied := h.log.Applied()
	switch {
	case h.stopped:
		w.Watcher.WatchDropped(Stopped)
	case !h.host.IsLeader():
		w.Watcher.WatchDropped(NotLeader)
	case w.After+1 < h.log.FirstIndex():
		w.Watcher.HistoryGone()
	default:
		w.pack()
		if len(h.live.all) == 0 {
			h.live.next = applied + 1
		}
		// A renewed watch usually lags by a few entries. Rewinding the live watches saves it a
		// catch-up job, and the other live watches skip the changes that they have already seen.
		if w.After+1 < h.live.next && len(h.lagging) == 0 && h.catchUp == nil && h.cachedFrom(w.After+1) {
			h.live.next = w.After + 1
		}
		h.expireAt = min(h.expireAt, w.Until)
		h.place(w)
	}
}

// cachedFrom reports whether the applied entries from index on and their effects are in memory, and
// fit in one read.
func (h *Hub) cachedFrom(index uint64) bool {
	applied := h.log.Applied()
	entries, cached := h.log.Cached(index, applied, h.limits.ReadBytes)
	return index >= h.history.since && cached && entries[len(entries)-1].Index == applied
}

// place registers a watch as live or as lagging, depending on its position.
func (h *Hub) place(w *Watch) {
	if l := &h.live; w.After+1 >= l.next {
		l.add(w)
	} else {
		h.lagging = append(h.lagging, w)
	}
}

// Record must be called with the result of every applied entry, in log order, whether or not there
// are watches.
func (h *Hub) Record(res *machine.Result) { h.history.add(res, &h.limits) }

// ForgetThrough discards the history up to and including index. It must be called when the log no
// longer explains the state there: after a Raft snapshot was installed, or a backup was restored.
func (h *Hub) ForgetThrough(index uint64) { h.history.restart(index) }

// Idle reports whether no job of the Hub is in progress.
func (h *Hub) Idle() bool { return h.jobs == 0 }

// Deadline returns when Turn next has work to do.
func (h *Hub) Deadline() env.Instant {
	if len(h.live.all) > 0 && h.live.next <= h.log.Applied() || len(h.lagging) > 0 && h.catchUp == nil {
		return 0 // at once
	}
	return h.expireAt
}

// Turn delivers new changes, ends expired watches, and starts a catch-up job if one is needed.
func (h *Hub) Turn(now env.Instant) {
	if h.expireAt == env.Never {
		return
	}
	if !h.host.IsLeader() {
		h.dropAll(NotLeader)
		return
	}
	h.deliverApplied()
	if flushed := h.log.Flushed(); flushed > h.flushed {
		h.flushed = flushed
		h.live.advance(flushed)
	}
	if now >= h.expireAt {
		h.expire(now)
	}
	if len(h.lagging) > 0 && h.catchUp == nil {
		h.startCatchUp()
	}
}

// deliverApplied passes the changes of newly applied entries to the live watches.
func (h *Hub) deliverApplied() {
	l, applied := &h.live, h.log.Applied()
	for len(l.all) > 0 && l.next <= applied {
		entries, known := h.log.Cached(l.next, applied, h.limits.ReadBytes)
		var changes []machine.Change
		known = known && l.next >= h.history.since
		if known {
			changes, known = changesIn(entries, h.history.between(l.next, applied), h.log.VersionBases())
		}
		if !known { // the changes are not available from memory, so the watches now lag
			all, seen := l.all, l.next-1
			h.live = liveWatches{next: applied + 1}
			for _, w := range all {
				w.After = max(w.After, seen)
				h.place(w)
			}
			return
		}
		l.next = entries[len(entries)-1].Index + 1
		h.limits.Observer.If(limit.WatchReadBytes, l.next <= applied)
		l.notify(changes)
	}
}

// notify delivers the changes to the watches that they match.
func (l *liveWatches) notify(changes []machine.Change) {
	for _, w := range l.match(changes) {
		if !w.deliver(l.next - 1) {
			l.remove(w)
		}
	}
}

// advance tells the watches whose position is before index that they have missed nothing (HUB-6).
// It skips those without credit, which get only one result.
func (l *liveWatches) advance(index uint64) {
	for _, w := range l.all {
		if w.After < min(index, l.next-1) && w.Credit > 0 {
			w.deliver(l.next - 1)
		}
	}
}

// expire ends the live watches whose time is over. A lagging watch expires only after a catch-up
// job has advanced it.
func (h *Hub) expire(now env.Instant) {
	next := env.Never
	if len(h.lagging) > 0 || h.catchUp != nil {
		next = now
	}
	for i := len(h.live.all) - 1; i >= 0; i-- { // backwards, as remove fills the gap from the end
		if w := h.live.all[i]; w.Until <= now {
			h.live.remove(w)
			w.Watcher.Changed(max(w.After, h.live.next-1), nil, false)
		} else {
			next = min(next, w.Until)
		}
	}
	h.expireAt = env.Never
	if next != env.Never {
		h.expireAt = max(next, now.Add(expiryResolution))
	}
}

// Stop drops all watches, and makes Add drop later ones.
func (h *Hub) Stop() {
	h.stopped = true
	h.dropAll(Stopped)
}

// dropAll ends all watches without a result. The live ones first get their current position,
// because the next leader may have a shorter log.
func (h *Hub) dropAll(why Reason) {
	h.live.advance(h.live.next - 1)
	all := append(h.live.all, h.lagging...)
	if h.catchUp != nil {
		all = append(all, h.catchUp.watches...)
	}
	h.registered = registered{expireAt: env.Never}
	for _, w := range all {
		w.Watcher.WatchDropped(why)
	}
}
