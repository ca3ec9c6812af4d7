package clients

import (
	"fmt"
	"maps"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/clients/ledger"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/watches"
)

// mirror follows the keys of a watcher with Client.WatchMap.
type mirror struct {
	*watcher
	// versions has the version of each key in the last map. It is nil before the first one.
	versions atomic.Pointer[map[string]uint64]
}

func (m *mirror) follow() {
	r := m.run
	for running := r.until(m.At); running; running = sleep.For(r.ctx, retryPause) {
		var previous map[string]uint64
		for watched, err := range m.client().WatchMap(r.ctx, m.spec()) {
			if err != nil {
				m.requireDocumented(err)
				break
			}
			versions := m.compare(previous, watched)
			m.versions.Store(&versions)
			previous = versions
			if !m.hurry.Load() {
				sleep.For(r.ctx, r.scaled(m.Pause))
			}
		}
	}
}

// compare checks a map against the versions of the previous one, and returns its own versions.
func (m *mirror) compare(previous map[string]uint64, watched *client.WatchedMap) map[string]uint64 {
	r, versions := m.run, make(map[string]uint64, len(watched.Pairs))
	var changed []client.Pair
	for key, p := range watched.Pairs {
		versions[key] = p.Version
		if p.Version != previous[key] {
			changed = append(changed, p)
		}
	}
	for _, keys := range []map[string]uint64{previous, versions} {
		for key := range keys {
			was, is := previous[key], versions[key]
			if is != 0 && is < was || is != was && !watched.Changed[key] {
				r.violate(watches.Oracle, "map", "the map of %s went from version %d of key %q to version %d, and Changed is %v", m.name, was, key, is, watched.Changed[key])
			}
		}
	}
	now := r.ledger.Now()
	r.ledger.Add(ledger.Read{By: "the map of " + m.name, Call: now, Return: now, Stale: true, States: statesOf(changed)})
	r.count("watched maps checked", 1)
	return versions
}

// lagging returns an error unless the map has the current version of each watched key.
func (m *mirror) lagging(current map[string]uint64) error {
	want := maps.Clone(current)
	maps.DeleteFunc(want, func(key string, _ uint64) bool { return !m.covers(key) })
	got := m.versions.Load()
	if got == nil {
		return fmt.Errorf("the map of %s is not complete", m.name)
	}
	if !maps.Equal(*got, want) {
		return fmt.Errorf("the map of %s has the versions %.200s, but they are now %.200s", m.name, fmt.Sprint(*got), fmt.Sprint(want))
	}
	return nil
}
