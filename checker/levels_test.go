package checker_test

import (
	"database/sql"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/checker/consistency"
)

// anomalies has a history for each isolation level that satisfies it, but not the next one.
var anomalies = map[consistency.Level]func(h *checker.History){
	consistency.ReadUncommitted: func(h *checker.History) { // an aborted read
		tx := h.Begin()
		tx.Put("x", 1)
		h.Get("x").Saw(1, nil)
		tx.Rollback()
	},
	consistency.ReadCommitted: func(h *checker.History) { // a lost update
		h.First("x", 0)
		a, b := h.Begin(), h.Begin()
		for i, tx := range []*checker.Tx{a, b} {
			tx.Get("x").Saw(0, nil)
			tx.Put("x", i+1)
			tx.Done(nil)
		}
	},
	consistency.SnapshotIsolation: func(h *checker.History) { // write skew
		a, b := h.Begin(), h.Begin()
		a.List("x").Saw(nil, nil)
		b.List("y").Saw(nil, nil)
		a.Append("y", 1)
		b.Append("x", 2)
		a.Done(nil)
		b.Done(nil)
	},
	consistency.Serializable: func(h *checker.History) { // a stale read, without transactions
		h.First("x", 0)
		h.CompareAndSet("x", 0, 1).Did(true, nil)
		h.CompareAndSet("x", 0, 2).Did(false, nil)
		h.Get("x").Saw(0, nil)
	},
}

// Goal: the level that a test selects is the one that is checked, and a failure names the strongest
// level that holds (GOTEST-5). Method: each anomaly at each level.
func TestEachLevelIsApplied(t *testing.T) {
	levels := consistency.Isolation()
	for strongest, satisfied := range levels[:len(levels)-1] {
		for i, level := range levels {
			got := judge(t, func(h *checker.History) {
				h.Consistency(level)
				anomalies[satisfied](h)
			})
			if i <= strongest {
				require.Empty(t, got, "%s at %s", satisfied, level)
			} else {
				require.Contains(t, got, "satisfies is "+string(satisfied), level)
			}
		}
	}
}

// runSnapshotStore records random, interleaved transactions on a store with snapshot isolation. The
// first committer wins, and the response to some commits is lost.
func runSnapshotStore(h *checker.History, random *rand.Rand) {
	type session struct {
		tx               *checker.Tx
		snapshot, writes map[string]int
	}
	h.NotFound(sql.ErrNoRows)
	h.First("k0", -1)
	committed := map[string]int{"k0": -1}
	var sessions [3]session
	for step := range 300 {
		s, key := &sessions[random.IntN(len(sessions))], fmt.Sprint("k", random.IntN(5))
		switch action := random.IntN(5); {
		case s.tx == nil:
			*s = session{h.Begin(), maps.Clone(committed), map[string]int{}}
		case action < 3:
			if v, ok := s.writes[key]; ok {
				s.tx.Get(key).Saw(v, nil)
			} else if v, ok := s.snapshot[key]; ok {
				s.tx.Get(key).Saw(v, nil)
			} else {
				s.tx.Get(key).Saw(0, sql.ErrNoRows)
			}
			if action == 0 {
				s.writes[key] = step + 1
				s.tx.Put(key, step+1)
			}
		default:
			var err error
			for key := range s.writes {
				if committed[key] != s.snapshot[key] {
					err = checker.NotApplied(errGone)
				}
			}
			if err == nil {
				maps.Copy(committed, s.writes)
			}
			if random.IntN(10) == 0 {
				err = errLost
			}
			s.tx.Done(err)
			s.tx = nil
		}
	}
}

// Goal: a store passes at the level that it provides, and is caught at the next one. Method: seeded
// runs of a store with snapshot isolation, some of which have write skew.
func TestSnapshotStore(t *testing.T) {
	caught := 0
	for seed := range uint64(30) {
		at := func(level consistency.Level) string {
			return judge(t, func(h *checker.History) {
				h.Consistency(level)
				runSnapshotStore(h, rand.New(rand.NewPCG(seed, 1)))
			})
		}
		require.Empty(t, at(consistency.ReadCommitted), "seed %d", seed)
		require.Empty(t, at(consistency.SnapshotIsolation), "seed %d", seed)
		if got := at(consistency.Serializable); got != "" {
			require.Contains(t, got, "satisfies is snapshot-isolation", "seed %d", seed)
			caught++
		}
	}
	require.NotZero(t, caught)
}

// Goal: a store that loses every write does not pass at a level that allows stale reads (GOTEST-1).
func TestStaleReadsAloneProveNothing(t *testing.T) {
	require.Contains(t, judge(t, func(h *checker.History) {
		h.Consistency(consistency.Serializable)
		h.NotFound(errGone)
		loseWrites(h, "k", 10)
	}), "no read returned a written value")
}

// Goal: at the level eventual, only final reads must be up to date, and there must be some.
func TestEventualConsistency(t *testing.T) {
	counter := func(level consistency.Level, last int, err error) func(*checker.History) {
		return func(h *checker.History) {
			h.Consistency(level)
			h.Add("c", 2).Done(nil)
			h.Count("c").Saw(0, nil)
			h.Count("c").Final().Saw(last, err)
			h.Count("c").Saw(0, nil)
		}
	}
	requireVerdicts(t, map[string]verdict{
		"converges":       {counter(consistency.Eventual, 2, nil), ""},
		"loses an update": {counter(consistency.Eventual, 0, nil), `counter "c": `},
		"no final read":   {counter(consistency.Eventual, 2, errLost), "Final()"},
		"is not stronger": {counter(consistency.StrictSerializable, 2, nil), "satisfies is eventual"},
		"loses an element": {func(h *checker.History) {
			h.Consistency(consistency.Eventual)
			h.Insert("s", 1).Done(nil)
			h.Members("s").Final().Saw(nil, nil)
		}, `set "s": `},
	})
}
