package flow

import "time"

const (
	// A cluster snapshot may pause the writes of a partition for UsualPause, or for up to MaxPause if
	// its client asks for that. The latter is short enough for a lease of 5 s to survive it.
	UsualPause = 200 * time.Millisecond
	MaxPause   = 2 * time.Second

	// cooldownFactor keeps the pauses below a fifth of the time.
	cooldownFactor = 4
	// pauseGrowth is large, because each pause that was too short costs a cooldown.
	pauseGrowth = 3
)

// GrantPause returns the limit of the pause for a kvpb.Request.SnapshotPauseMs.
func GrantPause(requestedMs uint32) time.Duration {
	return min(max(time.Duration(requestedMs)*time.Millisecond, UsualPause), MaxPause)
}

// Cooldown returns how long writes run undisturbed after a pause.
func Cooldown(paused time.Duration) time.Duration { return cooldownFactor * paused }

// RetryPause is for a client whose attempt at a snapshot has failed, at the time elapsed after it
// asked for a pause with this limit. It returns the limit for the next attempt, and the time to
// wait before that (FLOW-5).
//
// An attempt within the cooldown of one partition would fail, and start a new cooldown in the
// others. They could then take turns at rejecting the snapshot forever.
func RetryPause(limit, elapsed time.Duration) (next, wait time.Duration) {
	if elapsed < limit {
		return limit, Cooldown(elapsed)
	}
	return min(pauseGrowth*limit, MaxPause), Cooldown(limit)
}
