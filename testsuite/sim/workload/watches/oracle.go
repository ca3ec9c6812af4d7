package watches

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// Oracle requires that a watch receives each change of a key once and in order, and that after a
// reset it resumes from a state that the partition really had.
const Oracle = "watch"

func (definition) Oracles() []string { return []string{Oracle} }

// progress is what a watch has seen.
type progress struct {
	// next is, by key, the position of the change that must come next. It has no entry for keys
	// that are not known to exist.
	next map[string]int
	// states holds, by partition, the keys of a state that is still being delivered.
	states map[int]map[string]bool
}

// check checks a batch of events.
func (w *client) check(events []core.Event) {
	if w.progress == nil {
		w.progress = &progress{next: map[string]int{}, states: map[int]map[string]bool{}}
	}
	o := w.run.Oracle
	for i := range events {
		e := &events[i]
		h := o.History(uint64(e.Partition))
		if wrong := w.progress.see(h, e); wrong != "" {
			o.Check(verdict.Violationf(Oracle, "event", "watch %d, partition %d: %s", w.number, e.Partition, wrong).On(h.Group, 0))
			return
		}
	}
	o.Count("events of watches", int64(len(events)))
}

// see returns what is wrong with an event, or "" if it is correct.
func (w *progress) see(h *oracle.History, e *core.Event) string {
	key, state := string(e.Key), w.states[e.Partition]
	switch e.Kind {
	case core.EventReset:
		w.states[e.Partition] = map[string]bool{}
		return ""
	case core.EventSynced:
		if state == nil {
			return "a synced event arrived without a reset"
		}
		for key := range w.next {
			if h.Has(key) && !state[key] {
				delete(w.next, key)
			}
		}
		delete(w.states, e.Partition)
		return ""
	}
	at := slices.IndexFunc(h.Changes(key), func(c oracle.Change) bool {
		return c.Version == e.Version && c.Deleted == (e.Kind == core.EventErase) && bytes.Equal(c.Value, e.Value)
	})
	next, known := w.next[key]
	switch {
	case at < 0:
		return fmt.Sprintf("%q never changed to %.40q of version %d (deleted: %t)", key, e.Value, e.Version, e.Kind == core.EventErase)
	case state != nil && state[key]:
		return fmt.Sprintf("%q appears twice in a state", key)
	case state != nil && at+1 < next:
		return fmt.Sprintf("%q went back to version %d", key, e.Version)
	case state == nil && at+1 == next:
		return fmt.Sprintf("%q has two events of version %d", key, e.Version)
	case state == nil && known && at != next:
		return fmt.Sprintf("version %d of %q is its change %d, but change %d was expected", e.Version, key, at+1, next+1)
	}
	if state != nil {
		state[key] = true
	}
	w.next[key] = at + 1
	return ""
}

// Lagging implements workload.Follower. It names a key whose last change has not reached a watch.
func (d *Driver) Lagging() string {
	for _, w := range d.clients {
		if w.progress == nil {
			continue
		}
		for h := range d.run.Oracle.Histories {
			for _, key := range slices.Sorted(maps.Keys(w.progress.next)) {
				if w.progress.next[key] < len(h.Changes(key)) {
					return fmt.Sprintf("the last change of %q has not reached watch %d", key, w.number)
				}
			}
		}
	}
	return ""
}
