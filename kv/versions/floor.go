package versions

import "time"

const (
	// Max bounds floors, so that versions never overflow.
	Max = 1 << 62
	// gap is how many versions are skipped if the clock is of no use. It covers the writes that the
	// old cluster made after the newest known one.
	gap = 1 << 40
)

// Floor returns the version that all writes of a new cluster must exceed. newest is the highest
// known version of the old cluster, or 0 if none is known.
//
// The gap is only added if the clock is behind newest. Adding it always would put versions ahead of
// the clock, and two clusters that start from the same data would then get the same floor.
func Floor(newest uint64, now time.Time) uint64 {
	if clock := now.UnixMicro(); clock > gap && uint64(clock) > newest {
		return min(uint64(clock), Max)
	}
	if newest > Max-gap {
		return max(newest, Max)
	}
	return newest + gap
}
