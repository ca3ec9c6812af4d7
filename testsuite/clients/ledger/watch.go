package ledger

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// Watch records the events of one watch, across its restarts, and checks LEDG-5. It is safe for
// concurrent use.
type Watch struct {
	ledger *Ledger
	name   string
	// covers reports whether a key is watched.
	covers func(key string) bool

	// The other fields are guarded by ledger.mu.
	keys map[string]*watchedKey
	// resetting has the keys of the state so far, for each partition that is being reset.
	resetting map[int]map[string]bool
	// floor is the last moment at which the watch had started everywhere after a start or a reset.
	// All later writes must be delivered. It is zero while the watch is not synced.
	floor Moment
	// steps are the changes that were delivered.
	steps     []step
	violation *verdict.Violation
}

// watchedKey is the last known state of a key. A deleted key keeps its version.
type watchedKey struct {
	State
	partition int
	// arrived is when the state was delivered, or zero if a reset has made it obsolete.
	arrived Moment
}

// step is a change, with the previous position of the watch for its key.
type step struct {
	from    position
	to      State
	arrived Moment
}

// position is the point after which a watch must deliver all changes of a key.
type position struct {
	// state is nil if the watch has not delivered any.
	state *State
	// at is zero if the position is not known.
	at Moment
}

// NewWatch starts to record a watch of the keys that covers selects.
func (l *Ledger) NewWatch(name string, covers func(key string) bool) *Watch {
	return &Watch{ledger: l, name: name, covers: covers, keys: map[string]*watchedKey{}, resetting: map[int]map[string]bool{}}
}

func (w *Watch) wrong(aspect, format string, args ...any) {
	if w.violation == nil {
		w.violation = verdict.Violationf(watches.Oracle, aspect, "%s: %s", w.name, fmt.Sprintf(format, args...))
	}
}

// Add records a batch of events. synced is the batch's flag of that name.
func (w *Watch) Add(events []core.Event, synced bool) {
	l := w.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	read := Read{By: w.name, Call: now, Return: now, Stale: true}
	for i := range events {
		switch e := &events[i]; e.Kind {
		case core.EventReset, core.EventSynced:
			w.reset(e, now)
		default:
			s := State{Key: string(e.Key), Found: e.Kind == core.EventPut, Value: ValueOf(e.Value), Version: e.Version}
			w.change(s, e.Partition, now)
			read.States = append(read.States, s)
		}
	}
	l.reads = append(l.reads, read)
	switch {
	case synced && len(w.resetting) > 0:
		w.wrong("event", "it claims to be synced during a reset")
	case synced && w.floor.Event == 0:
		w.floor = now
	}
}

// reset handles the beginning or the end of a partition's reset.
func (w *Watch) reset(e *core.Event, now Moment) {
	state := w.resetting[e.Partition]
	if e.Kind == core.EventReset {
		w.resetting[e.Partition], w.floor = map[string]bool{}, Moment{}
	} else {
		delete(w.resetting, e.Partition)
		if state == nil {
			w.wrong("event", "partition %d was synced without a reset", e.Partition)
		}
	}
	for key, k := range w.keys {
		switch {
		case k.partition != e.Partition:
		case e.Kind == core.EventReset:
			k.arrived = Moment{}
		case !state[key]:
			k.Found, k.arrived = false, now
		}
	}
}

// change handles a put or a delete.
func (w *Watch) change(s State, partition int, now Moment) {
	last, state := w.keys[s.Key], w.resetting[partition]
	switch {
	case !w.covers(s.Key):
		w.wrong("event", "it got %s, which it does not watch", &s)
	case state != nil && (!s.Found || state[s.Key]):
		w.wrong("event", "the state of a reset has a deletion of key %q, or has the key twice", s.Key)
	case last == nil:
	case last.partition != partition:
		w.wrong("event", "key %q was in partition %d, and is now in partition %d", s.Key, last.partition, partition)
	case s.Version < last.Version || s.Version == last.Version && (state == nil || !last.Found):
		w.wrong("order", "it got version %d of key %q after version %d", s.Version, s.Key, last.Version)
	case !s.Found && !last.Found:
		w.wrong("event", "it got a deletion of key %q, which did not exist", s.Key)
	}
	if state != nil {
		state[s.Key] = true
	} else {
		w.steps = append(w.steps, step{w.positionOf(s.Key), s, now})
	}
	w.keys[s.Key] = &watchedKey{s, partition, now}
}

func (w *Watch) positionOf(key string) position {
	if k := w.keys[key]; k != nil {
		state := k.State
		return position{&state, k.arrived}
	}
	return position{at: w.floor}
}

// after returns the acknowledged changes of a key that certainly came after a position.
func (p position) after(writes []*Write) (later []*Write) {
	if p.at.Event == 0 {
		return nil
	}
	var sp *span
	if p.state != nil && p.state.Found {
		sp = spanOf(writes, p.state, p.at)
	}
	for _, w := range writes {
		if w.fate == Applied && (w.call.Event > p.at.Event || sp != nil && sp.precedes(w)) {
			later = append(later, w)
		}
	}
	return later
}

// Check returns the first violation of LEDG-5, or nil, and the number of changes delivered.
func (w *Watch) Check() (violation *verdict.Violation, changes int) {
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	for i := range w.steps {
		s := &w.steps[i]
		writes := w.ledger.writes[s.to.Key]
		if writes == nil {
			continue
		}
		sp := spanOf(writes, &s.to, s.arrived)
		if !s.to.Found && sp.settled == 0 {
			w.wrong("event", "it got a deletion of key %q, which was not deleted and cannot have expired", s.to.Key)
		}
		for _, x := range s.from.after(writes) {
			if x.version != 0 && x.version < s.to.Version || sp.source != nil && x.ret < sp.source.call.Event {
				w.wrong("missed", "it missed %s, and got version %d of key %q next", x, s.to.Version, s.to.Key)
			}
		}
	}
	return w.violation, len(w.steps)
}

// Lagging returns an error unless the watch has delivered all acknowledged changes, and all keys
// that it has delivered have their current versions. current has the version of each existing key.
func (w *Watch) Lagging(current map[string]uint64) error {
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	if w.floor.Event == 0 {
		return fmt.Errorf("%s is not synced", w.name)
	}
	for _, key := range slices.Sorted(maps.Keys(w.keys)) {
		if k, version := w.keys[key], current[key]; k.Found != (version != 0) || k.Found && k.Version != version {
			return fmt.Errorf("%s last saw %s, but the version is now %d", w.name, &k.State, version)
		}
	}
	for _, key := range w.ledger.keys {
		if !w.covers(key) {
			continue
		}
		if later := w.positionOf(key).after(w.ledger.writes[key]); len(later) > 0 {
			return fmt.Errorf("%s has not delivered %s to key %q", w.name, later[0], key)
		}
	}
	return nil
}

// Has reports whether a key exists according to the events so far.
func (w *Watch) Has(key string) bool {
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	return w.keys[key] != nil && w.keys[key].Found
}
