package client

import (
	"context"
	"errors"
	"iter"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// WatchedMap holds the current values of the watched keys.
type WatchedMap struct {
	// Pairs maps each existing key to its value and version.
	Pairs map[string]Pair
	// Changed is the set of keys that were written or deleted since the previous iteration.
	Changed map[string]bool

	// partitions maps each key to its partition. For each partition that is being reset, stale
	// holds the keys that have not yet appeared in the new state.
	partitions map[string]int
	stale      map[int]map[string]bool
}

// WatchMap mirrors the watched keys in a map. It yields the map once it is complete, and again
// after each batch of changes. The map must not be modified, and is valid only until the next
// iteration.
//
//	for m, err := range c.WatchMap(ctx, client.WatchSpec{Prefix: []byte("service/web/")}) {
//		if err != nil {
//			return err
//		}
//		use(m.Pairs)
//	}
//
// The errors are the same as for Watch. WatchSpec.Token must be empty, because the map has to start
// from the current state of all keys.
func (c *Client) WatchMap(ctx context.Context, spec WatchSpec) iter.Seq2[*WatchedMap, error] {
	return func(yield func(*WatchedMap, error) bool) {
		if len(spec.Token) > 0 {
			yield(nil, &Error{Outcome: Failed, Op: "watch", Cause: errors.New("WatchMap cannot resume from a token, because it needs the current state of all keys"), reason: core.ReasonInvalid})
			return
		}
		spec.State = true
		m := &WatchedMap{Pairs: map[string]Pair{}, Changed: map[string]bool{}, partitions: map[string]int{}, stale: map[int]map[string]bool{}}
		complete := false
		for changes, err := range c.Watch(ctx, spec) {
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range changes.Events {
				m.apply(&changes.Events[i])
			}
			if !changes.Synced || complete && len(m.Changed) == 0 {
				continue
			}
			complete = true
			if !yield(m, nil) {
				return
			}
			clear(m.Changed)
		}
	}
}

func (m *WatchedMap) apply(e *Event) {
	key := string(e.Key)
	switch e.Kind {
	case EventReset:
		stale := map[string]bool{}
		for key, partition := range m.partitions {
			if partition == e.Partition {
				stale[key] = true
			}
		}
		m.stale[e.Partition] = stale
	case EventSynced:
		for key := range m.stale[e.Partition] {
			m.remove(key)
		}
		delete(m.stale, e.Partition)
	case EventDelete:
		m.remove(key)
	case EventPut:
		delete(m.stale[e.Partition], key)
		if m.Pairs[key].Version != e.Version {
			m.Pairs[key] = Pair{Key: e.Key, Value: e.Value, Version: e.Version}
			m.partitions[key] = e.Partition
			m.Changed[key] = true
		}
	}
}

func (m *WatchedMap) remove(key string) {
	if _, exists := m.Pairs[key]; exists {
		delete(m.Pairs, key)
		delete(m.partitions, key)
		m.Changed[key] = true
	}
}
