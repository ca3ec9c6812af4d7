package oracle

import (
	"sync"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/commitcheck"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// commitProgram is compiled on first use, so that servers do not pay for it.
var commitProgram = sync.OnceValue(commitcheck.Compile)

// newCommitChecker returns the checker of two-phase commit for the oracle's cluster.
func newCommitChecker(o *Oracle) *commitcheck.Checker {
	return commitcheck.New(commitProgram(), func(r commitcheck.Rejection) {
		o.Check(verdict.Violationf(Specification, r.Rule, "%s", r.Message).On(uint64(r.Partition), 0))
	})
}

// Machines implements node.Observer.
func (s *specification) Machines() machine.Observer { return s }

// Requests implements node.Observer.
func (s *specification) Requests() node.RequestObserver { return s }

// followTxn takes the steps for the response to a TXN, if that states an outcome.
func (s *specification) followTxn(m *cluster.Member, req *kvpb.Request) (answered func(*kvpb.Response)) {
	if s == nil {
		return nil
	}
	id := machine.TxnID{Coordinator: raft.GroupID(req.Partition), Session: req.Session, Seq: req.Seq}
	return func(resp *kvpb.Response) {
		switch resp.Code {
		case kvpb.Code_OK:
			s.AnsweredCommitted(id, resp.Index)
			s.answering(m, id.Coordinator, resp.Index)
		case kvpb.Code_CONDITION_FAILED, kvpb.Code_ABORTED:
			s.AnsweredAborted(id)
		}
	}
}

// Loaded implements machine.Observer.
func (s *specification) Loaded(m *machine.Machine) {
	s.replica(m.Group(), m.Owner()).Load(m.Applied())
	s.Checker.Loaded(m)
}

// Applied implements machine.Observer. An applied entry concerns all specifications.
func (s *specification) Applied(m *machine.Machine, e *machine.AppliedEntry) {
	s.replica(m.Group(), m.Owner()).Apply(e)
	s.Checker.Applied(m, e)
}

// countCommitSteps adds the steps of two-phase commit to the evidence. A count of zero makes a long
// hunt vacuous, so only a sharded run lists it: most of the steps need several partitions. A
// restored cluster does not decide that, because an unsharded run may restore into a sharded one.
func (o *Oracle) countCommitSteps() {
	for step, n := range o.specification.Taken() {
		if n > 0 || o.sharded && !o.restored {
			o.Count(stepPrefix+step, n)
		}
	}
}
