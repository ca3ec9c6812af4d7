package versions

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
)

var today = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// VERS-2: each cluster starts from the data of any earlier one, as of any time, and then commits up
// to 100,000 entries a second.
func TestEachClusterStartsAboveAllEarlierOnes(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		now, backups, highest := today, []uint64{0, 1000}, uint64(5000)
		for range 50 {
			floor := Floor(rapid.SampledFrom(backups).Draw(t, "backup"), now)
			require.Greater(t, floor, highest)
			seconds := rapid.Uint64Range(1, 1e7).Draw(t, "seconds")
			highest = floor + seconds*rapid.Uint64Range(0, 1e5).Draw(t, "rate")
			backups = append(backups, rapid.Uint64Range(floor, highest).Draw(t, "newest"))
			now = now.Add(time.Duration(seconds) * time.Second)
		}
		require.Less(t, highest, uint64(1<<53))
	})
}

// VERS-1.
func TestAWrongClockLeavesAGapAboveTheNewestVersion(t *testing.T) {
	ahead := Floor(0, today.Add(time.Hour))
	require.Equal(t, ahead+gap, Floor(ahead, today))
	for _, unset := range []time.Time{{}, time.Unix(60, 0)} {
		require.EqualValues(t, 1000+gap, Floor(1000, unset))
	}
	require.EqualValues(t, Max, Floor(Max-1, today))
	require.EqualValues(t, uint64(math.MaxUint64), Floor(math.MaxUint64, today), "nodes reject it")
}
