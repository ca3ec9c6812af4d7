package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// leaderChecks checks both ends of a leadership check (NODE-24).
type leaderChecks struct {
	*subject
	// handling is set while the node handles a response. confirmed then has the groups whose open
	// round the response names.
	handling  bool
	confirmed []raft.GroupID
}

// confirming requires that a response names only running replicas without a newer term.
func (c *leaderChecks) confirming(payload []byte) {
	m, _ := envelope.Decode(payload)
	for _, x := range m.Checks {
		switch rep := c.Replica(x.Group); {
		case rep == nil || rep.Stopped() || rep.ID().Generation() != x.Generation:
			c.broken("confirms-without-replica", x.Group, "confirms a leader of group %d for generation %d, but runs no such replica", x.Group, x.Generation)
		case rep.Raft().Term() > x.Term:
			c.broken("confirms-old-leader", x.Group, "confirms the leader of term %d in group %d, although it is in term %d", x.Term, x.Group, rep.Raft().Term())
		}
	}
}

func (c *leaderChecks) receiving(payload []byte) {
	m, _ := envelope.Decode(payload)
	c.handling, c.confirmed = true, c.confirmed[:0]
	for _, x := range m.Checks {
		if rep := c.Replica(x.Group); rep != nil && rep.Raft().Term() == x.Term && rep.Raft().ReadRound() == x.Round {
			c.confirmed = append(c.confirmed, x.Group)
		}
	}
}

func (c *leaderChecks) received() { c.handling = false }

// granted requires that a response completes only the rounds that it names.
func (c *leaderChecks) granted(group raft.GroupID) {
	if c.handling && !slices.Contains(c.confirmed, group) {
		c.broken("unconfirmed-round", group, "grants reads of group %d on a response that does not confirm their round", group)
	}
}
