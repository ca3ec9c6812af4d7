package confchange

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/raft/quorum"
)

// MaxVoters bounds the voters of one configuration, MaxMembers all members.
const (
	MaxVoters  = 9
	MaxMembers = 32
	// MaxInfo bounds Member.Info, in bytes.
	MaxInfo = 512
)

// Member is one replica in a configuration.
type Member struct {
	// ID is the replica's id: the low 32 bits are the node, the high 32 bits the generation
	// (raft.ReplicaID).
	ID uint64
	// Voter is set for a voter of the (incoming) configuration, and Outgoing for a voter of the
	// configuration that a joint configuration replaces. A member that is neither is a learner.
	// Learner is also set on an outgoing voter that is being demoted to a learner.
	Voter, Outgoing, Learner bool
	// Promote, on a learner, has the leader make it a voter as soon as it has caught up.
	Promote bool
	// Store is the number of the log that the replica was added for; 0 for the replicas a group
	// starts with. A replica is only created in that store, so that a node that lost its disk
	// cannot act as its old replica (mutant MEMB-11).
	Store uint64
	// Priority ranks the voters for leadership: a voter with a higher priority is preferred.
	Priority uint8
	// Info is the node's address. Raft does not use it.
	Info string
}

// Node is the member's node.
func (m *Member) Node() uint64 { return node(m.ID) }

// leaves reports whether the member is removed when the joint configuration is left.
func (m *Member) leaves() bool { return m.Outgoing && !m.Voter && !m.Learner }

func node(id uint64) uint64 { return id & (1<<32 - 1) }

func generation(id uint64) uint32 { return uint32(id >> 32) }

// Config is the membership of a group. The zero Config belongs to a replica that has not received
// one yet. A Config is a value: its members are never modified.
type Config struct {
	// Members are ascending by ID (CONF-1).
	Members []Member
	// Generation is the highest generation of any replica that ever was a member.
	Generation uint32
	// Epoch is the version of the membership that a system above the group last requested. It only
	// grows, so that an outdated request is recognised (CONF-6). 0 if there is no such system.
	Epoch uint64
}

// Initial returns the configuration that a group with these voters starts with.
func Initial(voters []uint64) Config {
	var c Config
	for _, id := range voters {
		c.Members = append(c.Members, Member{ID: id, Voter: true})
		c.Generation = max(c.Generation, generation(id))
	}
	c.sort()
	return c
}

// Sorted returns the configuration with its members in order (CONF-1).
func (c Config) Sorted() Config {
	c.Members = slices.Clone(c.Members)
	c.sort()
	return c
}

func (c *Config) sort() {
	slices.SortFunc(c.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
}

// Joint reports whether old and new voters must agree separately (§6).
func (c Config) Joint() bool {
	for i := range c.Members {
		if c.Members[i].Outgoing {
			return true
		}
	}
	return false
}

// Contains reports whether there is a member with this id.
func (c Config) Contains(id uint64) bool {
	for i := range c.Members {
		if c.Members[i].ID == id {
			return true
		}
	}
	return false
}

// Member returns the member with this id.
func (c Config) Member(id uint64) (Member, bool) {
	for i := range c.Members {
		if c.Members[i].ID == id {
			return c.Members[i], true
		}
	}
	return Member{}, false
}

// OnNode returns the member on the node. A member that is leaving is returned only if the node has
// no other.
func (c Config) OnNode(n uint64) (Member, bool) {
	if m, ok := c.find(func(m Member) bool { return m.Node() == n && !m.leaves() }); ok {
		return m, true
	}
	return c.find(func(m Member) bool { return m.Node() == n })
}

func (c Config) find(is func(Member) bool) (Member, bool) {
	if i := slices.IndexFunc(c.Members, is); i >= 0 {
		return c.Members[i], true
	}
	return Member{}, false
}

// IsVoter reports whether the member votes, in the incoming or the outgoing half.
func (c Config) IsVoter(id uint64) bool {
	m, _ := c.Member(id)
	return m.Voter || m.Outgoing
}

// IsLearner reports whether the member gets the log but has no vote.
func (c Config) IsLearner(id uint64) bool {
	m, ok := c.Member(id)
	return ok && !m.Voter && !m.Outgoing
}

// Quorum returns the voters that decide.
func (c Config) Quorum() quorum.Config {
	return quorum.Joint(c.ids(func(m Member) bool { return m.Voter }), c.ids(func(m Member) bool { return m.Outgoing }))
}

func (c Config) ids(want func(Member) bool) []uint64 {
	var ids []uint64
	for _, m := range c.Members {
		if want(m) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Equal reports whether both configurations are identical.
func (c Config) Equal(other Config) bool {
	return c.Generation == other.Generation && c.Epoch == other.Epoch && slices.Equal(c.Members, other.Members)
}

// String formats the configuration. It lists the voters, as node or node.generation, then the
// outgoing voters of a joint configuration, and then the learners, with * for those to be
// promoted.
func (c Config) String() string {
	text := list("voters", c.ids(func(m Member) bool { return m.Voter }), "")
	if c.Joint() {
		text += list(" replacing", c.ids(func(m Member) bool { return m.Outgoing }), "")
	}
	learners := func(promote bool) []uint64 {
		return c.ids(func(m Member) bool { return m.Learner && m.Promote == promote })
	}
	return text + list(" learners", learners(false), "") + list(" learners", learners(true), "*")
}

func list(title string, ids []uint64, mark string) string {
	if len(ids) == 0 {
		return ""
	}
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = fmt.Sprint(node(id))
		if g := generation(id); g > 0 {
			words[i] += fmt.Sprintf(".%d", g)
		}
		words[i] += mark
	}
	return title + "(" + strings.Join(words, " ") + ")"
}

// errNoVoters rejects a configuration without voters, which only a replica that has not received a
// configuration yet may have.
var errNoVoters = errors.New("confchange: a configuration needs at least one voter")

// Validate returns the first violation of CONF-1 to CONF-4. The zero Config is invalid too.
func (c Config) Validate() error {
	if len(c.Members) > MaxMembers {
		return fmt.Errorf("confchange: %d members, at most %d are allowed", len(c.Members), MaxMembers)
	}
	voters, outgoing := 0, 0
	type place struct {
		node   uint64
		leaves bool
	}
	taken := make(map[place]bool, len(c.Members))
	for i := range c.Members {
		m := &c.Members[i]
		if i > 0 && m.ID <= c.Members[i-1].ID {
			return fmt.Errorf("confchange: CONF-1: member %d follows member %d", m.ID, c.Members[i-1].ID)
		}
		at := place{m.Node(), m.leaves()}
		if at.node == 0 || taken[at] {
			return fmt.Errorf("confchange: CONF-1: member %d is the second on its node, or on node 0", m.ID)
		}
		taken[at] = true
		if err := m.validate(); err != nil {
			return err
		}
		if generation(m.ID) > c.Generation {
			return fmt.Errorf("confchange: CONF-4: member %d has generation %d, the configuration only %d",
				m.ID, generation(m.ID), c.Generation)
		}
		if m.Voter {
			voters++
		}
		if m.Outgoing {
			outgoing++
		}
	}
	if voters == 0 {
		return fmt.Errorf("%w (CONF-3)", errNoVoters)
	}
	if voters > MaxVoters || outgoing > MaxVoters {
		return fmt.Errorf("confchange: CONF-3: %d voters and %d outgoing ones, at most %d each are allowed", voters, outgoing, MaxVoters)
	}
	return nil
}

func (m *Member) validate() error {
	switch {
	case m.Voter && m.Learner:
		return fmt.Errorf("confchange: CONF-2: member %d is both voter and learner", m.ID)
	case !m.Voter && !m.Outgoing && !m.Learner:
		return fmt.Errorf("confchange: CONF-2: member %d is neither voter nor learner", m.ID)
	case m.Promote && !m.Learner:
		return fmt.Errorf("confchange: CONF-2: member %d has Promote but is no learner", m.ID)
	case len(m.Info) > MaxInfo:
		return fmt.Errorf("confchange: member %d has %d bytes of Info, at most %d are allowed", m.ID, len(m.Info), MaxInfo)
	}
	return nil
}
