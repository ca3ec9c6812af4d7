package workload

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

var errInvalid = driver.Failed(errors.New("invalid"), "the server says so")

// LOAD-7
func TestAnInvalidWriteMustBeRefusedAndChangeNothing(t *testing.T) {
	for _, d := range definitions {
		for _, level := range []string{d.levels[0], Durable} {
			o := Options{Name: d.name, Expect: level, Seed: 3}
			if _, err := New(o); err != nil || d.name == Etcd {
				continue
			}
			newServer := func() server { return newStore().serve }
			if d.name == "lock" {
				newServer = func() server { return (&locks{ttl: time.Hour, token: counting}).serve }
			}
			t.Run(d.name+"/"+level, func(t *testing.T) {
				refusing := func(*session, driver.Op) (driver.Result, error) { return driver.Result{}, errInvalid }
				correct := attackWithInvalid(t, o, newServer(), refusing).is(t, verdict.Pass)
				require.Positive(t, correct.verdict.Evidence.Count("operations.refused as required"))

				accepting := newServer()
				attackWithInvalid(t, o, accepting, accepting).is(t, verdict.Violated, "that it had to refuse")

				without := o
				without.InvalidWrites = new(false)
				lenient := newServer()
				attackWithInvalid(t, without, lenient, lenient).is(t, verdict.Pass)

				leaking := newServer()
				attackWithInvalid(t, o, leaking, func(s *session, op driver.Op) (driver.Result, error) {
					_, _ = leaking(s, op)
					return refusing(s, op)
				}).is(t, verdict.Violated)
			})
		}
	}
}

func TestAVerdictSaysIfNoRefusalWasTested(t *testing.T) {
	require.Contains(t, fmt.Sprint(attack(t, Options{Name: "set"}, correct()).Facts), "none was tested")
}

func TestTheResponsesToACASAreChecked(t *testing.T) {
	for _, level := range []string{Linearizable, Durable} {
		m := newStore()
		attack(t, Options{Name: "register", Expect: level}, func(s *session, op driver.Op) (driver.Result, error) {
			if op.Kind == driver.CAS {
				op.Kind = driver.Write
			}
			return m.serve(s, op)
		}).is(t, verdict.Violated, "no client has written the value")
	}

	// A store may refuse a cas that meets another operation on its key.
	m, busy := newStore(), map[string]int{}
	attack(t, Options{Name: "register", Keys: 1}, func(s *session, op driver.Op) (driver.Result, error) {
		busy[op.Key]++
		defer func() { busy[op.Key]-- }()
		s.travel()
		if op.Kind == driver.CAS && busy[op.Key] > 1 {
			return driver.Result{}, nil
		}
		return m.serve(s, op)
	}).is(t, verdict.Pass)
}

func TestSeedsAndPhasesDrawTheMixFromAWideRange(t *testing.T) {
	reads := readShare(0.2)
	for name, phaseOf := range map[string]func(uint64) phase{
		"seeds":  func(n uint64) phase { return phase{seed: n} },
		"phases": func(n uint64) phase { return phase{seed: 1, number: n} },
	} {
		low, high := 1.0, 0.0
		for n := range uint64(20) {
			low, high = min(low, phaseOf(n+1).value(reads)), max(high, phaseOf(n+1).value(reads))
		}
		require.True(t, low >= reads.low && low < 0.03 && high > 0.6 && high <= reads.high, "%s: %v to %v", name, low, high)
	}
}
