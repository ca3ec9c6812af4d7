package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// Goal: HUB-5, the history is bounded in entries and in bytes, and knows what it has forgotten.
func TestHistoryIsBounded(t *testing.T) {
	limits := DefaultLimits()
	large := []machine.Change{{Value: make([]byte, 1<<20)}}
	for _, changes := range [][]machine.Change{nil, large, {{Value: make([]byte, 2*limits.HistoryBytes)}}} {
		var h history
		h.restart(0)
		for index := range uint64(limits.HistoryEntries + 2) {
			h.add(&machine.Result{Index: index + 1, Changes: &changes}, &limits)
			require.LessOrEqual(t, len(h.effects), limits.HistoryEntries)
			require.LessOrEqual(t, len(h.effects)*len(changes)<<20, limits.HistoryBytes)
		}
		require.Greater(t, h.since, uint64(1))
		require.Len(t, h.between(h.since, uint64(limits.HistoryEntries+2)), limits.HistoryEntries+3-int(h.since))
	}
}
