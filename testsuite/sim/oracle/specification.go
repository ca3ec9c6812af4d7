package oracle

import (
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/commitcheck"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Specification requires that the code takes only steps that the proved specifications allow
// (package spec). Its fingerprints name the step and the guard that forbids it.
const Specification = "specification"

// stepPrefix begins the counters of the specification's steps.
const stepPrefix = "specification step "

// StepOf returns the step of the specification that a counter of the evidence counts, if it does.
func StepOf(counter string) (step string, ok bool) { return strings.CutPrefix(counter, stepPrefix) }

// raftProgram is compiled on first use, so that other commands do not pay for it.
var raftProgram = sync.OnceValue(raftcheck.Compile)

// specification executes the specifications next to a cluster. It implements node.Observer.
type specification struct {
	oracle *Oracle
	groups map[raft.GroupID]*raftcheck.Group
	// Checker follows two-phase commit. It has most methods of machine.Observer and
	// node.RequestObserver.
	*commitcheck.Checker
	// checkedAt has, for each RANGE_CHECK in progress, the applied index at which each partition
	// has found the range unchanged.
	checkedAt map[*kvpb.Request]map[raft.GroupID]uint64
}

// newSpecification returns nil if the oracle is muted, so that it then costs nothing.
func newSpecification(o *Oracle) *specification {
	if o.Mute != nil && o.Mute(Specification) {
		return nil
	}
	return &specification{
		oracle: o, groups: map[raft.GroupID]*raftcheck.Group{}, Checker: newCommitChecker(o),
		checkedAt: map[*kvpb.Request]map[raft.GroupID]uint64{},
	}
}

// Observer implements cluster.Watcher.
func (o *Oracle) Observer() node.Observer {
	if o.specification == nil {
		return nil
	}
	return o.specification
}

func (s *specification) replica(group raft.GroupID, id raft.ReplicaID) *raftcheck.Replica {
	g := s.groups[group]
	if g == nil {
		g = raftcheck.NewGroup(raftProgram())
		g.OnRejection = func(r *raftcheck.Rejection) {
			s.oracle.Check(verdict.Violationf(Specification, r.Rule, "%s", r.Message).On(uint64(group), r.Replica.Node()))
		}
		s.groups[group] = g
	}
	return g.Replica(id)
}

// Raft implements node.Observer.
func (s *specification) Raft(group raft.GroupID, id raft.ReplicaID) raft.Observer {
	return s.replica(group, id)
}

// Written implements node.Observer.
func (s *specification) Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist) {
	s.replica(group, id).Written(p)
}

// sending takes the steps for what a node states without asking its cores.
func (s *specification) sending(m *cluster.Member, payload []byte) {
	if s == nil {
		return
	}
	envelope.PeekConfirmations(env.NodeID(m.Number), payload, func(group raft.GroupID, by raft.ReplicaID, term uint64) {
		s.replica(group, by).ConfirmLeader(term)
	})
}

// answering takes the step for a write that a node reports as successful.
func (s *specification) answering(m *cluster.Member, group raft.GroupID, index uint64) {
	if rep := m.Replica(group); s != nil && rep != nil {
		s.replica(rep.Group(), rep.ID()).AnswerWrite(index)
	}
}

// beginRead takes the step for a client's read that reaches a replica.
func (s *specification) beginRead(group raft.GroupID, id raft.ReplicaID) raftcheck.Read {
	if s == nil {
		return raftcheck.Read{}
	}
	return s.replica(group, id).BeginRead()
}

// CountSteps adds to the evidence how often each step of the specifications was taken. It is called
// once, when the run has ended.
func (o *Oracle) CountSteps() {
	if o.specification == nil {
		return
	}
	for _, g := range o.specification.groups {
		for step, n := range g.Taken() {
			o.Count(stepPrefix+step, n)
		}
	}
	o.countCommitSteps()
}
