package control

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// OnMembersChanged calls fn with the addresses of the other members, now and whenever they change.
func (d *Directory) OnMembersChanged(fn func(map[env.NodeID]string)) {
	d.onPeers = fn
	d.updatePeers()
	for r := range d.replicas.All() {
		d.ConfigChanged(r)
	}
}

// updatePeers passes the addresses of a sharded cluster to the transport.
func (d *Directory) updatePeers() {
	if d.onPeers == nil || !d.cfg.sharded() {
		return
	}
	peers := d.addresses()
	delete(peers, d.cfg.ID)
	d.onPeers(peers)
}

// ConfigChanged passes the addresses of an unsharded cluster, which are part of its Raft
// configuration, to the transport.
func (d *Directory) ConfigChanged(r *replica.Replica) {
	if d.cfg.sharded() {
		return
	}
	config := r.Raft().Configuration()
	if len(config.Members) == 0 || d.onPeers == nil {
		return
	}
	peers := make(map[env.NodeID]string, len(config.Members))
	for i := range config.Members {
		if id := env.NodeID(config.Members[i].Node()); id != d.cfg.ID {
			peers[id] = d.recordedAddress(id)
		}
	}
	d.onPeers(peers)
}

// addresses returns the addresses of all known nodes of a sharded cluster.
func (d *Directory) addresses() map[env.NodeID]string {
	addresses := map[env.NodeID]string{}
	for i := range d.cfg.Members {
		addresses[d.cfg.Members[i].ID] = d.cfg.Members[i].ClientAddress
	}
	if d.driverNode != 0 && d.driverAddress != "" {
		addresses[d.driverNode] = d.driverAddress
	}
	if d.table != nil {
		for i := range d.table.Nodes {
			if x := &d.table.Nodes[i]; x.State != placement.Removed {
				addresses[env.NodeID(x.ID)] = x.Address
			} else {
				delete(addresses, env.NodeID(x.ID))
			}
		}
	}
	return addresses
}

// LocateBy sets a function that returns the current address of a node, or "" to fall back on the
// recorded address. A recorded address is out of date until a node that moved has reported, and by
// then it may belong to another node.
func (d *Directory) LocateBy(fn func(env.NodeID) string) { d.locate = fn }

// AddressOf returns the address at which clients reach a node, or "" if it is unknown.
func (d *Directory) AddressOf(id env.NodeID) string {
	return d.currentAddress(id, d.recordedAddress(id))
}

// currentAddress returns the current address of a node if it is known, or else the recorded one.
func (d *Directory) currentAddress(id env.NodeID, recorded string) string {
	if id == d.cfg.ID {
		return cmp.Or(d.cfg.Address, recorded)
	}
	if d.locate == nil {
		return recorded
	}
	return cmp.Or(d.locate(id), recorded)
}

// recordedAddress looks up a node in the table, then in the Raft configuration, then in the
// settings.
func (d *Directory) recordedAddress(id env.NodeID) string {
	if d.table != nil {
		if x := d.table.Node(uint64(id)); x != nil {
			return x.Address
		}
	}
	if r := d.replicas.Replica(0); r != nil {
		config := r.Raft().Configuration()
		if m, ok := config.OnNode(uint64(id)); ok && m.Info != "" {
			return m.Info
		}
	}
	return d.configuredAddress(id)
}

// configuredAddress looks up a node in the settings.
func (d *Directory) configuredAddress(id env.NodeID) string {
	for i := range d.cfg.Members {
		if m := &d.cfg.Members[i]; m.ID == id {
			return m.ClientAddress
		}
	}
	return ""
}

// addressCheckEvery is the interval at which a leader looks for members without an address.
const addressCheckEvery = time.Second

// RecordAddresses has the leader of an unsharded cluster add missing addresses to its Raft
// configuration. The initial configuration has none, and nodes that are added later have no other
// source for them. It is called just before the replica's turn.
func (d *Directory) RecordAddresses(now env.Instant, r *replica.Replica) {
	if now < d.nextAddressCheck || r.Raft().Role() != raft.Leader || d.cfg.sharded() {
		return
	}
	d.nextAddressCheck = now.Add(addressCheckEvery)
	r.Membership().SetAddresses(now, d.configuredAddress)
}
