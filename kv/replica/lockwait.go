package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// lockWaiters holds the writes and linearizable reads that are blocked by the key locks of prepared
// transactions (REP-21). All of them are retried whenever a prepared transaction ends.
type lockWaiters struct {
	*core
	// Blocked requests count against the limits of writeQueue and readState, and are retried there.
	writeQueue *writeQueue
	readState  *readState

	writes fifo[blockedWrite]
	reads  fifo[blockedRead]
}

type blockedWrite struct {
	until   env.Instant
	command []byte
	writer  Writer
}

type blockedRead struct {
	until  env.Instant
	reader Reader
}

// any reports whether a request is waiting.
func (l *lockWaiters) any() bool { return l.writes.len()+l.reads.len() > 0 }

// waitUntil returns when a request times out that begins to wait now.
func (l *lockWaiters) waitUntil() env.Instant {
	return l.now.Add(time.Duration(l.limits.LockWaitTimeouts) * l.electionTimeout)
}

// addWrite keeps a command that a key lock kept from executing. Its sequence number is still
// unused, so it can be proposed again.
func (l *lockWaiters) addWrite(command []byte, w Writer) {
	l.writeQueue.pendingBytes += len(command)
	l.writes.push(blockedWrite{l.waitUntil(), command, w})
}

// addRead keeps a reader that returned Blocked.
func (l *lockWaiters) addRead(rd Reader) {
	l.readState.waiting++
	l.reads.push(blockedRead{l.waitUntil(), rd})
}

// retryAll retries every request. Those that are still blocked come back to wait again.
func (l *lockWaiters) retryAll() {
	for range l.writes.len() {
		w := l.writes.pop()
		l.writeQueue.pendingBytes -= len(w.command)
		l.writeQueue.submit(w.command, w.writer)
	}
	// The reads have already reached their read index, so they need no new grant.
	for l.reads.len() > 0 {
		l.readState.stale = append(l.readState.stale, l.reads.pop().reader)
	}
}

// expire drops the requests that have timed out and, if this replica is not the leader, all writes.
func (l *lockWaiters) expire(now env.Instant) {
	if l.raft.Role() == raft.Leader {
		l.dropWrites(now, Locked)
	} else {
		l.dropWrites(env.Never, NotLeader)
	}
	l.dropReads(now, Locked)
}

// stop drops all requests.
func (l *lockWaiters) stop() {
	l.dropWrites(env.Never, Stopped)
	l.dropReads(env.Never, Stopped)
}

// dropWrites drops the writes that time out at or before until.
func (l *lockWaiters) dropWrites(until env.Instant, why Drop) {
	for l.writes.len() > 0 && l.writes.front().until <= until {
		w := l.writes.pop()
		l.writeQueue.pendingBytes -= len(w.command)
		l.limits.Observer.If(limit.LockWaitTimeouts, why == Locked)
		w.writer.WriteDropped(why)
	}
}

// dropReads drops the reads that time out at or before until.
func (l *lockWaiters) dropReads(until env.Instant, why Drop) {
	for l.reads.len() > 0 && l.reads.front().until <= until {
		l.readState.waiting--
		l.limits.Observer.If(limit.LockWaitTimeouts, why == Locked)
		l.reads.pop().reader.ReadDropped(why)
	}
}

// deadline returns when the next request times out.
func (l *lockWaiters) deadline() env.Instant {
	at := env.Never
	if l.writes.len() > 0 {
		at = l.writes.front().until
	}
	if l.reads.len() > 0 {
		at = min(at, l.reads.front().until)
	}
	return at
}
