package plan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Changes of members of an unsharded cluster are retried until they are done or everything is
// healed.

// AddNode adds the first target, or another node if that is a member: as a voter once it has caught
// up, or if Param is 1 as a learner.
var AddNode = FaultKind{&kind{
	Name: "add-node", Class: ClassMembers, story: "The operator adds node {target}.",
	draw: func(_ *Plan, s *rand.Rand, f *Fault) { f.Leader, f.Param = false, Pick[int64](s, 0, 0, 1) },
	fair: needsSpare,
	Steps: func(m Members, f *Fault, target int) []Step {
		return m.step(Add, target, m.absent, f.Param == 1)
	},
}}

// RemoveNode removes the target from the members.
var RemoveNode = FaultKind{&kind{
	Name: "remove-node", Class: ClassMembers, story: "The operator removes node {target}.",
	draw: plain, fair: needsMajority,
	Steps: func(m Members, _ *Fault, target int) []Step { return m.step(Remove, target, m.Has, false) },
}}

// Promote makes a learner a voter. If there is none, it first adds or demotes a node and waits For.
var Promote = FaultKind{&kind{
	Name: "promote", Class: ClassMembers, story: "The operator makes a learner a voter, node {target} if possible.",
	draw: plain,
	fair: func(p *Plan, f *Fault) error {
		if p.Spares > 0 {
			return nil
		}
		return needsMajority(p, f)
	},
	Steps: func(m Members, f *Fault, target int) []Step {
		if steps := m.step(Promotion, target, m.learns, false); steps != nil {
			return steps
		}
		steps := m.step(Add, target, m.absent, true)
		if steps == nil {
			steps = m.step(Demotion, target, m.votes, false)
		}
		return append(steps, Step{Do: Promotion, Node: steps[0].Node, After: f.For})
	},
}}

// Demote makes the target a learner.
var Demote = FaultKind{&kind{
	Name: "demote", Class: ClassMembers, story: "The operator makes node {target} a learner.",
	draw: plain, fair: needsMajority,
	Steps: func(m Members, _ *Fault, target int) []Step { return m.step(Demotion, target, m.votes, false) },
}}

// Replace adds the second target and removes the first, or if Param is 1 the other way round.
var Replace = FaultKind{&kind{
	Name: "replace", Class: ClassMembers, Aim: AtPair, story: "The operator replaces node {target} by node {second}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) { f.Targets = append(f.Targets, 1+s.IntN(p.Machines())) },
	fair: needsSpare,
	Steps: func(m Members, f *Fault, target int) []Step {
		add, remove := m.step(Add, f.Targets[1], m.absent, false), m.step(Remove, target, m.Has, false)
		switch {
		case add == nil || remove == nil:
			return nil
		case f.Param == 1:
			return append(remove, add...)
		}
		return append(add, remove...)
	},
}}

// TransferLeader transfers leadership to the target, or if Param is 1 to whom the leader chooses.
var TransferLeader = FaultKind{&kind{
	Name: "transfer-leader", Class: ClassMembers, nodes: 2, story: "The operator hands leadership over.",
	draw: func(_ *Plan, _ *rand.Rand, f *Fault) { f.Leader = false },
	Steps: func(_ Members, f *Fault, target int) []Step {
		if f.Param == 1 {
			target = 0
		}
		return []Step{{Do: Transfer, Node: target}}
	},
}}

// plain is for changes without a parameter, which share a draw with others.
func plain(_ *Plan, _ *rand.Rand, f *Fault) { f.Param = 0 }

func needsSpare(p *Plan, _ *Fault) error {
	if p.Spares == 0 {
		return errors.New("needs a spare node")
	}
	return nil
}

// needsMajority is for changes that remove a voter.
func needsMajority(p *Plan, _ *Fault) error {
	if least := 2*p.Lost() + 2; p.Nodes < least {
		return fmt.Errorf("needs %d nodes", least)
	}
	return nil
}

// Step is one request of an operator.
type Step struct {
	Do Action
	// Node is 0 if the leader chooses.
	Node int
	// Learner: the new node stays a learner.
	Learner bool
	// After is the delay before the step.
	After time.Duration
}

// Request returns the request for a step other than Transfer. Only Add uses the node's address and
// the number of its log.
func (s Step) Request(address string, store uint64) *kvpb.ChangeMembersRequest {
	req, node := new(kvpb.ChangeMembersRequest), uint64(s.Node)
	switch s.Do {
	case Add:
		req.Change = &kvpb.ChangeMembersRequest_Add{Add: &kvpb.AddMember{Node: node, Address: address, AsLearner: s.Learner, Store: store}}
	case Remove:
		req.Change = &kvpb.ChangeMembersRequest_Remove{Remove: &kvpb.RemoveMember{Node: node}}
	case Promotion:
		req.Change = &kvpb.ChangeMembersRequest_Promote{Promote: &kvpb.PromoteMember{Node: node}}
	case Demotion:
		req.Change = &kvpb.ChangeMembersRequest_Demote{Demote: &kvpb.DemoteMember{Node: node}}
	case Transfer:
	}
	return req
}

// Action is what an operator requests.
type Action int

// The actions.
const (
	Add Action = iota
	Remove
	Promotion
	Demotion
	Transfer
)

// Members are the members of an unsharded cluster, as the operator knows them.
type Members struct {
	// Machines is the number of nodes, members or not.
	Machines int
	// Voter has an entry for each member.
	Voter map[int]bool
}

// Has reports whether a node is a member.
func (m Members) Has(n int) bool { _, ok := m.Voter[n]; return ok }

func (m Members) absent(n int) bool { return !m.Has(n) }
func (m Members) votes(n int) bool  { return m.Voter[n] }
func (m Members) learns(n int) bool { return m.Has(n) && !m.Voter[n] }

// step returns the request for the node, or for the next one that is suitable; nil if there is
// none.
func (m Members) step(do Action, node int, has func(int) bool, learner bool) []Step {
	for i := range m.Machines {
		if n := 1 + (node-1+i)%m.Machines; has(n) {
			return []Step{{Do: do, Node: n, Learner: learner}}
		}
	}
	return nil
}
