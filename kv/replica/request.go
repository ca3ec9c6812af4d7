package replica

import "github.com/holdfastdb/holdfast/kv/machine"

// Drop is the reason why a write or read ended without a result.
type Drop uint8

const (
	// NotLeader means that the request had no effect, and that another replica may be the leader.
	NotLeader Drop = iota + 1
	// Overloaded means that the request had no effect, because a limit was reached.
	Overloaded
	// Unknown means that the write was appended to the log, and may still be applied.
	Unknown
	// Stopped means that the request had no effect, because the replica has stopped.
	Stopped
	// BarrierLifted means that the write barrier did not stay in place for the whole cluster
	// snapshot.
	BarrierLifted
	// Locked means that the request had no effect, because a transaction holds a key lock.
	Locked
	// Unreadable means that the request had no effect, because damage has halted the replica.
	Unreadable
)

// Writer waits for the result of a write. Exactly one of its methods is called (REP-6).
type Writer interface {
	// Written delivers the state machine's result.
	Written(res *machine.Result)
	// WriteDropped reports that there will be no result.
	WriteDropped(why Drop)
}

// Reader waits for a read. Exactly one of ReadDone and ReadDropped is called (REP-6).
type Reader interface {
	// Read reads from the state machine, off the event loop, and keeps the result. It returns the
	// size of the result, or Blocked.
	Read(m *machine.Machine) int
	// ReadDone reports that Read was called at this applied index.
	ReadDone(index uint64)
	// ReadDropped reports that the read failed.
	ReadDropped(why Drop)
}

// Confirmation is a Reader that only needs the leadership to be confirmed. Its Read is not called,
// and its ReadDone is called with the read index, without waiting for the state machine.
type Confirmation interface {
	Reader
	OnlyConfirms()
}

// Blocked is returned by Reader.Read if a prepared transaction has locked a key that it reads. Read
// is called again after a transaction has ended.
const Blocked = -1
