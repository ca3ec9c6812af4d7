package backup

import "time"

// The remaining TTL of a key shrinks all the time while its version stays the same. If every
// incremental backup stored it, each would repeat all expiring keys. Instead, a reader estimates
// the TTL from the time between two backups, and a writer stores it only where that estimate is not
// good enough, as after a lease was renewed. So a wrong clock costs space, but not accuracy
// (BAK-6).

// ttlSlack is added to an estimate, because a cluster measures time in steps and pauses it during
// elections.
const ttlSlack = 2 * time.Second

// estimateTTL returns what is left of a TTL after some time. A key that expires keeps a TTL.
func estimateTTL(ttl, elapsed time.Duration) time.Duration {
	if ttl == 0 || elapsed <= ttlSlack {
		return ttl
	}
	return max((ttl - (elapsed - ttlSlack)).Truncate(time.Millisecond), time.Millisecond)
}

// closeEnough reports whether an estimated TTL can stand for the actual one: it is never shorter,
// and at most a few seconds and 1% longer.
func closeEnough(estimate, actual time.Duration) bool {
	return estimate >= actual && estimate-actual <= min(2*ttlSlack, actual/100)
}
