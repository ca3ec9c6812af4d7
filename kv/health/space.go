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
	// While any node is short, the others announce that they have room. That is believed for
	// roomLasts, so that a node that is down does not count as a replacement for the full one.
	roomLasts = 3 * time.Second
	// settleFor is how long a measurement must last to count, unless it is urgent. Files come and go
	// while the engine compacts.
	settleFor = time.Second
	// maxExhausted bounds the free space of an exhausted node. It is less than the ballast.
	maxExhausted = 48 << 20
	// entryCopies is how often an entry can be on the disk: in the log, in the engine, and in a
	// compaction.
	entryCopies = 3
)

// Space knows which nodes are short of disk space, and decides what may still be written. The zero
// value knows of no shortage.
type Space struct {
	// Short is set while this node has a shortage. Each turn of a replica reads it.
	Short bool

	self          env.NodeID
	now           env.Instant
	measured      bool
	free, reserve uint64
	// confirmed is when a measurement last agreed with the shortage of this node.
	confirmed  env.Instant
	announceAt env.Instant
	// short has the nodes with a shortage, including this one. It has had some since shortSince.
	short      []shortNode
	shortSince env.Instant
	// heard has the time of each node's last announcement, while any node is short.
	heard map[env.NodeID]env.Instant
	// recentlyAdmitted counts the bytes that admit has let in since periodBegan, and earlierAdmitted
	// those of the period before. A measurement may not include them yet.
	recentlyAdmitted, earlierAdmitted uint64
	periodBegan                       env.Instant
}

type shortNode struct {
	id       env.NodeID
	shortage Shortage
	until    env.Instant
}

// Measured records the free bytes of this node, and reports whether Own is to be sent to all nodes.
func (s *Space) Measured(now env.Instant, self env.NodeID, free, reserve uint64) (announce bool) {
	s.self = self
	s.now = now
	s.measured = true
	s.free = free
	s.reserve = reserve
	if now.Sub(s.periodBegan) >= settleFor {
		s.earlierAdmitted = s.recentlyAdmitted
		s.recentlyAdmitted = 0
		s.periodBegan = now
	}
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
	s.Short = measured != NoShortage
	if measured == before && (!s.AnyShort() || now < s.announceAt) {
		return false
	}
	s.announceAt = now.Add(announceEvery)
	return true
}

func (s *Space) judge(before Shortage) Shortage {
	switch {
	case s.free < s.exhaustedAt():
		return Exhausted
	case s.free < s.reserve/2:
		return Critical
	case s.free < s.reserve, before != NoShortage && s.free < s.resumeAt():
		return Low
	}
	return NoShortage
}

// exhaustedAt returns the free bytes below which a node is Exhausted.
func (s *Space) exhaustedAt() uint64 { return min(s.reserve/8, maxExhausted) }

// resumeAt returns the free bytes that end a shortage. They exceed the reserve, so that the state
// does not change with each segment of the log.
func (s *Space) resumeAt() uint64 { return s.reserve + s.reserve/8 }

// Tight reports whether this node has a shortage, or too little space to end one. It should then
// free what it can, or else the next few writes would stop a cluster that has just resumed.
func (s *Space) Tight() bool { return s.Own() != NoShortage || s.free < s.resumeAt() }

// Room returns how many more bytes this node can store without becoming Tight. known is false if
// its disk is not measured.
func (s *Space) Room() (bytes uint64, known bool) {
	return s.free - min(s.free, s.resumeAt()), s.measured
}

// Receive records the announcement of another node.
func (s *Space) Receive(now env.Instant, from env.NodeID, shortage Shortage) {
	s.now = now
	s.set(from, shortage, now.Add(shortageLasts))
	if s.AnyShort() {
		s.heard[from] = now
	}
}

func (s *Space) set(id env.NodeID, shortage Shortage, until env.Instant) {
	if !s.AnyShort() && shortage != NoShortage {
		s.shortSince = s.now
		s.heard = map[env.NodeID]env.Instant{}
	}
	s.short = slices.DeleteFunc(s.short, func(n shortNode) bool { return n.id == id })
	if shortage != NoShortage {
		s.short = append(s.short, shortNode{id, shortage, until})
	}
}

// forgetSilent drops old announcements, so that a node that is down stops no writes.
func (s *Space) forgetSilent(now env.Instant) {
	s.now = now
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
	if growth == NoGrowth || !s.AnyShort() || majority(voters, s.hasRoom) {
		return 0
	}
	if growth == SmallGrowth && majority(voters, s.hasMargin) {
		return 0
	}
	for _, id := range voters {
		if s.of(id) > s.of(worst) {
			worst = id
		}
	}
	return worst
}

// Withdraws reports whether a node leaves a group to its other voters (HEALTH-6).
//
// A node that is merely Low stays. If the store's own data fills all disks, the nodes pass their
// reserves at slightly different times, and each of them needs the deletions that follow.
func (s *Space) Withdraws(id env.NodeID, voters []env.NodeID) bool {
	switch {
	case s.of(id) == Exhausted:
		return majority(voters, s.hasMargin)
	case s.of(id) == Critical:
		return majority(voters, s.hasRoom)
	case id == s.self && s.free < s.reserve/2:
		// The others may write the rest of the reserve before this measurement has settled.
		return majority(voters, s.hasRoom)
	}
	return false
}

// AdmitChunk reports whether this node stores another chunk of a Raft snapshot for a group, and
// counts it if so (HEALTH-6). Even a replica that has withdrawn tries, since the snapshot may be
// much smaller than the data that it replaces. If the snapshot does not fit, its chunks are deleted
// again.
func (s *Space) AdmitChunk(bytes int, voters []env.NodeID) bool {
	if s.reserve == 0 {
		return true
	}
	floor := s.exhaustedAt()
	if s.Withdraws(s.self, voters) {
		floor = s.reserve / 4
	}
	return s.Own() != Exhausted && s.admit(uint64(bytes), floor)
}

// AdmitCommitted is AdmitChunk for an append whose entries are already committed. It only slows the
// replica down, since its group may need it.
func (s *Space) AdmitCommitted(bytes int) bool {
	if s.reserve == 0 {
		return true
	}
	stored := entryCopies * uint64(bytes)
	if s.recentlyAdmitted+s.earlierAdmitted == 0 {
		s.recentlyAdmitted = stored
		return true
	}
	return s.admit(stored, s.exhaustedAt())
}

// admit counts data with which a replica catches up, if that leaves floor bytes free. The leader of
// each group can send a whole window of such data between two measurements.
func (s *Space) admit(bytes, floor uint64) bool {
	if s.free < floor+s.recentlyAdmitted+s.earlierAdmitted+bytes {
		return false
	}
	s.recentlyAdmitted += bytes
	return true
}

// hasRoom reports whether a node is known to be running, and to have its whole reserve. It must
// only be asked while AnyShort.
func (s *Space) hasRoom(id env.NodeID) bool {
	heard := max(s.heard[id], s.shortSince) // A node needs a moment to learn of the shortage.
	return s.of(id) == NoShortage && (id == s.self || s.now.Sub(heard) < roomLasts)
}

// hasMargin reports whether a node has half of its reserve, as far as is known.
func (s *Space) hasMargin(id env.NodeID) bool { return s.of(id) < Critical }

func majority(voters []env.NodeID, counts func(env.NodeID) bool) bool {
	count := 0
	for _, id := range voters {
		if counts(id) {
			count++
		}
	}
	return count > len(voters)/2
}

func (s *Space) problem() *kvpb.NodeProblem {
	needed := (s.resumeAt() + 1<<20 - 1) >> 20
	return DiskFull.Problem("the disk has room for %d MiB, and until it has %d MiB, writes that add data need a majority of other nodes",
		s.free>>20, needed)
}
