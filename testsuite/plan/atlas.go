package plan

import "maps"

// Atlas decides, while a plan is executed, which of its faults and changes of members a correct
// cluster must survive (PLAN-5). It knows which nodes have lost their data or stay down, and which
// nodes may be voters. A change that was requested may take effect at any later time, or never.
//
// An Atlas is not safe for concurrent use.
type Atlas struct {
	// nodes has node i at index i.
	nodes   []standing
	members Members
}

// standing is what an Atlas knows about one node.
type standing struct {
	// lost counts the reasons why the node's data does not count.
	lost int
	// maybe is set if the node votes in any configuration that may be in effect, and surely if it
	// votes in all of them.
	maybe, surely bool
	// leaving and entering count the unfinished steps that take the node's vote, or give it one.
	leaving, entering int
}

// NewAtlas returns the atlas of a plan's cluster before the first fault.
func NewAtlas(p *Plan) *Atlas {
	a := &Atlas{nodes: make([]standing, p.Machines()+1), members: Members{Machines: p.Machines(), Voter: map[int]bool{}}}
	for n := 1; n <= p.Nodes; n++ {
		a.nodes[n], a.members.Voter[n] = standing{maybe: true, surely: true}, true
	}
	for _, n := range p.StayDead {
		a.nodes[n].lost++
	}
	return a
}

// Members returns the members of an unsharded cluster, according to the finished steps.
func (a *Atlas) Members() Members {
	return Members{Machines: a.members.Machines, Voter: maps.Clone(a.members.Voter)}
}

// Lose reports whether a node may lose its data, and if so records the loss.
func (a *Atlas) Lose(node int) bool {
	s := a.nodes[node]
	s.lost++
	if s.lost > 1 {
		a.nodes[node] = s
		return true
	}
	return a.try(node, s)
}

// Spare undoes Lose, for a fault that did no damage.
func (a *Atlas) Spare(node int) { a.nodes[node].lost-- }

// Begin reports whether a step may be requested, and if so records that it may take effect.
func (a *Atlas) Begin(step Step) bool {
	s := a.nodes[step.Node]
	switch {
	case step.takesVote():
		s.surely, s.leaving = false, s.leaving+1
	case step.givesVote():
		s.maybe, s.entering = true, s.entering+1
	default:
		return true
	}
	return a.try(step.Node, s)
}

// Finish records that a step from Begin is done.
func (a *Atlas) Finish(step Step) {
	s := &a.nodes[step.Node]
	switch {
	case step.takesVote():
		s.leaving--
		s.maybe = s.entering > 0
	case step.givesVote():
		s.entering--
		s.surely = s.leaving == 0
	}
	switch step.Do {
	case Remove:
		delete(a.members.Voter, step.Node)
	case Add, Promotion, Demotion:
		a.members.Voter[step.Node] = step.givesVote()
	case Transfer:
	}
}

func (s Step) takesVote() bool { return s.Do == Remove || s.Do == Demotion }
func (s Step) givesVote() bool { return s.Do == Promotion || s.Do == Add && !s.Learner }

// try changes the standing of a node, unless the intact nodes that surely vote would no longer
// outnumber the lost nodes that may vote.
func (a *Atlas) try(node int, next standing) bool {
	before, margin := a.nodes[node], 0
	a.nodes[node] = next
	for _, s := range a.nodes {
		switch {
		case s.lost == 0 && s.surely:
			margin++
		case s.lost > 0 && s.maybe:
			margin--
		}
	}
	if margin <= 0 {
		a.nodes[node] = before
	}
	return margin > 0
}
