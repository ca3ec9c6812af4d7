package node

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// trimEvery is the time between two flushes that trim the log, and so the least age of the
	// entries that they release.
	trimEvery = time.Second
	// trimAfterDeletion is how long watches and followers have to read a large deletion from the log.
	trimAfterDeletion = 15 * time.Second
)

// UnmeasuredShare is the ratio of the disk reserve to each amount of data that the last measurement
// has missed: the writes in flight, the entries that wait to be applied, and those applied since.
// Several leaders send such data, it is stored up to three times, and all of it must fit into half
// of the reserve (HEALTH-5).
const UnmeasuredShare = 128

// FitReserve lowers the limits that are too high for a small disk reserve. 0 stands for no reserve.
func (c *Config) FitReserve(reserve uint64) {
	if reserve == 0 {
		return
	}
	most := int(min(reserve/UnmeasuredShare, math.MaxInt32))
	c.Large.Alone = min(c.Large.Alone, most)
	c.Large.Shared = min(c.Large.Shared, most)
	c.Tuning.Replica.BatchBytes = min(c.Tuning.Replica.BatchBytes, most/max(c.Sharding.Partitions, 1)+1)
}

// DiskMeasurement describes the disk of a node, in bytes.
type DiskMeasurement struct {
	// Free is what will be free once the engine has finished its work in progress.
	Free uint64
	// Reserve is the free space below which growth is rejected.
	Reserve uint64
	// Engine is the size of the engine's files.
	Engine uint64
	// Deleted is a running total of the data that was deleted from the engine.
	Deleted uint64
}

// DiskSpace carries measurements of the disk to health.Space and to the other nodes, and decides
// when the log gives up the entries that it only keeps for watches and absent followers. It does
// nothing unless the shell measures the disk.
type DiskSpace struct {
	id      env.NodeID
	host    env.Host
	run     *runState
	space   *health.Space
	flush   *sharedFlush
	members func() []*kvpb.Member
	// blockerOf is Front.SpaceBlocker.
	blockerOf func(raft.GroupID, health.Growth) env.NodeID
	// touchAll gives every replica a turn.
	touchAll func()
	// minDeletion is how much the engine must shrink for the log to follow.
	minDeletion uint64

	// current and previous are for the last two segments of the log, since a deletion may span both.
	current, previous engineHistory
	// largeAt is when the engine last had most of its data.
	largeAt  env.Instant
	nextTrim env.Instant
}

// engineHistory describes the engine while the log was writing one segment.
type engineHistory struct {
	segment uint64
	// peak is its largest size, and deleted is DiskMeasurement.Deleted at the beginning.
	peak, deleted uint64
}

// DiskSpace returns the part of the node that takes measurements of the disk.
func (n *Node) DiskSpace() *DiskSpace { return &n.disk }

// Measured processes a measurement. It must be called several times a second.
func (d *DiskSpace) Measured(m DiskMeasurement) {
	if d.run.stopped {
		return
	}
	now := d.host.Now()
	wasShort := d.space.Short
	if d.space.Measured(now, d.id, m.Free, m.Reserve) {
		d.announce()
		if wasShort || d.space.Short {
			d.touchAll() // Idle replicas must withdraw and return too.
		}
	}
	oldest, newest := d.flush.log.Segments()
	wanted := d.mostlyDeleted(now, newest, m) || d.space.Tight()
	fits := m.Free > 0 // A flush that finds no room stops the node.
	if wanted && fits && oldest < newest && now >= d.nextTrim {
		d.nextTrim = now.Add(trimEvery)
		d.flush.trim = true
	}
}

// mostlyDeleted reports whether the engine has lost half of its data a while ago, and the log is
// too idle to drop its copy of that data by itself.
func (d *DiskSpace) mostlyDeleted(now env.Instant, segment uint64, m DiskMeasurement) bool {
	if segment != d.current.segment {
		d.previous = d.current
		d.current = engineHistory{segment: segment, deleted: m.Deleted}
	}
	d.current.peak = max(d.current.peak, m.Engine)
	// Neither figure suffices: the engine also shrinks when it compacts overwritten values, and a
	// queue deletes a lot without shrinking.
	shrunk := max(d.previous.peak, d.current.peak) - m.Engine
	deleted := m.Deleted - d.previous.deleted
	if min(shrunk, deleted) <= max(m.Engine, d.minDeletion) {
		d.largeAt = now
	}
	return now.Sub(d.largeAt) >= trimAfterDeletion
}

// announce tells all nodes, since any of them may coordinate a transaction that writes to this one.
func (d *DiskSpace) announce() {
	for _, m := range d.members() {
		if to := env.NodeID(m.Node); to != d.id {
			d.host.Send(to, env.ChannelControl, envelope.AppendShortage(nil, d.space.Own()))
		}
	}
}

func (d *DiskSpace) receive(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil {
		return false
	}
	d.space.Receive(now, from, m.Shortage)
	return true
}

// Short reports whether this node is short of space.
func (d *DiskSpace) Short() bool { return d.space.Short }

// AnyShort reports whether any node is known to be short of space.
func (d *DiskSpace) AnyShort() bool { return d.space.AnyShort() }

// StopsKeyspace reports whether a keyspace of a partition cannot grow, given the size of its keys
// and values.
func (d *DiskSpace) StopsKeyspace(g raft.GroupID, bytes int64) bool {
	growth := health.SmallGrowth
	if bytes > d.space.SmallKeyspace() {
		growth = health.BulkGrowth
	}
	return d.blockerOf(g, growth) != 0
}
