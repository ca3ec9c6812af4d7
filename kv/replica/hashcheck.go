package replica

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/raft"
)

// HashEvery is the default of Limits.HashEvery.
const HashEvery = 1024

// HashChecker detects replicas whose states have diverged. At every multiple of Limits.HashEvery,
// called a hash point, it exchanges the state hash with the other members (REP-7).
type HashChecker struct {
	*core
	host   hashHost
	window hashWindow
}

// hashHost sends state hashes, and stops the node if they differ.
type hashHost interface {
	// Disown halts the replica permanently.
	Disown(damage error)
	SendHash(to raft.ReplicaID, index, hash uint64)
	Fail(err error)
}

// hashWindow holds the state hashes of the most recent hash points: the replica's own, and those of
// its peers, which may be ahead.
type hashWindow [hashPoints]hashPoint

// hashPoints is the size of the window. A peer that is further ahead or behind is not compared.
const hashPoints = 16

type hashPoint struct {
	index uint64
	// own is this replica's hash. It is valid if reached is set.
	own     uint64
	reached bool
	peers   []peerHash
}

type peerHash struct {
	peer raft.ReplicaID
	hash uint64
}

// point returns the slot for an index, and clears it if it held an older index. It returns nil if
// the slot already holds a newer index.
func (w *hashWindow) point(index, every uint64) *hashPoint {
	p := &w[index/every%hashPoints]
	switch {
	case p.index > index:
		return nil
	case p.index < index:
		*p = hashPoint{index: index, peers: p.peers[:0]}
	}
	return p
}

// every returns the distance between hash points.
func (h *HashChecker) every() uint64 { return uint64(h.limits.HashEvery) }

// reached checks this replica's state hash at a hash point, and sends it to the other members.
func (h *HashChecker) reached(index, hash uint64) {
	h.limits.Observer.Reached(limit.HashEvery)
	if p := h.window.point(index, h.every()); p != nil {
		p.own, p.reached = hash, true
		h.check(p)
	}
	config := h.raft.Configuration()
	for i := range config.Members {
		if id := raft.ReplicaID(config.Members[i].ID); id != h.id {
			h.host.SendHash(id, index, hash)
		}
	}
}

// Receive handles a peer's state hash at index.
func (h *HashChecker) Receive(from raft.ReplicaID, index, hash uint64) {
	_, isMember := h.raft.Configuration().Member(uint64(from))
	if index == 0 || index%h.every() != 0 || h.stopped || from == h.id || !isMember {
		return
	}
	p := h.window.point(index, h.every())
	if p == nil {
		return
	}
	for i := range p.peers {
		if p.peers[i].peer == from {
			p.peers[i].hash = hash
			h.check(p)
			return
		}
	}
	p.peers = append(p.peers, peerHash{from, hash})
	h.check(p)
}

// check acts if the replica's state is wrong (REP-7). A replica that a majority contradicts is
// damaged, and halts until it is replaced. If all members have reported and no majority has this
// state, it is unclear which replica is corrupt, so the node stops.
func (h *HashChecker) check(p *hashPoint) {
	if !p.reached {
		return
	}
	config := h.raft.Configuration()
	members := len(config.Members)
	same := 1
	for _, a := range p.peers {
		if a.hash == p.own {
			same++
		}
	}
	if same > members/2 {
		return
	}
	undecided := len(p.peers)+1 < members
	for _, a := range p.peers {
		agree := 0
		for _, b := range p.peers {
			if a.hash == b.hash {
				agree++
			}
		}
		switch {
		case a.hash == p.own:
		case agree > members/2:
			h.host.Disown(damaged(h.group, "its state at entry %d differs from a majority's (hash %016x here, %016x there)",
				p.index, p.own, a.hash))
			return
		case !undecided:
			h.host.Fail(fmt.Errorf("partition %d: the replicas' states at entry %d differ without a majority (hash %016x here, "+
				"%016x there): the node stops serving; find out which state is correct before restarting it",
				h.group, p.index, p.own, a.hash))
			return
		}
	}
}
