package peer

import (
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
)

// A temporary peer is a node that sends messages to this node although it is not a member. It may
// be joining, or this node may not have learned of it yet, or it may have been removed and must be
// told so. In all these cases it needs replies.

// MaxTemporary is the maximum number of temporary peers.
const MaxTemporary = 64

// inbound describes a node that has streams to this node.
type inbound struct {
	streams int
	// address is the address in its most recent Hello.
	address string
}

// addInbound counts an incoming stream, until the returned function is called. An unknown sender
// that has advertised its address becomes a temporary peer.
func (d *directory) addInbound(id env.NodeID, address string) (release func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	in := d.inbound[id]
	if in == nil {
		in = &inbound{}
		d.inbound[id] = in
	}
	in.streams++
	if checkAddress(address) == nil {
		in.address = address
		d.recordAdvertised(id, address)
	}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		in.streams--
		if in.streams > 0 {
			return
		}
		delete(d.inbound, id)
		if r := d.lookup(id); r != nil && r.removed {
			d.forget(r)
		}
	}
}

// recordAdvertised records the address that a node has advertised. Unless the node is a member, it
// becomes a temporary peer at that address. The caller holds mu.
func (d *directory) recordAdvertised(id env.NodeID, address string) {
	if d.closed {
		return
	}
	previous := d.lookup(id)
	if previous != nil {
		previous.advertised.set(address)
		if !previous.temporary || previous.address == address {
			return
		}
	}
	table := d.cloneTable()
	switch {
	case previous != nil:
		previous.cancel()
	case d.makeRoom(table):
		d.cfg.Logger.Info("an unknown node connected; replying to it temporarily", "from", uint64(id), "address", address)
	default:
		d.cfg.Logger.Warn("cannot reply to an unknown node: there are too many", "from", uint64(id), "address", address)
		return
	}
	r := d.newRemote(id, address, previous)
	table[id] = r
	d.makeTemporary(r)
	d.install(table)
}

// makeTemporary marks a peer as temporary and starts its expiry. The caller holds mu.
func (d *directory) makeTemporary(r *remote) {
	r.temporary = true
	if d.connect != nil {
		d.wg.Go(func() { d.expire(r) })
	}
}

// makeRoom reports whether another temporary peer fits into table, after evicting a silent one if
// necessary. The caller holds mu.
func (d *directory) makeRoom(table map[env.NodeID]*remote) bool {
	n := 0
	var silent *remote
	for id, r := range table {
		if !r.temporary {
			continue
		}
		n++
		if d.inbound[id] == nil {
			silent = r
		}
	}
	if n < MaxTemporary {
		return true
	}
	if silent == nil {
		return false
	}
	silent.cancel()
	delete(table, silent.id)
	return true
}

// keepAsTemporary reports whether a peer that is not among the new members remains as a temporary
// peer. A former member does while it has streams to this node, so that it can be told of its
// removal. The caller holds mu.
func (d *directory) keepAsTemporary(r *remote) bool {
	if r.temporary {
		return true
	}
	if d.inbound[r.id] == nil {
		return false
	}
	r.removed = true
	d.makeTemporary(r)
	return true
}

// forget removes a temporary peer. The caller holds mu.
func (d *directory) forget(r *remote) {
	table := d.cloneTable()
	delete(table, r.id)
	d.install(table)
	r.cancel()
}

// expire forgets a temporary peer that has no incoming stream at two consecutive checks. It returns
// early if the peer becomes a member.
func (d *directory) expire(r *remote) {
	for wasSilent := false; sleep.For(r.ctx, d.cfg.TemporaryFor); {
		d.mu.Lock()
		silent := d.inbound[r.id] == nil
		done := !r.temporary || wasSilent && silent
		if r.temporary && done && d.lookup(r.id) == r {
			d.forget(r)
		}
		d.mu.Unlock()
		if done {
			return
		}
		wasSilent = silent
	}
}
