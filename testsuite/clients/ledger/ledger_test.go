package ledger

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// script records operations one after the other.
type script struct{ Ledger }

func (s *script) write(w Write, fate Fate, version uint64) { s.End(s.Begin(w), fate, version, nil) }

func (s *script) put(key, value string, fate Fate, version uint64) {
	s.write(Write{Key: key, Value: ValueOf([]byte(value))}, fate, version)
}

func (s *script) read(r Read, states ...State) {
	if r.Call.Event == 0 {
		r.Call = s.Now()
	}
	r.Return, r.States = s.Now(), states
	s.Add(r)
}

func has(key, value string, version uint64) State {
	return State{key, true, ValueOf([]byte(value)), version}
}

// LEDG-1, LEDG-2, LEDG-3 and LEDG-4: each case is a history that is wrong, next to a similar one
// that is not.
func TestReadsAreComparedWithWrites(t *testing.T) {
	expiring := Write{Key: "a", Value: ValueOf([]byte("x")), Expires: true, Lifetime: time.Second}
	for name, c := range map[string]struct {
		fingerprint string
		record      func(s *script, wrong bool)
	}{
		"a failed write is visible": {"not-applied", func(s *script, wrong bool) {
			s.put("a", "x", map[bool]Fate{true: NotApplied, false: Unknown}[wrong], 0)
			s.read(Read{Stale: true}, has("a", "x", 0))
		}},
		"a failed write hides behind an increment": {"not-applied", func(s *script, wrong bool) {
			s.put("a", "1000", NotApplied, 0)
			s.write(Write{Key: "a", Effect: Increment, Delta: map[bool]int64{true: 7, false: 1000}[wrong]}, Unknown, 0)
			s.read(Read{}, has("a", "1000", 0))
		}},
		"a value from nowhere": {"never-written", func(s *script, wrong bool) {
			s.put("a", "x", Applied, 1)
			s.read(Read{}, has("a", map[bool]string{true: "y", false: "x"}[wrong], 0))
		}},
		"a write takes effect twice": {"applied-twice", func(s *script, wrong bool) {
			s.put("a", "x", Applied, 1)
			s.write(Write{Key: "a", Effect: Touch}, map[bool]Fate{true: NotApplied, false: Unknown}[wrong], 0)
			s.read(Read{}, has("a", "x", 2))
		}},
		"a version has two values": {"version-reused", func(s *script, wrong bool) {
			s.put("a", "x", Applied, 1)
			s.put("a", "y", Applied, map[bool]uint64{true: 1, false: 2}[wrong])
		}},
		"an old value without versions": {"lost-write", func(s *script, wrong bool) {
			s.put("a", "x", map[bool]Fate{true: Applied, false: Unknown}[wrong], 0)
			s.put("a", "y", Applied, 0)
			s.read(Read{}, has("a", "x", 0))
		}},
		"a scan omits a key": {"lost-write", func(s *script, wrong bool) {
			s.write(Write{Key: "a", Effect: Delete}, map[bool]Fate{true: Applied, false: Unknown}[wrong], 0)
			s.put("a", "x", Applied, 2)
			s.read(Read{Complete: true})
		}},
		"a key expires early": {"lost-write", func(s *script, wrong bool) {
			s.write(expiring, Applied, 1)
			time.Sleep(map[bool]time.Duration{true: time.Second - 1, false: time.Second}[wrong])
			s.read(Read{}, State{Key: "a"})
		}},
		"a write does not clear the TTL": {"lost-write", func(s *script, wrong bool) {
			s.write(expiring, Applied, 1)
			s.write(Write{Key: "a", KeepsTTL: !wrong}, Applied, 2)
			time.Sleep(time.Minute)
			s.read(Read{}, State{Key: "a"})
		}},
		"a snapshot has only the later write": {"not-atomic", func(s *script, wrong bool) {
			call := s.Now()
			s.put("a", "x", Applied, 1)
			s.put("b", "y", Applied, 1)
			s.read(Read{Call: call, Atomic: wrong, Complete: true}, has("b", "y", 1))
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var sound, wrong script
			c.record(&sound, false)
			c.record(&wrong, true)
			violations, _ := sound.Check()
			require.Empty(t, violations, name)
			violations, _ = wrong.Check()
			require.Len(t, violations, 1, name)
			require.Equal(t, "ledger/"+c.fingerprint, violations[0].Fingerprint, name)
		})
	}
}

// LEDG-5: the key is put with the versions 1 to 3, and the watch delivers some of them.
func TestWatchesDeliverEachChangeOnceAndInOrder(t *testing.T) {
	put := func(version uint64) core.Event {
		return core.Event{Kind: core.EventPut, Key: []byte("a"), Value: []byte{'0' + byte(version)}, Version: version}
	}
	reset, synced := core.Event{Kind: core.EventReset}, core.Event{Kind: core.EventSynced}
	deleted := core.Event{Kind: core.EventDelete, Key: []byte("a"), Version: 4}
	for name, c := range map[string]struct {
		events      []core.Event
		fingerprint string
		lags        bool
	}{
		"all":                      {events: []core.Event{put(1), put(2), put(3)}},
		"a reset skips":            {events: []core.Event{put(1), reset, put(3), synced}},
		"a reset repeats":          {events: []core.Event{put(1), reset, put(1), synced, put(2), put(3)}},
		"the last one is missing":  {events: []core.Event{put(1), put(2)}, lags: true},
		"a reset omits the key":    {events: []core.Event{put(1), reset, synced}, lags: true},
		"the first one is missing": {events: []core.Event{put(2), put(3)}, fingerprint: "watch/missed"},
		"a gap after a reset":      {events: []core.Event{reset, put(1), synced, put(3)}, fingerprint: "watch/missed"},
		"twice":                    {events: []core.Event{put(1), put(2), put(2), put(3)}, fingerprint: "watch/order"},
		"a reset goes back":        {events: []core.Event{put(1), put(2), reset, put(1), synced, put(2), put(3)}, fingerprint: "watch/order"},
		"a deletion from nowhere":  {events: []core.Event{put(1), put(2), put(3), deleted}, fingerprint: "watch/event", lags: true},
	} {
		var s script
		w := s.NewWatch("the watch", func(string) bool { return true })
		w.Add(nil, true)
		for version := range uint64(3) {
			s.put("a", string(put(version+1).Value), Applied, version+1)
		}
		w.Add(c.events, true)
		fingerprint := ""
		if v, _ := w.Check(); v != nil {
			fingerprint = v.Fingerprint
		}
		require.Equal(t, c.fingerprint, fingerprint, name)
		require.Equal(t, c.lags, w.Lagging(map[string]uint64{"a": 3}) != nil, name)
	}
}
