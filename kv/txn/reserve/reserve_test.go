package reserve

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

const hold = 100 * time.Millisecond

// rig is a table with a clock, and a log of the callbacks.
type rig struct {
	*Table
	t     *testing.T
	now   env.Instant
	alone bool
	log   []string
}

func newRig(t *testing.T, limits Limits) *rig {
	r := &rig{t: t, alone: true}
	r.Table = New(limits, func() bool { return r.alone })
	return r
}

type keyList []string

func (k keyList) Len() int         { return len(k) }
func (k keyList) Key(i int) []byte { return []byte(k[i]) }

func keys(keys ...string) Span { return Span{Keys: keys} }

// claim adds a claim to reservation id. Lower IDs are older.
func (r *rig) claim(id uint64, span Span) bool {
	return r.Reserve(r.now, Ticket{ID: id, Since: int64(id), Hold: hold}, span, func() { r.log = append(r.log, fmt.Sprint(id)) })
}

// write starts or delays a write under reservation id.
func (r *rig) write(name string, id uint64, keys ...string) *Write {
	w, started := &Write{Reservation: id, Ops: keyList(keys)}, func() { r.log = append(r.log, name) }
	if r.Admit(w) {
		started()
	} else {
		require.True(r.t, r.Delay(r.now, w, 1, started))
	}
	return w
}

// after lets time pass, with turns only when they are due, and expects these callbacks.
func (r *rig) after(d time.Duration, want ...string) {
	r.t.Helper()
	end := r.now.Add(d)
	for r.Due(r.now) <= end {
		r.now = r.Due(r.now)
		r.Turn(r.now)
	}
	require.Equal(r.t, want, r.log)
	r.now, r.log = end, nil
}

// RES-1, RES-2, RES-3: one hand-over, with a write before, during and after the reservation.
func TestAReservationWaitsForEarlierWritesAndDelaysLaterOnes(t *testing.T) {
	r := newRig(t, DefaultLimits())
	early := r.write("early", 0, "a")
	r.write("unrelated", 0, "z")
	r.claim(1, keys("a", "b"))
	r.claim(2, keys("b"))
	r.after(0, "early", "unrelated")
	late := r.write("late", 0, "b")
	r.End(early)
	r.after(0, "1")
	require.True(t, r.Contended(0, []byte("a"), 0))
	require.False(t, r.Contended(0, []byte("a"), 1))
	r.End(r.write("commit", 1, "a", "b"))
	r.Release(1)
	r.after(0, "commit", "late")
	r.End(late)
	r.after(0, "2")
}

// RES-3
func TestFurtherClaimsDoNotExtendAReservation(t *testing.T) {
	r := newRig(t, DefaultLimits())
	r.Reserve(r.now, Ticket{ID: 1, Hold: time.Second}, keys("a"), func() {})
	r.after(time.Second / 2)
	r.write("w", 0, "a")
	r.claim(1, keys("a"))
	r.after(time.Second/2-1, "1")
	r.after(1, "w")
	require.True(t, r.Idle())
}

// RES-3: a client can ask for the time that slow links need, but not for more.
func TestTheLongestHoldDependsOnTheRoundTrip(t *testing.T) {
	for roundTrip, longest := range map[time.Duration]time.Duration{
		0: 4 * time.Second, 250 * time.Millisecond: 6 * time.Second, time.Hour: 8 * time.Second,
	} {
		r := newRig(t, DefaultLimits())
		r.Reserve(r.now, Ticket{ID: 1, Hold: time.Hour, QuorumRoundTrip: roundTrip}, keys("a"), func() {})
		r.after(0)
		r.write("w", 0, "a")
		r.after(longest - 1)
		r.after(1, "w")
		require.True(t, r.Idle())
	}
}

// RES-3: the keys of the write are never free at the same time, because each new reservation
// already holds another key and so may overtake it.
func TestAWriteIsDelayedForABoundedTime(t *testing.T) {
	r := newRig(t, DefaultLimits())
	r.claim(100, keys("b"))
	r.after(0, "100")
	r.write("w", 0, "a", "b")
	previous := uint64(100)
	for id := uint64(2); id < 22; id++ {
		r.claim(id, keys(fmt.Sprint("own", id)))
		r.Turn(r.now)
		r.Admit(&Write{Reservation: id, Ops: keyList{fmt.Sprint("own", id)}}) // so that it runs up no debt
		r.claim(id, keys([]string{"a", "b"}[id%2]))
		r.Turn(r.now)
		r.Release(previous)
		r.after(hold/2-1, fmt.Sprint(id), fmt.Sprint(id))
		r.now, previous = r.now+1, id
	}
	r.after(0, "w")
}

// RES-4
func TestOvertakingIsBounded(t *testing.T) {
	for _, alone := range []bool{true, false} {
		r := newRig(t, DefaultLimits())
		r.alone = alone
		r.claim(1, keys("a"))
		r.claim(2, keys("a", "b"))
		r.claim(3, keys("b"))
		if alone {
			r.after(r.limits.Patience, "1", "3")
		} else {
			r.after(r.limits.Patience, "1")
		}
		r.Release(3)
		r.log, r.callbacks = nil, nil
		r.claim(4, keys("b"))
		r.after(0)
		r.Release(1)
		r.after(0, "2")
	}
}

// RES-5
func TestTheOlderReservationWinsADeadlock(t *testing.T) {
	begin := func(alone bool) *rig {
		r := newRig(t, DefaultLimits())
		r.alone = alone
		r.claim(2, keys("b"))
		r.claim(1, keys("a"))
		r.after(0, "2", "1")
		return r
	}
	r := begin(true)
	r.claim(1, keys("b"))
	r.after(hold / 2) // the younger one is not waiting, so it may still commit
	r.claim(2, keys("a"))
	r.after(0, "1")

	r = begin(true)
	r.write("younger", 2, "a", "b")
	r.write("older", 1, "a", "b")
	r.after(0, "older")

	r = begin(false) // the younger one may be waiting on another node
	r.claim(1, keys("b"))
	r.after(r.limits.Patience - 1)
	r.after(1, "1")
}

// RES-1
func TestRangesConflictWithKeysAndExclusiveRanges(t *testing.T) {
	r := newRig(t, DefaultLimits())
	r.claim(1, Span{From: "b", To: "d", Shared: true})
	r.claim(2, Span{From: "c", Shared: true})
	r.claim(3, Span{Group: 7, From: "b"})
	r.claim(4, keys("a"))
	r.claim(5, Span{To: "b"})
	r.claim(6, Span{From: "b", To: "c"})
	r.claim(7, keys("z"))
	r.after(0, "1", "2", "3", "4")
	require.False(t, r.Contended(0, []byte("b"), 0), "a shared range is only read")
	w := r.write("w", 0, "b")
	r.Release(1)
	r.Release(4)
	r.after(0, "w", "5")
	r.End(w)
	r.Release(2)
	r.after(0, "6", "7")
}

// RES-1, RES-6: random requests within small limits. Every callback comes once, no two
// reservations hold a key, and nothing is left in the end.
func TestRandomRequests(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 0))
		r := newRig(t, Limits{Claims: 6, Writes: 3, Bytes: 500, Hold: hold, Wait: 2 * hold, Patience: hold / 4})
		r.alone = seed%2 == 0
		outstanding, key := 0, func() string { return string(rune('a' + rng.IntN(4))) }
		var inFlight []*Write
		for range 200 {
			id, span := 1+rng.Uint64N(5), keys(key(), key())
			switch rng.IntN(8) {
			case 0:
				span = Span{From: key(), To: key() + "z", Shared: rng.IntN(2) == 0}
				fallthrough
			case 1, 2:
				if r.Reserve(r.now, Ticket{ID: id, Hold: hold}, span, func() { outstanding-- }) {
					outstanding++
				}
			case 3:
				w := &Write{Reservation: id, Ops: keyList(span.Keys)}
				if r.Admit(w) {
					inFlight = append(inFlight, w)
				} else if r.Delay(r.now, w, 1, func() { outstanding--; inFlight = append(inFlight, w) }) {
					outstanding++
				}
			case 4:
				r.Release(id)
			case 5, 6:
				if len(inFlight) > 0 {
					i := rng.IntN(len(inFlight))
					r.End(inFlight[i])
					inFlight = slices.Delete(inFlight, i, i+1)
				}
			default:
				r.after(time.Duration(rng.Int64N(int64(hold))))
			}
			r.Turn(r.now)
			r.requireExclusive()
			u := r.Usage()
			require.True(t, u.Claims <= 6 && u.Writes <= 3 && u.InFlight == len(inFlight), "seed %d: %+v", seed, u)
		}
		switch seed % 3 {
		case 0:
			r.after(time.Second)
		case 1:
			r.Stop()
		default:
			r.Abandon(0)
			r.after(0)
		}
		require.Equal(t, [5]int{}, [5]int{outstanding, len(r.byID), r.claims, r.claimBytes, r.delayedBytes}, "seed %d", seed)
	}
}

func (r *rig) requireExclusive() {
	for _, key := range []string{"a", "b", "c", "d"} {
		owners, exclusive := map[uint64]bool{}, false
		for _, holder := range r.holders {
			for _, c := range holder.granted {
				if slices.Contains(c.Keys, key) || c.isRange() && c.contains(key) {
					owners[holder.ID], exclusive = true, exclusive || !c.Shared
				}
			}
		}
		require.False(r.t, exclusive && len(owners) > 1, "key %s is held by %v", key, owners)
	}
}
