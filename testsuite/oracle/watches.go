package oracle

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// Watch requires that the watch of a client gets each change of a key once and in order, and after
// a reset goes on from a state that was there.
const Watch = "watch"

// keyChange is a change of a key.
type keyChange struct {
	version uint64
	value   []byte
	erased  bool
}

// noteChanges finds what the newest command changed, from the states before and after it. version
// is that of its erasures.
func (p *past) noteChanges(before, after []machine.Pair, version uint64) (changed bool) {
	for len(before) > 0 || len(after) > 0 {
		order := -1 // as if the other list had a later key
		switch {
		case len(before) == 0:
			order = 1
		case len(after) > 0:
			order = bytes.Compare(before[0].Key, after[0].Key)
		}
		if order < 0 {
			key := string(before[0].Key)
			p.changes[key] = append(p.changes[key], keyChange{version: version, erased: true})
			before, changed = before[1:], true
			continue
		}
		if order > 0 || before[0].Version != after[0].Version {
			key := string(after[0].Key)
			p.changes[key] = append(p.changes[key], keyChange{version: after[0].Version, value: after[0].Value})
			changed = true
		}
		if order == 0 {
			before = before[1:]
		}
		after = after[1:]
	}
	return changed
}

// clientWatch is what a watch has seen.
type clientWatch struct {
	// next is the number of the change that must come next, by key. It is missing for keys that are
	// not known to exist.
	next map[string]int
	// states are by partition: the keys of a state that is not complete.
	states map[int]map[string]bool
}

// Watched implements workload.WatchWatcher.
func (o *Oracle) Watched(watch int, events []core.Event) {
	for len(o.watches) <= watch {
		o.watches = append(o.watches, &clientWatch{next: map[string]int{}, states: map[int]map[string]bool{}})
	}
	for i := range events {
		e := &events[i]
		g := o.group(raft.GroupID(max(e.Partition, 1)))
		if wrong := o.watches[watch].see(g.past, e); wrong != "" {
			o.check(verdict.Violationf(Watch, "event", "watch %d of a client, partition %d: %s", watch, e.Partition, wrong).On(g.id, 0))
			return
		}
	}
	o.Count("events of watches", int64(len(events)))
}

// see returns what is wrong with an event, "" if nothing is.
func (w *clientWatch) see(p *past, e *core.Event) string {
	key, state := string(e.Key), w.states[e.Partition]
	switch e.Kind {
	case core.EventReset:
		w.states[e.Partition] = map[string]bool{}
		return ""
	case core.EventSynced:
		if state == nil {
			return "a state ends that has not begun"
		}
		for key := range p.changes {
			if !state[key] {
				delete(w.next, key)
			}
		}
		delete(w.states, e.Partition)
		return ""
	}
	at := slices.IndexFunc(p.changes[key], func(c keyChange) bool {
		return c.version == e.Version && c.erased == (e.Kind == core.EventErase) && bytes.Equal(c.value, e.Value)
	})
	next, known := w.next[key]
	switch {
	case at < 0:
		return fmt.Sprintf("%q never changed to %.40q of version %d (erased: %t)", key, e.Value, e.Version, e.Kind == core.EventErase)
	case state != nil && state[key]:
		return fmt.Sprintf("%q is in a state twice", key)
	case state != nil && at+1 < next:
		return fmt.Sprintf("%q went back to version %d", key, e.Version)
	case state == nil && at+1 == next:
		return fmt.Sprintf("%q has two events of version %d", key, e.Version)
	case state == nil && known && at != next:
		return fmt.Sprintf("version %d of %q is its change %d, and change %d had to come", e.Version, key, at+1, next+1)
	}
	if state != nil {
		state[key] = true
	}
	w.next[key] = at + 1
	return ""
}

// WatchesBehind names a key whose last change has not reached a watch, "" if there is none.
func (o *Oracle) WatchesBehind() string {
	for i, w := range o.watches {
		for _, g := range o.groups {
			if g.past == nil {
				continue
			}
			for _, key := range slices.Sorted(maps.Keys(w.next)) {
				if n := len(g.past.changes[key]); n > 0 && w.next[key] < n {
					return fmt.Sprintf("the last change of %q has not reached watch %d of a client", key, i)
				}
			}
		}
	}
	return ""
}
