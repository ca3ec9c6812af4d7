package control

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// rejoinEvery is the interval between two rejoin requests.
const rejoinEvery = time.Second

// Rejoiner gets a node that lost its data a new replica of the first group (NODE-7), and serves
// such requests from other nodes.
//
// In a sharded cluster the leaders of partitions learn from the table which replicas are lost. The
// leader of the metadata group cannot rely on that, because its initial configuration names no
// stores.
type Rejoiner struct {
	local
	dir    *Directory
	levels *Levels
	// nextRequest is the earliest time for the next rejoin request.
	nextRequest env.Instant
}

// Rejoining reports whether the node lost its data, and no committed configuration has made it a
// member again. An uncommitted configuration is not enough: it may be undone, which would make the
// lost replica a member again.
func (j *Rejoiner) Rejoining() bool {
	if j.cfg.Start != StartRejoin {
		return false
	}
	if !j.cfg.sharded() {
		return !j.isMember(TheGroup)
	}
	return !j.dir.recorded() || j.dir.assigned(placement.MetaGroup, j.cfg.ID) && !j.isMember(placement.MetaGroup)
}

// Turn asks the other nodes for a new replica while the node is rejoining. It returns when it must
// be called again.
func (j *Rejoiner) Turn(now env.Instant) env.Instant {
	if !j.Rejoining() {
		return env.Never
	}
	if now >= j.nextRequest {
		j.nextRequest = now.Add(rejoinEvery)
		for i := range j.cfg.Members {
			if m := &j.cfg.Members[i]; m.ID != j.cfg.ID {
				j.sendRequest(m.ID)
			}
		}
	}
	return j.nextRequest
}

// sendRequest asks one node for a replica of the first group in this node's current store.
func (j *Rejoiner) sendRequest(to env.NodeID) {
	j.host.Send(to, env.ChannelControl, envelope.AppendRejoin(nil, envelope.Rejoin{
		Group: j.cfg.firstGroup(), Node: j.cfg.ID, Store: j.cfg.Store, Address: j.cfg.Address,
	}))
}

// CorrectStore inspects a Raft message for which the node has no replica. If the leader added that
// replica for a store that has since been lost or replaced, it would wait for the replica forever,
// so the node asks for a new one (NODE-9).
func (j *Rejoiner) CorrectStore(now env.Instant, from env.NodeID, m *raft.Message) {
	forThisNode := !j.cfg.sharded() && m.Group == TheGroup && env.NodeID(m.To.Node()) == j.cfg.ID
	if !forThisNode || m.Join == 0 || m.Join == j.cfg.Store || now < j.nextRequest {
		return
	}
	if r := j.replicas.Replica(m.Group); r != nil && m.To.Generation() <= r.ID().Generation() {
		return
	}
	j.nextRequest = now.Add(rejoinEvery)
	j.sendRequest(from)
}

// Receive processes another node's rejoin request, which a follower forwards to its leader. It
// returns false if it drops the payload.
func (j *Rejoiner) Receive(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	req := &m.Rejoin
	if err != nil || req.Group != j.cfg.firstGroup() {
		return false
	}
	r := j.replicas.Replica(req.Group)
	if r == nil {
		return false
	}
	config := r.Raft().Configuration()
	if _, member := config.OnNode(uint64(from)); req.Node != from && !member {
		return false
	}
	leader := r.Raft().Leader()
	if req.Node == from && leader != 0 && leader != r.ID() && env.NodeID(leader.Node()) != from {
		j.host.Send(env.NodeID(leader.Node()), env.ChannelControl, envelope.AppendRejoin(nil, *req))
		return true
	}
	if r.Raft().Role() == raft.Leader && j.levels.checkNewMember(r, req.Node, req.Store) != "" {
		return true // The node will ask again.
	}
	j.replicas.Use(r).Membership().Rejoin(now, req.Node, req.Store, req.Address)
	return true
}
