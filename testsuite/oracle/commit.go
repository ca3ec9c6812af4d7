package oracle

import (
	"sync"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/spec/commitcheck"
)

// commitProgram is compiled on first use, so that servers do not pay for it.
var commitProgram = sync.OnceValue(commitcheck.Compile)

// newCommitChecker returns the checker of two-phase commit for the oracle's cluster.
func newCommitChecker(o *Oracle) *commitcheck.Checker {
	return commitcheck.New(commitProgram(), func(r commitcheck.Rejection) {
		o.Check(verdict.Violationf(Specification, r.Rule, "%s", r.Message).On(uint64(r.Partition), 0))
	})
}

// Transactions implements node.Observer.
func (s *specification) Transactions() node.TxnObserver { return s }

// Applied implements machine.Observer. An applied entry concerns both specifications.
func (s *specification) Applied(m *machine.Machine, e *machine.AppliedEntry) {
	s.replica(m.Group(), m.Owner()).Apply(e.Entry)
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
