package reserve

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
)

// holder is a client that reserves a span again and again.
type holder struct {
	span Span
	// It asks for hold, and ends the reservation after works, with a write if writes is set.
	hold, works time.Duration
	writes      bool

	id           uint64
	granted      bool
	left         time.Duration
	turns, tries int
}

// contend runs holders for five minutes against a writer of the key "k", and returns the share of
// the time for which that writer has waited.
func contend(t *testing.T, holders ...*holder) float64 {
	const step, total = 5 * time.Millisecond, 5 * time.Minute
	r, random := newRig(t, DefaultLimits()), rand.New(rand.NewPCG(1, 2))
	waiting, waited := false, time.Duration(0)
	for range total / step {
		for _, h := range holders {
			if h.granted {
				h.left -= step
			}
			if h.granted && h.left <= 0 {
				if h.writes {
					r.End(r.write("commit", h.id, "own"))
				}
				r.Release(h.id)
				h.id, h.granted = 0, false
			}
			if h.id == 0 {
				h.id, h.left = random.Uint64()|1, h.works
				r.Reserve(r.now, Ticket{ID: h.id, Hold: h.hold}, h.span, func() {
					h.granted = true
					h.tries++
					if r.byID[h.id] != nil {
						h.turns++
					}
				})
			}
		}
		r.Turn(r.now)
		if w := (&Write{Ops: keyList{"k"}}); !waiting && r.Admit(w) {
			r.End(w)
		} else if !waiting {
			waiting = r.Delay(r.now, w, 1, func() { waiting = false; r.End(w) })
		}
		r.Turn(r.now)
		if waiting {
			waited += step
		}
		r.now = r.now.Add(step)
	}
	return waited.Seconds() / total.Seconds()
}

// RES-7: however readers reserve, writers keep half of the time, and each reader gets turns.
func TestReadersDelayWritersForABoundedShareOfTheTime(t *testing.T) {
	const ms = time.Millisecond
	for name, h := range map[string]holder{
		"slow, with a range":    {span: Span{Shared: true}, hold: time.Second, works: 700 * ms},
		"slow, and not shared":  {span: keys("k"), hold: time.Second, works: 700 * ms},
		"outlasting its hold":   {span: Span{}, hold: time.Hour, works: 4100 * ms},
		"quick, with a range":   {span: Span{Shared: true}, hold: 100 * ms, works: 30 * ms},
		"quick, and not shared": {span: keys("k"), hold: 100 * ms, works: 30 * ms},
	} {
		one, two := h, h
		two.works += 15 * ms
		// The difference is what readers may still owe at the end.
		require.InDelta(t, 0.5, contend(t, &one, &two), 0.02, name)
		require.Greater(t, min(one.turns, two.turns), 5, name)
	}
}

// RES-7: readers that say what they are and readers that do not cannot take a half each.
func TestBothKindsOfReadersLeaveWritersTime(t *testing.T) {
	shared := &holder{span: Span{Shared: true}, hold: time.Second, works: 700 * time.Millisecond}
	exclusive := &holder{span: keys("k"), hold: time.Second, works: 700 * time.Millisecond}
	require.Less(t, contend(t, shared, exclusive), 0.7)
	require.Greater(t, min(shared.turns, exclusive.turns), 100)
}

// RES-7: readers cost transactions that write no turns, and do not shut out quicker readers.
func TestDebtsAreKeptApart(t *testing.T) {
	const ms = time.Millisecond
	slow := &holder{span: Span{Shared: true}, hold: time.Second, works: 900 * ms}
	list := &holder{span: Span{Shared: true}, hold: 100 * ms, works: 10 * ms}
	writer := &holder{span: keys("k"), hold: time.Second, works: 20 * ms, writes: true}
	undecided := &holder{span: keys("k"), hold: time.Second, works: 10 * ms}
	contend(t, slow, list, writer, undecided)
	require.Equal(t, writer.tries, writer.turns)
	require.Greater(t, writer.turns, 2000)
	require.Greater(t, list.turns, 2000)
	require.Greater(t, slow.turns, 10)
}

// readFromLeaders lets readers reserve a range on five nodes again and again. It returns for each
// round whether all nodes have granted the reservation of one reader, and the longest total time
// for which a node has held the range. A round takes a different time on each node, so that their
// debts drift apart.
func readFromLeaders(t *testing.T, readers, rounds int, round time.Duration) (succeeded []bool, mostHeld time.Duration) {
	var nodes [5]*rig
	var total [len(nodes)]time.Duration
	for i := range nodes {
		nodes[i] = newRig(t, DefaultLimits())
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range rounds {
		ids, grants := make([]uint64, readers), make([]int, readers)
		for i := range ids {
			ids[i] = random.Uint64() | 1
		}
		for k, n := range nodes {
			for _, id := range ids {
				n.Reserve(n.now, Ticket{ID: id, Hold: 2 * round}, Span{Shared: true}, func() {})
			}
			n.Turn(n.now)
			held := round - time.Duration(random.Int64N(int64(round/2)))
			if !n.Idle() {
				total[k] += held
			}
			for i, id := range ids {
				if n.byID[id] != nil {
					grants[i]++
				}
				n.Release(id)
			}
			n.Turn(n.now.Add(held))
			n.now = n.now.Add(round)
		}
		succeeded = append(succeeded, slices.Contains(grants, len(nodes)))
	}
	return succeeded, slices.Max(total[:])
}

// RES-7, RES-8: readers that need several leaders do not starve, and leave half of the time.
func TestLeadersGrantTheSameReservations(t *testing.T) {
	testsize.Require(t, testsize.Full)
	const ms, rounds, window, tolerated = time.Millisecond, 3000, 20, 5 * time.Second
	for _, round := range []time.Duration{10 * ms, 60 * ms, 200 * ms, 500 * ms, time.Second} {
		for _, readers := range []int{1, 10, 100} {
			succeeded, held := readFromLeaders(t, readers, rounds, round)
			require.Less(t, held, (rounds*round+tolerated)/2+round, "%d readers with rounds of %v", readers, round)
			for part := range slices.Chunk(succeeded, window) {
				require.True(t, slices.Contains(part, true), "%d readers with rounds of %v have failed %d times", readers, round, window)
			}
		}
	}
}
