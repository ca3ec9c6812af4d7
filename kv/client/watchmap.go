package client

import (
	"context"
	"errors"
	"iter"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// WatchedMap has the present values of watched keys.
type WatchedMap struct {
	// Pairs are by key.
	Pairs map[string]Pair
	// Changed are the keys that have changed, or were erased, since the last iteration.
	Changed map[string]bool

	// partitions tells where each key is. stale are the keys of partitions that begin again, as long
	// as they were not in the new state.
	partitions map[string]int
	stale      map[int]map[string]bool
}

// WatchMap keeps the values of keys in a map. It yields the map when it is complete, and then after
// changes. The map must not be modified, and is only valid until the next iteration.
//
//	for m, err := range c.WatchMap(ctx, client.WatchSpec{Prefix: []byte("service/web/")}) {
//		if err != nil {
//			return err
//		}
//		use(m.Pairs)
//	}
//
// Errors are those of Watch. The map needs the state of all keys, so WatchSpec.Token must be empty.
func (c *Client) WatchMap(ctx context.Context, spec WatchSpec) iter.Seq2[*WatchedMap, error] {
	return func(yield func(*WatchedMap, error) bool) {
		if len(spec.Token) > 0 {
			yield(nil, &Error{Outcome: Failed, Op: "watch", Cause: errors.New("a map cannot continue from a token: it needs the state"), reason: core.ReasonInvalid})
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
			if complete = true; !yield(m, nil) {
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
			m.erase(key)
		}
		delete(m.stale, e.Partition)
	case EventDelete:
		m.erase(key)
	case EventPut:
		delete(m.stale[e.Partition], key)
		if m.Pairs[key].Version != e.Version {
			m.Pairs[key] = Pair{Key: e.Key, Value: e.Value, Version: e.Version}
			m.partitions[key] = e.Partition
			m.Changed[key] = true
		}
	}
}

func (m *WatchedMap) erase(key string) {
	if _, there := m.Pairs[key]; there {
		delete(m.Pairs, key)
		delete(m.partitions, key)
		m.Changed[key] = true
	}
}
