package peer

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/kv/env"
)

// directory holds the peers, both members and temporary ones, and owns the goroutines that work for
// them.
type directory struct {
	cfg *Config
	// table is replaced and never modified, so that Send needs no lock.
	table atomic.Pointer[map[env.NodeID]*remote]

	// mu guards the replacement of table, and the following fields.
	mu sync.Mutex
	// discovered are additional addresses of nodes: their previous ones, and those found among the
	// seeds.
	discovered map[env.NodeID]string
	// inbound describes the nodes that have streams to this node.
	inbound map[env.NodeID]*inbound
	// connect maintains the outgoing streams to a peer. It is nil before start and after close.
	connect func(*remote)
	closed  bool

	// ctx ends when the transport is closed.
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func newDirectory(cfg *Config) *directory {
	d := &directory{cfg: cfg, discovered: map[env.NodeID]string{}, inbound: map[env.NodeID]*inbound{}}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.table.Store(&map[env.NodeID]*remote{})
	return d
}

// start runs connect in a goroutine for each present and future peer, and background in another.
// Each must return when its context ends.
func (d *directory) start(connect func(*remote), background func(context.Context)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.connect = connect
	d.install(*d.table.Load())
	d.wg.Go(func() { background(d.ctx) })
}

// close ends all goroutines and waits for them.
func (d *directory) close() {
	d.mu.Lock()
	d.closed, d.connect = true, nil
	d.mu.Unlock()
	d.cancel()
	d.wg.Wait()
}

// lookup returns a member or a temporary peer, or nil.
func (d *directory) lookup(id env.NodeID) *remote { return (*d.table.Load())[id] }

// member returns a peer that is not temporary, or nil.
func (d *directory) member(id env.NodeID) *remote {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.lookup(id); r != nil && !r.temporary {
		return r
	}
	return nil
}

// members returns the peers that are not temporary.
func (d *directory) members() (members []*remote) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range *d.table.Load() {
		if !r.temporary {
			members = append(members, r)
		}
	}
	return members
}

// addresses returns the addresses of all peers, including temporary ones.
func (d *directory) addresses() map[env.NodeID]string {
	addresses := make(map[env.NodeID]string)
	for id, r := range *d.table.Load() {
		addresses[id] = r.address
	}
	return addresses
}

// setMembers implements Transport.SetPeers (PEER-8).
func (d *directory) setMembers(addresses map[env.NodeID]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return
	}
	old := *d.table.Load()
	table := make(map[env.NodeID]*remote, len(addresses))
	for id, address := range addresses {
		if id == d.cfg.Self {
			continue
		}
		previous := old[id]
		if err := checkAddress(address); err != nil {
			d.cfg.Logger.Error("ignored the invalid address of a peer", "peer", uint64(id), "address", address, "error", err)
			if previous != nil {
				table[id] = previous
			}
			continue
		}
		if previous != nil && previous.address == address {
			previous.temporary, previous.removed = false, false
			table[id] = previous
			continue
		}
		table[id] = d.newRemote(id, address, previous)
	}
	for id, previous := range old {
		if table[id] == nil && d.keepAsTemporary(previous) {
			table[id] = previous
		}
		if table[id] != previous {
			previous.cancel()
		}
	}
	d.install(table)
}

// newRemote creates a remote. It takes over the counters of the remote that it replaces, if any.
// The caller holds mu.
func (d *directory) newRemote(id env.NodeID, address string, previous *remote) *remote {
	r := &remote{id: id, address: address, hint: d.cfg.Hints[id]}
	r.readdressed = previous != nil && previous.dialing
	r.ctx, r.cancel = context.WithCancel(d.ctx)
	for c := range r.links {
		l := &link{channel: env.Channel(c), queue: newSendQueue(d.cfg.Queues[c]), counters: &counters{}}
		if previous != nil {
			l.counters = previous.links[c].counters
		}
		r.links[c] = l
	}
	if in := d.inbound[id]; in != nil {
		r.advertised.set(in.address)
	}
	r.discovered.set(d.discovered[id])
	return r
}

// cloneTable returns a copy of the table that may be modified. The caller holds mu.
func (d *directory) cloneTable() map[env.NodeID]*remote { return maps.Clone(*d.table.Load()) }

// install publishes a table and connects to its new peers. The caller holds mu.
func (d *directory) install(table map[env.NodeID]*remote) {
	d.table.Store(&table)
	connect := d.connect
	if connect == nil {
		return
	}
	for _, r := range table {
		if !r.dialing {
			r.dialing = true
			d.wg.Go(func() { connect(r) })
		}
	}
}

// addPreviousAddress records the address that a node had in an earlier run of this node.
func (d *directory) addPreviousAddress(id env.NodeID, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.discovered[id] = address
	if r := d.lookup(id); r != nil {
		r.discovered.set(address)
	}
}

// addSeedAddress records that a node was found at the address of a seed. An unknown node becomes a
// temporary peer.
func (d *directory) addSeedAddress(id env.NodeID, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.discovered[id] != address {
		d.cfg.Logger.Info("found a node of this cluster", "peer", uint64(id), "address", address)
	}
	d.discovered[id] = address
	if r := d.lookup(id); r != nil {
		r.discovered.set(address)
		return
	}
	d.recordAdvertised(id, address)
}
