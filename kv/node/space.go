package node

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
)

const (
	// trimEvery is the time between two flushes that trim the log, and so the least age of the
	// entries that they release.
	trimEvery = time.Second
	// trimAfterDeletion is how long watches and followers have to read a large deletion from the log.
	trimAfterDeletion = 15 * time.Second
)

// DiskMeasurement describes the disk of a node, in bytes.
type DiskMeasurement struct {
	// Free is what will be free once the engine has finished its work in progress.
	Free uint64
	// Reserve is the free space below which growth is rejected.
	Reserve uint64
	// Engine is the size of the engine's files.
	Engine uint64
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
	// touchAll gives every replica a turn.
	touchAll func()
	// minDeletion is how much the engine must shrink for the log to follow.
	minDeletion uint64

	// peak is the largest size of the engine since the log began this segment. largeAt is when the
	// engine last had about that size.
	segment, peak uint64
	largeAt       env.Instant
	nextTrim      env.Instant
}

// DiskSpace returns the part of the node that takes measurements of the disk.
func (n *Node) DiskSpace() *DiskSpace { return &n.disk }

// Measured processes a measurement. It must be called several times a second.
func (d *DiskSpace) Measured(m DiskMeasurement) {
	if d.run.stopped {
		return
	}
	now := d.host.Now()
	wasExhausted := d.space.Own() == health.Exhausted
	if d.space.Measured(now, d.id, m.Free, m.Reserve) {
		d.announce()
		if wasExhausted || d.space.Own() == health.Exhausted {
			d.touchAll() // Idle replicas must withdraw and return too.
		}
	}
	oldest, newest := d.flush.log.Segments()
	wanted := d.mostlyDeleted(now, newest, m.Engine) || d.Short()
	if wanted && oldest < newest && now >= d.nextTrim {
		d.nextTrim = now.Add(trimEvery)
		d.flush.trim = true
	}
}

// mostlyDeleted reports whether the engine has lost half of its data a while ago, and the log is
// too idle to drop its copy of that data by itself.
func (d *DiskSpace) mostlyDeleted(now env.Instant, segment, engine uint64) bool {
	if segment != d.segment || engine > d.peak {
		d.segment = segment
		d.peak = engine
	}
	if d.peak-engine <= max(engine, d.minDeletion) {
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
func (d *DiskSpace) Short() bool { return d.space.Own() != health.NoShortage }

// KeyspaceLimit returns the size above which a keyspace with replicas on all nodes cannot grow. It
// is negative if none can, and limited is false if all can.
func (d *DiskSpace) KeyspaceLimit() (bytes int64, limited bool) {
	if !d.space.AnyShort() {
		return 0, false
	}
	var nodes []env.NodeID
	for _, m := range d.members() {
		nodes = append(nodes, env.NodeID(m.Node))
	}
	if d.space.Blocker(health.SmallGrowth, nodes) != 0 {
		return -1, true
	}
	return d.space.SmallKeyspace(), true
}
