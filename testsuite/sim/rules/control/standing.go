package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// standing checks what another node may cause and learn, given its record in this node's table
// (NODE-19, NODE-30). It compares the node before and after each message of a sender with limited
// permissions.
type standing struct {
	*subject
	// sent counts the messages to other nodes.
	sent int
	// sender is the standing of the sender whose message is being handled. before is only set if
	// that is not trusted.
	sender rank
	before footprint
}

// rank is the standing of a node in a table.
type rank int

const (
	// trusted nodes may send the message in question. A node without a table trusts everyone.
	trusted rank = iota
	// outsideMeta is a node in service that the metadata group does not have.
	outsideMeta
	unknown
	removed
)

func rankOf(t *placement.State, id env.NodeID) rank {
	if t == nil {
		return trusted
	}
	switch n := t.Node(uint64(id)); {
	case n == nil:
		return unknown
	case n.State == placement.Removed:
		return removed
	}
	return trusted
}

// footprint is what a message can change at once.
type footprint struct {
	table *placement.State
	// sent counts the messages to other nodes, and inputs the groups that wait for a turn.
	sent, inputs int
	// running counts the replicas that are not stopped, and creating those that are being created.
	running, creating int
	// leaders are the leaders that the node's placement driver knows.
	leaders []placement.LeaderHint
}

func (s *standing) footprint() footprint {
	f := footprint{table: s.Table(), sent: s.sent}
	for range s.Turned() {
		f.inputs++
	}
	for rep := range s.Replicas() {
		if !rep.Stopped() {
			f.running++
		}
	}
	for _, group := range s.env.Cluster.Groups() {
		if s.Creating(group) {
			f.creating++
		}
	}
	if d := s.Driver(); d != nil {
		f.leaders = d.Leaders()
	}
	return f
}

func (s *standing) receiving(from env.NodeID, kind envelope.Kind) {
	t := s.Table()
	s.sender = rankOf(t, from)
	if s.sender == trusted && kind == envelope.KindReportResponse && t != nil &&
		!slices.Contains(t.Partition(placement.MetaGroup).Replicas, uint64(from)) {
		s.sender = outsideMeta
	}
	if s.sender != trusted {
		s.before = s.footprint()
	}
}

func (s *standing) received(from env.NodeID, kind envelope.Kind) {
	if s.sender == trusted {
		return
	}
	was, is := &s.before, s.footprint()
	ignored := was.table == is.table && was.sent == is.sent && was.inputs == is.inputs && was.creating == is.creating
	switch {
	case s.sender == removed && kind != envelope.KindReport && kind != envelope.KindReadiness:
		s.checked("messages of removed nodes")
		if !ignored {
			s.broken("removed-node-has-effect", 0, "acts on a message of kind %d from node %d, which its table lists as removed", kind, from)
		}
	case s.sender == unknown && kind == envelope.KindTxn && !ignored:
		s.broken("unknown-node-in-transaction", 0, "acts on a message of two-phase commit from node %d, which is not in its table", from)
	case s.sender == unknown:
		s.checked("messages of unknown nodes")
	}
	if is.running < was.running || is.creating > was.creating && is.table == was.table {
		s.broken("unauthorized-replica-change", 0, "stops or creates a replica for a message of kind %d from node %d, which may not order that", kind, from)
	}
	for _, l := range is.leaders {
		if !slices.Contains(was.leaders, l) {
			s.broken("outsider-leads", raft.GroupID(l.Group), "is the placement driver, and believes that node %d leads group %d, "+
				"although that node is removed or not in the table", from, l.Group)
		}
	}
}

func (s *standing) sending(to env.NodeID, payload []byte) {
	s.sent++
	receiver := rankOf(s.Table(), to)
	if receiver == trusted {
		return
	}
	if raftMessage, ok := envelope.PeekRaft(payload); ok {
		if receiver == removed {
			s.broken("data-for-removed-node", raftMessage.Group, "sends a Raft message to node %d, which its table lists as removed", to)
		}
		return
	}
	switch m, err := envelope.Decode(payload); {
	case err != nil:
	case m.Kind == envelope.KindTransfer && !m.IsAck && receiver == removed:
		s.broken("data-for-removed-node", m.Chunk.Group, "sends a Raft snapshot to node %d, which its table lists as removed", to)
	case m.Kind == envelope.KindReportResponse && s.Table().Users != nil && !s.Table().Users.Withheld():
		s.checked("secrets")
		if t, err := placement.DecodeTable(m.Response.Table); err == nil && revealsSecrets(t.Users, s.Table().Users) {
			s.broken("secrets-for-outsider", 0, "sends the secrets of users to node %d, which is removed or not in its table", to)
		}
	}
}

// revealsSecrets reports whether a list of users has the cluster's key for tickets, or any hash of
// a token or password.
func revealsSecrets(sent, own *users.List) bool {
	return sent != nil && (sent.Key == own.Key ||
		slices.ContainsFunc(sent.Users, func(u users.User) bool { return len(u.Tokens) > 0 || u.Password != "" }))
}
