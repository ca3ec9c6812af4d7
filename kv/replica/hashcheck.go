package replica

import (
	"fmt"

	"github.com/holdfastdb/holdfast/raft"
)

// hashWindow has the state hashes of the last hash points: the replica's own, and those of its
// peers, which may be ahead.
type hashWindow [hashPoints]hashPoint

// hashPoints bounds the memory; a peer further apart is not compared.
const hashPoints = 16

type hashPoint struct {
	index uint64
	// own is this replica's hash, if passed.
	own    uint64
	passed bool
	peers  []peerHash
}

type peerHash struct {
	peer raft.ReplicaID
	hash uint64
}

// point returns the slot of an index, cleared if it was an older one's; nil if it is a newer one's.
func (w *hashWindow) point(index uint64) *hashPoint {
	p := &w[index/HashEvery%hashPoints]
	switch {
	case p.index > index:
		return nil
	case p.index < index:
		*p = hashPoint{index: index, peers: p.peers[:0]}
	}
	return p
}

// passedHashPoint checks and sends the hash at applied, a multiple of HashEvery.
func (r *Replica) passedHashPoint() {
	if p := r.hashes.point(r.applied); p != nil {
		p.own, p.passed = r.hash, true
		r.checkHash(p)
	}
	config := r.raft.Configuration()
	for i := range config.Members {
		if id := raft.ReplicaID(config.Members[i].ID); id != r.ID() {
			r.node.SendHash(id, r, r.applied, r.hash)
		}
	}
}

// PeerHash handles a peer's hash.
func (r *Replica) PeerHash(from raft.ReplicaID, index, hash uint64) {
	_, isMember := r.raft.Configuration().Member(uint64(from))
	if index == 0 || index%HashEvery != 0 || r.stopped || from == r.ID() || !isMember {
		return
	}
	p := r.hashes.point(index)
	if p == nil {
		return
	}
	for i := range p.peers {
		if p.peers[i].peer == from {
			p.peers[i].hash = hash
			r.checkHash(p)
			return
		}
	}
	p.peers = append(p.peers, peerHash{from, hash})
	r.checkHash(p)
}

// checkHash stops the node if its replica's state is wrong (REP-7): a majority has another state,
// or all have reported and no majority has this one. A corrupt replica must not stop the others; if
// it is unclear which one is corrupt, none may continue. A state that a majority contradicts is
// damaged: the next start discards it, and the group replaces the replica.
func (r *Replica) checkHash(p *hashPoint) {
	if !p.passed {
		return
	}
	config := r.raft.Configuration()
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
			r.node.Fail(damaged(r.Group(), "its state at entry %d differs from a majority's (hash %016x here, %016x there); "+
				"the node stops serving", p.index, p.own, a.hash))
			return
		case !undecided:
			r.node.Fail(fmt.Errorf("partition %d: the replicas' states at entry %d differ without a majority (hash %016x here, "+
				"%016x there): the node stops serving; find out which state is correct before restarting it",
				r.Group(), p.index, p.own, a.hash))
			return
		}
	}
}
