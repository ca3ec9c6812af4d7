package confchange

import (
	"errors"
	"fmt"
	"slices"
)

// Kind is the kind of a Change.
type Kind uint8

const (
	// AddLearner adds Change.Member as a learner. Its id must have the generation
	// Config.Generation+1. With Member.Promote the leader makes it a voter once it has caught up.
	AddLearner Kind = iota + 1
	// Promote makes a learner a voter.
	Promote
	// Demote makes a voter a learner.
	Demote
	// Remove removes a member.
	Remove
	// Update changes Promote, Priority and Info of a member.
	Update
	// Advance raises the configuration's epoch to Change.Epoch.
	Advance
)

// String returns the kind's name.
func (k Kind) String() string {
	if k < AddLearner || k > Advance {
		return fmt.Sprintf("unknown change %d", uint8(k))
	}
	return [...]string{"add learner", "promote", "demote", "remove", "update", "advance"}[k-AddLearner]
}

// Change is one requested change of a configuration. Promote, Demote and Remove only use Member.ID,
// Advance only Epoch.
type Change struct {
	Kind   Kind
	Member Member
	Epoch  uint64
}

// Apply returns the configuration after these changes: a joint configuration if the voters change,
// and otherwise a simple one (CONF-5). The changes are made in order, and may name each member at
// most once. An error names the impossible change and the reason. c is not modified.
func (c Config) Apply(changes []Change) (Config, error) {
	if c.Joint() {
		return Config{}, errors.New("confchange: the configuration is joint: leave it first")
	}
	if len(changes) == 0 {
		return Config{}, errors.New("confchange: no change is requested")
	}
	next := Config{Members: slices.Clone(c.Members), Generation: c.Generation, Epoch: c.Epoch}
	named := map[uint64]bool{}
	for _, change := range changes {
		id := change.Member.ID
		if named[id] {
			return Config{}, fmt.Errorf("confchange: %v %d: this member is named twice", change.Kind, id)
		}
		named[id] = true
		if err := next.apply(change); err != nil {
			return Config{}, fmt.Errorf("confchange: %v %d: %w", change.Kind, id, err)
		}
	}
	if !slices.ContainsFunc(next.Members, func(m Member) bool { return m.Voter }) {
		return Config{}, fmt.Errorf("%w: promote another member first", errNoVoters)
	}
	next.enterJoint(c)
	if err := next.Validate(); err != nil {
		return Config{}, err
	}
	return next, nil
}

// apply makes one change. A voter that is removed is only marked as outgoing.
func (c *Config) apply(change Change) error {
	switch change.Kind {
	case AddLearner:
		return c.addLearner(change.Member)
	case Advance:
		return c.advance(change.Epoch)
	}
	i := slices.IndexFunc(c.Members, func(m Member) bool { return m.ID == change.Member.ID })
	if i < 0 {
		return errors.New("there is no such member")
	}
	m := &c.Members[i]
	switch change.Kind {
	case Promote:
		if m.Voter {
			return errors.New("it is a voter already")
		}
		m.Voter, m.Learner, m.Promote = true, false, false
	case Demote:
		if !m.Voter {
			return errors.New("it is a learner already")
		}
		m.Voter, m.Learner, m.Outgoing = false, true, true
	case Remove:
		if !m.Voter {
			c.Members = slices.Delete(c.Members, i, i+1)
			return nil
		}
		m.Voter, m.Outgoing = false, true
	case Update:
		if change.Member.Promote && !m.Learner {
			return errors.New("it is a voter already: it cannot be promoted")
		}
		m.Promote, m.Priority, m.Info = change.Member.Promote, change.Member.Priority, change.Member.Info
	default:
		return errors.New("there is no such kind of change")
	}
	return nil
}

func (c *Config) advance(epoch uint64) error {
	if epoch <= c.Epoch {
		return fmt.Errorf("the epoch is %d already, the request has epoch %d", c.Epoch, epoch)
	}
	c.Epoch = epoch
	return nil
}

func (c *Config) addLearner(m Member) error {
	if _, ok := c.Member(m.ID); ok {
		return errors.New("it is a member already")
	}
	if other, ok := c.OnNode(m.Node()); ok && !other.leaves() {
		return fmt.Errorf("member %d is on that node: remove it first", other.ID)
	}
	if c.Generation+1 == 0 {
		return errors.New("the group has no generations left")
	}
	if g := generation(m.ID); g != c.Generation+1 {
		return fmt.Errorf("its generation is %d, must be %d: one more than any replica of the group ever had (CONF-4)", g, c.Generation+1)
	}
	if len(c.Members) == MaxMembers {
		return fmt.Errorf("there are %d members already, which is the maximum", MaxMembers)
	}
	c.Generation++
	m.Voter, m.Outgoing, m.Learner = false, false, true
	c.Members = append(c.Members, m)
	c.sort()
	return nil
}

// enterJoint marks the previous voters as outgoing if the set of voters has changed.
func (c *Config) enterJoint(before Config) {
	same := true
	for _, m := range c.Members {
		same = same && m.Voter == before.IsVoter(m.ID)
	}
	if same {
		return
	}
	for i := range c.Members {
		c.Members[i].Outgoing = before.IsVoter(c.Members[i].ID)
	}
}

// Leave returns the configuration that follows a joint one: its incoming voters and the learners.
// It panics if c is not joint.
func (c Config) Leave() Config {
	if !c.Joint() {
		panic(fmt.Sprintf("confchange: %v is not joint", c))
	}
	next := Config{Generation: c.Generation, Epoch: c.Epoch}
	for _, m := range c.Members {
		m.Outgoing = false
		if m.Voter || m.Learner {
			next.Members = append(next.Members, m)
		}
	}
	return next
}
