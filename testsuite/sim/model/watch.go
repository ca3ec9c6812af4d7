package model

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// Watch records the events of a watch, including those after it was resumed from a token.
type Watch struct {
	model *Model
	spec  core.WatchSpec
	// start lasts from the call until the watch had a position in every partition.
	start  interval
	events []event
}

type event struct {
	core.Event
	at time.Duration
}

// Watch begins to record a watch that was called at the given time.
func (m *Model) Watch(spec core.WatchSpec, begin time.Duration) *Watch {
	w := &Watch{model: m, spec: spec, start: interval{begin, math.MaxInt64}}
	m.watches = append(m.watches, w)
	return w
}

// Record records one response. synced says that the watch has started in all partitions, and must
// therefore report every later change.
func (w *Watch) Record(at time.Duration, events []core.Event, synced bool) {
	for _, e := range events {
		w.events = append(w.events, event{e, at})
	}
	if synced {
		w.start.to = min(w.start.to, at)
	}
}

// Lagging describes a change in the logs that has not reached the watch, or returns "". Wrong
// events are left to Model.Check.
func (w *Watch) Lagging() string {
	for _, k := range w.keys() {
		if f, wrong := w.follow(k); wrong == "" && (f.resetting || !slices.Contains(f.known, len(k.states)-1)) {
			return fmt.Sprintf("the last change of %q has not reached the watch that began at %v", k.name, w.start.from)
		}
	}
	return ""
}

func (w *Watch) covers(key string) bool {
	if len(w.spec.Keys) == 0 {
		return strings.HasPrefix(key, string(w.spec.Prefix))
	}
	return slices.ContainsFunc(w.spec.Keys, func(k []byte) bool { return string(k) == key })
}

// keys returns the watched keys that a command has named.
func (w *Watch) keys() []*key {
	return slices.DeleteFunc(w.model.keysWithPrefix(""), func(k *key) bool { return !w.covers(k.name) })
}

// checkWatches checks MODEL-6.
func (m *Model) checkWatches() *verdict.Violation {
	for _, w := range m.watches {
		m.counts.Events += int64(len(w.events))
		for _, e := range w.events {
			k := m.key(string(e.Key))
			if e.Kind != core.EventReset && e.Kind != core.EventSynced && (!w.covers(k.name) || k.partition != m.partition(uint64(e.Partition))) {
				return violationf("watch/key", "the watch that began at %v got an event for %q in partition %d, which it does not watch or which is not there",
					w.start.from, e.Key, e.Partition)
			}
		}
		for _, k := range w.keys() {
			if _, wrong := w.follow(k); wrong != "" {
				return violationf("watch/event", "the watch that began at %v, key %q: %s", w.start.from, k.name, wrong).On(k.partition.id, 0)
			}
		}
	}
	return nil
}

// follower follows the events of one key.
type follower struct {
	watch *Watch
	key   *key
	// known lists the positions in key.states that the watch may have reached, in ascending order.
	// There are several until an event has shown a version.
	known []int
	// resetting is set between a reset and its end, and reported once the reset has included the
	// key.
	resetting, reported bool
}

// follow goes through the events of a key, and describes the first one that is wrong.
func (w *Watch) follow(k *key) (f follower, wrong string) {
	f = follower{watch: w, key: k}
	for i := range k.states {
		if w.model.changeTime(k, i).from <= w.start.to {
			f.known = append(f.known, i)
		}
	}
	first := true
	for i := range w.events {
		e := &w.events[i]
		if max(uint64(e.Partition), 1) != k.partition.id {
			continue
		}
		switch {
		case e.Kind == core.EventReset:
			f.resetting, f.reported = true, false
		case first && w.spec.State:
			wrong = "the watch did not begin with the current state"
		case e.Kind == core.EventSynced:
			wrong = f.synced(e)
		case string(e.Key) == k.name:
			wrong = f.changed(e)
		}
		first = false
		if wrong != "" {
			return f, fmt.Sprintf("at %v %s", e.at, wrong)
		}
	}
	return f, ""
}

// current reports whether a reset may show state number i.
func (f *follower) current(i int, e *event) bool {
	return i >= f.known[0] && !f.watch.model.lifetime(f.key, i).intersect(interval{f.watch.start.from, e.at}).empty()
}

func (f *follower) synced(e *event) (wrong string) {
	if !f.resetting {
		return "a reset ended that had not begun"
	}
	f.resetting = false
	if f.reported {
		return ""
	}
	var absent []int
	for i := range f.key.states {
		if !f.key.states[i].value.found && f.current(i, e) {
			absent = append(absent, i)
		}
	}
	if len(absent) == 0 {
		return "a reset left out the key, although it existed"
	}
	f.known = absent
	return ""
}

func (f *follower) changed(e *event) (wrong string) {
	got := state{found: e.Kind == core.EventPut, value: string(e.Value), version: e.Version}
	i := slices.IndexFunc(f.key.states, func(v version[state]) bool {
		return v.index != 0 && v.value.found == got.found && v.value.version == got.version && (!got.found || v.value.value == got.value)
	})
	switch {
	case i < 0:
		return fmt.Sprintf("an event says that version %d made the key %v, but there was no such change", e.Version, got)
	case f.watch.model.changeTime(f.key, i).from > e.at:
		return fmt.Sprintf("the event of version %d arrived before the change was committed", e.Version)
	case f.resetting && (f.reported || !got.found || !f.current(i, e)):
		return fmt.Sprintf("a reset has the key as %v, which is a repetition or an outdated state", got)
	case !f.resetting && !slices.Contains(f.known, i-1):
		return fmt.Sprintf("the event of version %d is change %d of the key, but the watch had reached change %v", e.Version, i, f.known)
	}
	f.known, f.reported = []int{i}, true
	return ""
}
