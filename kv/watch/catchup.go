package watch

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// ErrLogStopped is the error of Log.Read after a failure that will stop the replica.
var ErrLogStopped = errors.New("watch: the log has stopped")

// catchUpJob finds the changes for lagging watches in the entries lo to hi, off the event loop. It
// reads at most Limits.ReadBytes, so a watch may need many jobs.
type catchUpJob struct {
	hub     *Hub
	watches []*Watch
	lo, hi  uint64
	// entries is nil until Run if they have to be read from disk.
	entries []raft.Entry
	// effects are read from disk by Run unless remembered is set.
	effects    []machine.Effect
	remembered bool
	bases      machine.VersionBases

	// last is the index of the last entry that Run decoded.
	last uint64
	err  error
}

// startCatchUp submits a job for some of the lagging watches. Watches whose next entry is in memory
// alternate with those that need the disk, which may take many jobs (HUB-2).
func (h *Hub) startCatchUp() {
	var inMemory, onDisk []*Watch
	for _, w := range h.lagging {
		if w.After+1 < h.log.FirstIndex() {
			w.Watcher.HistoryGone()
		} else if _, cached := h.log.Cached(w.After+1, w.After+1, 0); cached && w.After+1 >= h.history.since {
			inMemory = append(inMemory, w)
		} else {
			onDisk = append(onDisk, w)
		}
	}
	h.lagging = nil
	if len(inMemory)+len(onDisk) == 0 {
		return
	}
	j := &catchUpJob{hub: h, lo: h.live.next, hi: h.live.next - 1, bases: h.log.VersionBases()}
	h.readDisk = len(onDisk) > 0 && (len(inMemory) == 0 || !h.readDisk)
	if h.readDisk {
		n := min(len(onDisk), h.limits.DiskWatches)
		h.limits.Observer.If(limit.DiskWatches, n < len(onDisk))
		j.watches, h.lagging = onDisk[:n:n], append(onDisk[n:], inMemory...)
	} else {
		j.watches, h.lagging = inMemory, onDisk
	}
	h.catchUp = j
	h.jobs++
	for _, w := range j.watches {
		j.lo = min(j.lo, w.After+1)
	}
	j.remembered = j.lo >= h.history.since
	if j.remembered {
		j.effects = slices.Clone(h.history.between(j.lo, j.hi))
	}
	j.entries, _ = h.log.Cached(j.lo, j.hi, h.limits.ReadBytes)
	h.host.Submit(j)
}

// Run implements env.Job.
func (j *catchUpJob) Run() {
	if j.entries == nil {
		j.entries, j.err = j.hub.log.Read(j.lo, j.hi, j.hub.limits.ReadBytes)
	}
	if j.err == nil && (len(j.entries) == 0 || j.entries[0].Index != j.lo) {
		j.err = fmt.Errorf("the log has no entry %d", j.lo)
	}
	if j.err != nil {
		return
	}
	j.last = j.entries[len(j.entries)-1].Index
	if !j.remembered {
		if j.effects, j.last, j.err = j.hub.log.Effects(j.lo, j.last, j.hub.limits.ReadBytes); j.err != nil {
			return
		}
	}
	changes, known := changesIn(j.entries[:j.last-j.lo+1], j.effects, j.bases)
	if !known {
		j.err = machine.ErrEffectsUnknown
		return
	}
	var index keyIndex
	for _, w := range j.watches {
		index.add(w)
	}
	index.match(changes)
}

// Done implements env.Job.
func (j *catchUpJob) Done() {
	h := j.hub
	h.jobs--
	if h.catchUp != j {
		return // its watches were dropped
	}
	h.catchUp = nil
	h.limits.Observer.If(limit.WatchReadBytes, j.err == nil && j.last < j.hi)
	for _, w := range j.watches {
		switch {
		case errors.Is(j.err, ErrLogStopped):
			// The node is about to stop, and the next leader may well have the entries (HUB-6).
			w.Watcher.WatchDropped(Stopped)
		case j.err != nil && w.After < j.lo:
			// Most likely the log was compacted meanwhile. The client reads the current state.
			w.Watcher.HistoryGone()
		case j.err != nil:
			h.place(w) // it may not need the entries that are gone
		case len(w.found) > 0:
			if w.deliver(j.last) {
				h.place(w)
			}
		default:
			// Even an expired watch advances past these entries, so that the client makes progress.
			w.After = max(w.After, j.last)
			if w.Until <= h.host.Now() {
				w.Watcher.Changed(w.After, nil, false)
			} else {
				h.place(w)
			}
		}
	}
}
