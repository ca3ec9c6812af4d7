package play

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Goal: a link stays cut until the last fault that cuts it ends. Method: two isolated nodes share a
// link, and only one of them is reconnected.
func TestCutsOfOverlappingFaults(t *testing.T) {
	s := &Script{Cluster: Group, Seed: 1, Actions: []Action{
		{At: 1 * second, Do: Cut, Node: 3},
		{At: 2 * second, Do: Cut, Node: 2},
		{At: 3 * second, Do: Reconnect, Node: 3},
	}}
	require.Equal(t, []CutLink{
		{At: 1 * second, End: 3 * second, From: 1, To: 3},
		{At: 1 * second, End: -1, From: 2, To: 3},
		{At: 1 * second, End: 3 * second, From: 3, To: 1},
		{At: 1 * second, End: -1, From: 3, To: 2},
		{At: 2 * second, End: -1, From: 1, To: 2},
		{At: 2 * second, End: -1, From: 2, To: 1},
	}, recorded(t, s, 4*time.Second, false).Cuts)

	for _, c := range recorded(t, s, 4*time.Second, true).Cuts {
		require.Positive(t, c.End, "the final check heals every link")
	}
}

// PLAY-5: the recorded cuts agree with what happens to messages, in runs with generated faults.
func TestCutsAgreeWithLostMessages(t *testing.T) {
	var lost, oneWay, toClients int
	for _, seed := range []uint64{2, 11, 14, 19, 31} {
		rec := recorded(t, &Script{Cluster: Drawn, Seed: seed}, 0, true)
		for _, m := range rec.Messages {
			// Times are rounded to microseconds, so the ends of a cut may go either way.
			cut := func(at, margin int64) bool {
				return slices.ContainsFunc(rec.Cuts, func(c CutLink) bool {
					return c.From == m.From && c.To == m.To && c.At+margin <= at && (c.End < 0 || at+margin <= c.End)
				})
			}
			if m.Lost == "the link is cut" {
				lost++
				require.True(t, cut(m.End, 0), "seed %d: %+v", seed, m)
			} else if m.Lost == "" && m.End >= 0 {
				require.False(t, cut(m.At, 1), "seed %d: %+v", seed, m)
			}
		}
		for _, c := range rec.Cuts {
			if !slices.Contains(rec.Cuts, CutLink{At: c.At, End: c.End, From: c.To, To: c.From}) {
				oneWay++
			}
			if c.To < 0 {
				toClients++
			}
		}
	}
	require.Positive(t, lost)
	require.Positive(t, oneWay)
	require.Positive(t, toClients)
}

// Goal: the page can place both ends of every message. Method: generated runs, which have clients
// that workloads add, and messages to a node that does not exist.
func TestMessagesHaveKnownEnds(t *testing.T) {
	for _, s := range []*Script{{Cluster: Drawn, Seed: 1}, {Cluster: DrawnPartitions, Seed: 2}} {
		rec := recorded(t, s, 0, true)
		require.NotEmpty(t, rec.Messages)
		for _, m := range rec.Messages {
			if min(m.From, m.To) < -rec.Clients || max(m.From, m.To) > rec.Nodes {
				t.Fatalf("%s has %d nodes and %d clients, but the message %+v", s.Cluster, rec.Nodes, rec.Clients, m)
			}
		}
	}
}
