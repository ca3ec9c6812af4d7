package oracle

import (
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/node/front"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/commitcheck"
	"github.com/holdfastdb/holdfast/spec/partitioncheck"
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

// partitionProgram is compiled on first use, so that other commands do not pay for it.
var partitionProgram = sync.OnceValue(partitioncheck.Compile)

// specification executes the specifications next to a cluster. It implements node.Observer.
type specification struct {
	oracle     *Oracle
	partitions map[raft.GroupID]*partitioncheck.Partition
	// sent has the requests of observed clients, and writes the writes that have arrived and have no
	// response yet.
	sent   map[requestID]*partitioncheck.Request
	writes map[*kvpb.Request]*partitioncheck.Request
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
		oracle: o, partitions: map[raft.GroupID]*partitioncheck.Partition{}, Checker: newCommitChecker(o),
		sent: map[requestID]*partitioncheck.Request{}, writes: map[*kvpb.Request]*partitioncheck.Request{},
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

func (s *specification) partition(group raft.GroupID) *partitioncheck.Partition {
	p := s.partitions[group]
	if p == nil {
		p = partitioncheck.New(partitionProgram(), func(r *raftcheck.Rejection) {
			s.oracle.Check(verdict.Violationf(Specification, r.Rule, "%s", r.Message).On(uint64(group), r.Replica.Node()))
		})
		s.partitions[group] = p
	}
	return p
}

func (s *specification) replica(group raft.GroupID, id raft.ReplicaID) *partitioncheck.Replica {
	return s.partition(group).Replica(id)
}

// Raft implements node.Observer.
func (s *specification) Raft(group raft.GroupID, id raft.ReplicaID) raft.Observer {
	r := s.replica(group, id)
	r.Proposing = func(position int) *partitioncheck.Request {
		writers := s.oracle.cluster.Member(int(id.Node())).Replica(group).Proposing()
		return s.writes[front.RequestOf(writers[position])]
	}
	return r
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
		s.replica(rep.Group(), rep.ID()).ReportCommit(index)
	}
}

// CountSteps adds to the evidence how often each step of the specifications was taken. It is called
// once, when the run has ended.
func (o *Oracle) CountSteps() {
	if o.specification == nil {
		return
	}
	for _, g := range o.specification.partitions {
		for step, n := range g.Taken() {
			o.Count(stepPrefix+step, n)
		}
	}
	o.countCommitSteps()
}
