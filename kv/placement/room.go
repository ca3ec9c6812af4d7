package placement

import "slices"

// Room is how many more bytes a node can store while it keeps its disk reserve. It accompanies each
// report of a node that measures its disk, and may be lost or late.
type Room struct{ Store, Bytes uint64 }

// HandleRoom replaces the last known room of a node.
func (d *Driver) HandleRoom(node uint64, room Room) {
	if x := d.contacts[origin{node, room.Store}]; x != nil {
		x.room = room.Bytes
		x.roomKnown = true
	}
}

// hasRoom reports whether a node can store a new replica of a partition, in addition to those that
// are being copied to it (PLACE-16).
func (b *observation) hasRoom(id uint64, p *Partition) bool {
	x := b.nodes[id]
	if x.obstacle == Full {
		return false
	}
	v := b.leader(p.Group)
	if !x.roomKnown || v == nil || p.Group == MetaGroup {
		return true
	}
	if b.incoming == nil {
		b.incoming = map[uint64]uint64{}
		for i := range b.s.Partitions {
			b.expectCopies(&b.s.Partitions[i], b.s.Partitions[i].Replicas)
		}
	}
	return b.incoming[id]+v.bytes <= x.room
}

// expectCopies adds the size of a partition to the incoming bytes of those nodes that lack it.
func (b *observation) expectCopies(p *Partition, nodes []uint64) {
	v := b.leader(p.Group)
	if v == nil || b.incoming == nil {
		return
	}
	for _, id := range without(without(nodes, b.voters(v, p)), b.absent(v, p)) {
		b.incoming[id] += v.bytes
	}
}

// fit replaces the nodes of a goal that have no room for the partition, as far as other nodes can
// stand in. Otherwise a repair or a drain would wait for one disk, while others have room.
func (b *observation) fit(p *Partition, goal []uint64) []uint64 {
	fitted := slices.Clone(goal)
	for i, id := range goal {
		if slices.Contains(p.Replicas, id) || b.hasRoom(id, p) {
			continue
		}
		if other := b.standIn(p, without(fitted, []uint64{id})); other != 0 {
			fitted[i] = other
		}
	}
	return fitted
}

// standIn returns the node that should hold a partition together with rest, or 0. A node that has
// it already keeps it. Otherwise the choice is by zone, and then by room.
func (b *observation) standIn(p *Partition, rest []uint64) (best uint64) {
	for _, id := range without(p.Replicas, rest) {
		if b.nodes[id].inRing() {
			return id
		}
	}
	taken := b.zones(rest)
	for i := range b.s.Nodes {
		id := b.s.Nodes[i].ID
		if !b.nodes[id].eligible || slices.Contains(rest, id) || !b.hasRoom(id, p) {
			continue
		}
		crowding := taken[b.zone(id)] - taken[b.zone(best)]
		if best == 0 || crowding < 0 || crowding == 0 && b.nodes[id].room > b.nodes[best].room {
			best = id
		}
	}
	return best
}
