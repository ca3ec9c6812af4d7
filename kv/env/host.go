package env

import "time"

// Instant is monotonic time in nanoseconds since an arbitrary origin that is
// fixed for the life of one process. Instants of two processes cannot be
// compared.
type Instant int64

// Add returns the instant d later.
func (t Instant) Add(d time.Duration) Instant { return t + Instant(d) }

// Sub returns the duration from u to t.
func (t Instant) Sub(u Instant) time.Duration { return time.Duration(t - u) }

// Never is an instant that is not reached: the deadline of a disarmed timer.
const Never Instant = 1<<63 - 1

// NodeID names one node of a cluster. It is given by the operator at start-up,
// is 1 to 1<<32-1, and is never given to another node of the same cluster.
type NodeID uint64

// Clock provides the time.
type Clock interface {
	// Now is monotonic: it never goes back within one process.
	Now() Instant
	// WallNow is the wall clock in nanoseconds since the Unix epoch. It may jump
	// either way; it is only used as a proposal for log time (kv/machine),
	// never to decide anything locally.
	WallNow() int64
}

// Rand is a seeded stream of random numbers. *math/rand/v2.Rand implements it.
type Rand interface {
	// Uint64 returns 64 uniformly distributed bits.
	Uint64() uint64
	// Int64N returns a uniform number in [0,n); it panics when n <= 0.
	Int64N(n int64) int64
}

// Channel names a stream of messages to a node. A backlog on one channel does not block the others,
// and messages on different channels may overtake each other.
type Channel int

const (
	// ChannelControl carries small, urgent messages: votes, heartbeats and responses.
	ChannelControl Channel = iota
	// ChannelLog carries log entries, and their acknowledgements while entries are small.
	ChannelLog
	// ChannelSnapshot carries Raft snapshots.
	ChannelSnapshot
	// NumChannels is the number of channels.
	NumChannels
)

// String names the channel for logs and traces.
func (c Channel) String() string {
	switch c {
	case ChannelControl:
		return "control"
	case ChannelLog:
		return "log"
	case ChannelSnapshot:
		return "snapshot"
	}
	return "unknown"
}

// Transport carries opaque messages between nodes.
type Transport interface {
	// Send queues payload for delivery to the node and returns at once. It may
	// drop it when the channel's queue to that node is full or the node is unreachable or
	// unknown. The transport owns payload from here on.
	Send(to NodeID, channel Channel, payload []byte)
}

// LateTransport is implemented by a Host that can send messages that are encoded later, so that
// large messages are not copied on the loop.
type LateTransport interface {
	// SendLate is like Send, but the payload is what encode appends to dst, at most size bytes.
	// encode is called at most once, at any time and from any goroutine.
	SendLate(to NodeID, channel Channel, size int, encode func(dst []byte) []byte)
}

// Lane names a queue of off-loop jobs (ENV-3).
type Lane int

const (
	// LaneWAL carries the writes of the node's shared log.
	LaneWAL Lane = iota
	// LaneApply carries state machine work: applying entries and serving reads. It is the first of
	// ApplyLanes such lanes.
	LaneApply
	// LaneFetch carries reads of older log entries for slow followers.
	LaneFetch
	// LaneSnapshot carries slow work that can wait, such as the reading and staging of Raft
	// snapshots, and the reads of a backup.
	LaneSnapshot
	// LaneRange carries the reading of key ranges from engine snapshots.
	LaneRange
	moreApplyLanes
	// LaneFlush carries flushes of the engine, so that no read waits for a flush that hangs.
	LaneFlush = moreApplyLanes + ApplyLanes - 1
	// NumLanes is the number of lanes.
	NumLanes = LaneFlush + 1
)

// ApplyLanes is the number of lanes for state machine work, so that partitions can use several
// cores.
const ApplyLanes = 8

// ApplyLane returns one of the lanes for state machine work; 0 is LaneApply.
func ApplyLane(i int) Lane {
	if i == 0 {
		return LaneApply
	}
	return moreApplyLanes + Lane(i-1)
}

// Kind returns the first lane that carries the same kind of work.
func (l Lane) Kind() Lane {
	if l >= moreApplyLanes && l < LaneFlush {
		return LaneApply
	}
	return l
}

// String names the lane for logs and traces.
func (l Lane) String() string {
	switch l.Kind() {
	case LaneWAL:
		return "wal"
	case LaneApply:
		return "apply"
	case LaneFetch:
		return "fetch"
	case LaneSnapshot:
		return "snapshot"
	case LaneRange:
		return "range"
	case LaneFlush:
		return "flush"
	}
	return "unknown"
}

// Job is a unit of work that may block, so it runs off the loop.
type Job interface {
	// Run does the work. It must not touch state owned by the event loop.
	Run()
	// Done is called on the event loop after Run returned.
	Done()
}

// Executor runs jobs off the event loop.
type Executor interface {
	// Submit queues the job on its lane and returns at once. Callers bound the
	// number of jobs they have outstanding.
	Submit(lane Lane, job Job)
}

// Timer wakes the node.
type Timer interface {
	// Arm asks for one call of the node's Tick at or soon after the instant.
	// It replaces any earlier request; Arm(Never) cancels.
	Arm(at Instant)
}

// Host is the complete environment of one node.
type Host interface {
	Clock
	Timer
	Transport
	Executor
}

// Program is what an event loop drives: a node, or a client. The loop, real
// or simulated, owns it and calls it from one goroutine.
type Program interface {
	// Receive delivers one message from the network. The program owns payload.
	Receive(from NodeID, payload []byte)
	// Tick is called in response to Timer.Arm. It may come late, and may come although nothing is
	// due.
	Tick()
	// Turn ends a turn of the loop: it is called after one or more calls of Receive, Tick, Job.Done
	// or other inputs, when no further input is waiting. Here the program does the work that can be
	// batched across these inputs: it proposes entries, sends messages, submits jobs to lanes and
	// arms its timer.
	Turn()
}
