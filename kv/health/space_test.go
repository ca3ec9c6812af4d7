package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// HEALTH-6.
func TestCatchingUpLeavesRoom(t *testing.T) {
	const mib, reserve = 1 << 20, 16 << 20
	voters := []env.NodeID{1, 2, 3}
	var s Space
	require.True(t, s.AdmitChunk(mib, voters), "the disk is not measured")

	// admitted returns how many chunks are admitted after a measurement.
	admitted := func(at time.Duration, free uint64) (chunks int) {
		s.Measured(env.Instant(at), 1, free, reserve)
		for chunks < 100 && s.AdmitChunk(mib, voters) {
			chunks++
		}
		return chunks
	}
	require.Equal(t, 18, admitted(time.Second, 20*mib), "an eighth of the reserve stays free")
	require.Zero(t, admitted(2*time.Second, 20*mib), "the chunks may still be on their way to the disk")
	require.Equal(t, 3, admitted(3*time.Second, 7*mib), "a node that has withdrawn keeps a quarter")

	appends := func(at time.Duration, free uint64) (count int) {
		s.Measured(env.Instant(at), 1, free, reserve)
		s.Measured(env.Instant(at+time.Second), 1, free, reserve)
		for count < 100 && s.AdmitCommitted(mib) {
			count++
		}
		return count
	}
	require.Equal(t, 6, appends(4*time.Second, 20*mib), "each entry may be stored three times")
	require.Equal(t, 1, appends(6*time.Second, mib), "a replica that its group needs never stops")
}
