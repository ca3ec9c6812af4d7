package health

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Shortage says how much of its disk reserve a node has used. The numbers are sent to other nodes.
type Shortage uint8

const (
	// NoShortage means that the whole reserve is free.
	NoShortage Shortage = iota
	// Low means that less than the reserve is free.
	Low
	// Critical means that less than half of the reserve is free.
	Critical
	// Exhausted means that the next few writes may fail.
	Exhausted
)

// Growth classifies a write by the disk space that it may take for good.
type Growth uint8

const (
	// NoGrowth is the class of deletions, compactions, renewals and sessions.
	NoGrowth Growth = iota
	// SmallGrowth is the class of the writes that may use the first half of the reserve.
	SmallGrowth
	// BulkGrowth is the class of all other writes.
	BulkGrowth
)

const (
	// A shortage is announced every announceEvery, and is believed for shortageLasts, which is
	// enough for a restart of its node.
	announceEvery = 500 * time.Millisecond
	shortageLasts = 10 * time.Second
	// settleFor is how long a measurement must last to count, unless it is urgent. Files come and go
	// while the engine compacts.
	settleFor = time.Second
	// maxExhausted bounds the free space of an exhausted node. It is less than the ballast.
	maxExhausted = 48 << 20
)

// Space knows which nodes are short of disk space, and decides what may still be written. The zero
// value knows of no shortage.
type Space struct {
	// Exhausted is set while that is the shortage of this node. Each turn of a replica reads it.
	Exhausted bool

	self          env.NodeID
	free, reserve uint64
	// confirmed is when a measurement last agreed with the shortage of this node.
	confirmed  env.Instant
	announceAt env.Instant
	// short has the nodes with a shortage, including this one.
	short []shortNode
}

type shortNode struct {
	id       env.NodeID
	shortage Shortage
	until    env.Instant
}

// Measured records the free bytes of this node, and reports whether Own is to be sent to all nodes.
func (s *Space) Measured(now env.Instant, self env.NodeID, free, reserve uint64) (announce bool) {
	s.self = self
	s.free = free
	s.reserve = reserve
	before := s.Own()
	measured := s.judge(before)
	switch {
	case measured == before, measured == Exhausted, now.Sub(s.confirmed) >= settleFor:
		s.confirmed = now
	case before == NoShortage:
		measured = Low
	default:
		measured = before
	}
	s.set(self, measured, env.Never)
	s.Exhausted = measured == Exhausted
	if measured == before && (measured == NoShortage || now < s.announceAt) {
		return false
	}
	s.announceAt = now.Add(announceEvery)
	return true
}

func (s *Space) judge(before Shortage) Shortage {
	switch {
	case s.free < min(s.reserve/8, maxExhausted):
		return Exhausted
	case s.free < s.reserve/2:
		return Critical
	case s.free < s.reserve, before != NoShortage && s.free < s.resumeAt():
		return Low
	}
	return NoShortage
}

// resumeAt returns the free bytes that end a shortage. They exceed the reserve, so that the state
// does not change with each segment of the log.
func (s *Space) resumeAt() uint64 { return s.reserve + s.reserve/8 }

// Tight reports whether this node has a shortage, or too little space to end one. It should then
// free what it can, or else the next few writes would stop a cluster that has just resumed.
func (s *Space) Tight() bool { return s.Own() != NoShortage || s.free < s.resumeAt() }

// Receive records the announcement of another node.
func (s *Space) Receive(now env.Instant, from env.NodeID, shortage Shortage) {
	s.set(from, shortage, now.Add(shortageLasts))
}

func (s *Space) set(id env.NodeID, shortage Shortage, until env.Instant) {
	s.short = slices.DeleteFunc(s.short, func(n shortNode) bool { return n.id == id })
	if shortage != NoShortage {
		s.short = append(s.short, shortNode{id, shortage, until})
	}
}

// forgetSilent drops old announcements, so that a node that is down stops no writes.
func (s *Space) forgetSilent(now env.Instant) {
	s.short = slices.DeleteFunc(s.short, func(n shortNode) bool { return n.until <= now })
}

func (s *Space) of(id env.NodeID) Shortage {
	for _, n := range s.short {
		if n.id == id {
			return n.shortage
		}
	}
	return NoShortage
}

// Own returns the shortage of this node.
func (s *Space) Own() Shortage { return s.of(s.self) }

// SmallKeyspace returns the size up to which the writes to a keyspace are SmallGrowth. Dozens of
// such keyspaces fit into half of the reserve.
func (s *Space) SmallKeyspace() int64 { return int64(max(s.reserve/64, 1<<20)) }

// AnyShort reports whether any node is known to have a shortage.
func (s *Space) AnyShort() bool { return len(s.short) > 0 }

// Blocker returns the node because of which a group with these voters rejects a write, or 0 if the
// group accepts it (HEALTH-5).
func (s *Space) Blocker(growth Growth, voters []env.NodeID) (worst env.NodeID) {
	if growth == NoGrowth || growth == SmallGrowth && s.majorityHasMargin(voters) {
		return 0
	}
	for _, id := range voters {
		if s.of(id) > s.of(worst) {
			worst = id
		}
	}
	return worst
}

// Withdraws reports whether this node leaves a group to its other voters (HEALTH-6).
func (s *Space) Withdraws(voters []env.NodeID) bool {
	return s.Exhausted && s.majorityHasMargin(voters)
}

func (s *Space) majorityHasMargin(voters []env.NodeID) bool {
	count := 0
	for _, id := range voters {
		if s.of(id) < Critical {
			count++
		}
	}
	return count > len(voters)/2
}

func (s *Space) problem() *kvpb.NodeProblem {
	needed := (s.resumeAt() + 1<<20 - 1) >> 20
	return DiskFull.Problem("the disk has %d MiB left, and writes that add data are rejected until it has %d MiB", s.free>>20, needed)
}
