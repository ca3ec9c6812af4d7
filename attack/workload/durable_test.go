package workload

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

func TestDurableRegistersAllowStaleReadsButNoLoss(t *testing.T) {
	o := Options{Name: "register", Expect: Durable}
	for seed := range uint64(5) {
		o.Seed = seed
		attack(t, o, correct()).is(t, verdict.Pass)
	}
	attack(t, o, isolated(false)).is(t, verdict.Pass)
	attack(t, o, lagging(8*time.Second)).is(t, verdict.Pass)
	attack(t, o, lagging(time.Hour)).is(t, verdict.Violated, "missing from final reads through node 2")
	attack(t, o, isolated(true)).is(t, verdict.Violated, "acknowledged writes were lost", "the partition of node 1")
	attack(t, o, misreporting()).is(t, verdict.Violated, "whose write had failed")
}

// LOAD-8
func TestFinalReadsWaitForAReplicaThatCatchesUp(t *testing.T) {
	o := Options{Name: "set", Expect: Durable}
	attack(t, o, lagging(runEnds+CatchUp-2*time.Second)).is(t, verdict.Pass)
	attack(t, o, lagging(time.Hour)).is(t, verdict.Violated, "no progress for 30s")

	// The second node shows one more value every 30 ms.
	m := newStore()
	o.Settle = 2 * time.Second
	slow := attack(t, o, func(s *session, op driver.Op) (driver.Result, error) {
		r, err := m.serve(s, op)
		if s.Node() == 2 {
			r.Values = r.Values[:min(len(r.Values), int(s.now()/(30*time.Millisecond)))]
		}
		return r, err
	}).is(t, verdict.Pass)
	require.Greater(t, slow.run.since(slow.run.Entries[len(slow.run.Entries)-1].CallTime), 30.0)
}

func TestASetMustNotReturnAValueTwice(t *testing.T) {
	for _, level := range []string{Linearizable, Sessions, Durable} {
		m := newStore()
		attack(t, Options{Name: "set", Expect: level}, func(s *session, op driver.Op) (driver.Result, error) {
			if op.Value == "7" {
				_, _ = m.serve(s, op)
			}
			return m.serve(s, op)
		}).is(t, verdict.Violated, "more often than inserted")
	}
}

// queueWith returns a queue that changes its values during the fault, once.
func queueWith(change func([]string) []string) server {
	m, changed := newStore(), false
	return func(s *session, op driver.Op) (driver.Result, error) {
		if s.inFault() && !changed {
			changed = true
			m.values[op.Key] = change(slices.Clone(m.values[op.Key]))
		}
		return m.serve(s, op)
	}
}

func TestQueues(t *testing.T) {
	for _, c := range []struct {
		change                func([]string) []string
		linearizable, durable string
	}{
		{func(v []string) []string { return v }, "", ""},
		{func(v []string) []string { return v[3:] }, "3 of", "3 of"},
		{func(v []string) []string { return append(v, v[0]) }, "taken from the queue twice", ""},
		{func(v []string) []string { return append(v[1:], v[0]) }, "queue q0", ""},
		{func(v []string) []string { return append(v, "0") }, "no client had enqueued", "no client had enqueued"},
	} {
		for level, says := range map[string]string{Linearizable: c.linearizable, Durable: c.durable} {
			want := verdict.Violated
			if says == "" {
				want = verdict.Pass
			}
			attack(t, Options{Name: "queue", Expect: level}, queueWith(c.change)).is(t, want, says)
		}
	}
}

func TestAnUnknownDequeueExcusesOneValueAndTheVerdictSaysSo(t *testing.T) {
	for _, level := range []string{Linearizable, Durable} {
		out := attack(t, Options{Name: "queue", Expect: level}, correct()).is(t, verdict.Pass)
		require.Contains(t, fmt.Sprint(out.Facts), "may have been lost, or taken by dequeues")
		_, err := os.Stat(filepath.Join(out.dir, jepsenFile))
		require.Equal(t, level == Linearizable, err == nil)
	}
	attack(t, Options{Name: "queue", Expect: Durable}, flaky(queueWith(func([]string) []string { return nil }))).
		is(t, verdict.Violated, "at least", "may have taken")
}
