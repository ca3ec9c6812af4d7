package txn

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// timePerByte allows for the transfer of a large prepare request over a link of 1 MB/s.
	timePerByte = time.Microsecond
	// maxDoublings is how often Limits.Timeout may double.
	maxDoublings = 3
	// doubledFor is the number of timeouts for which a doubled timeout outlasts the last slow vote.
	doubledFor = 4
)

// timeouts adapts the timeouts of a Manager to slow partitions (TPC-10).
type timeouts struct {
	limits *Limits
	// latency is the time that the last vote of each partition has taken.
	latency map[raft.GroupID]time.Duration

	// Limits.Timeout is doubled so many times, until doubledUntil.
	doublings    int
	doubledUntil env.Instant
	// timedOut is the count of the newest attempt that has timed out while it waited for votes. The
	// attempts up to doubledAfter have already caused a doubling.
	timedOut, doubledAfter uint64
}

// resendAfter returns the least time after which a request of this size to a partition may be taken
// for lost. Earlier copies would only lengthen the queue in which the request is waiting.
func (t *timeouts) resendAfter(g raft.GroupID, bytes int) time.Duration {
	return min(2*t.latency[g]+time.Duration(bytes)*timePerByte, t.limits.Timeout/2)
}

// transaction returns how long a coordinator keeps trying to commit a transaction.
func (t *timeouts) transaction(now env.Instant) time.Duration {
	if now >= t.doubledUntil {
		t.doublings = 0
	}
	return t.limits.Timeout << t.doublings
}

// noteVote records the latency of a vote that has arrived in time.
func (t *timeouts) noteVote(now env.Instant, g raft.GroupID, latency time.Duration) {
	t.latency[g] = latency
	if latency > t.limits.Timeout/2 {
		t.keepDoubled(now)
	}
}

// noteLateVote handles a vote for an attempt that has ended. If the attempt has timed out, then its
// participant is slow rather than unreachable, and the client's retry would time out as well.
func (t *timeouts) noteLateVote(now env.Instant, attempt uint64) {
	if attempt <= t.doubledAfter || attempt > t.timedOut {
		return
	}
	t.doubledAfter = t.timedOut
	t.doublings = min(t.doublings+1, maxDoublings)
	t.keepDoubled(now)
}

func (t *timeouts) keepDoubled(now env.Instant) {
	t.doubledUntil = now.Add(doubledFor * (t.limits.Timeout << t.doublings))
}
