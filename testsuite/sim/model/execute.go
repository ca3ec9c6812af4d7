package model

import (
	"cmp"
	"math/big"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// execution is a command whose operations a partition has evaluated.
type execution struct {
	position
	command *machine.Command
	// steps has one element for each operation.
	steps []step
	// failed is set if a condition did not hold or an operation was impossible, and aborted if the
	// command decided to abort a transaction for another reason. Either way it has no effect.
	failed, aborted bool

	// writes and leases are the effects, which a prepared transaction applies only when it commits.
	writes map[string]state
	leases map[uint64]leaseChange
	// committedAt and abortedAt are the indexes of the entries that ended a prepared transaction.
	committedAt, abortedAt uint64

	// call is the call that reported the execution, if it is known.
	call *Span
}

// step is an operation with its result.
type step struct {
	op *kvop.Op
	// before is the state of the key before the command, and result the state that the operation
	// read or wrote.
	before, result state
	// existed reports whether the key existed just before the operation, and changed whether the
	// operation wrote it. left is the remaining TTL that a get returns.
	existed, changed bool
	left             time.Duration
	failed           bool
	// leaseRemained is set if a revocation must report that something was left of its lease.
	leaseRemained bool
	// claimed is set once a recorded call accounts for the step.
	claimed bool
}

type leaseChange struct {
	lease *lease
	term  term
}

func (x *execution) succeeded() bool { return !x.failed && !x.aborted }

// evaluate computes the results and the effects of a command, but changes nothing. Conditions see
// the state before the command, and operations see the effects of earlier ones.
func (p *partition) evaluate(index uint64, c *machine.Command) *execution {
	x := &execution{position: position{p.id, index}, command: c, writes: map[string]state{}}
	for i := range c.Ops {
		op := &c.Ops[i]
		if checksRange(op) {
			x.steps = append(x.steps, step{op: op, failed: !p.rangeHolds(op)})
		} else if deletesRange(op) {
			x.steps = append(x.steps, step{op: op})
		} else {
			before := p.key(string(op.Key)).states.now()
			x.steps = append(x.steps, step{op: op, before: before, failed: !holds(op, before)})
		}
		x.failed = x.failed || x.steps[i].failed
	}
	for i := 0; i < len(x.steps) && !x.failed; i++ {
		s := &x.steps[i]
		s.failed = !p.run(x, s)
		x.failed = s.failed
	}
	if !x.failed && p.level < 6 {
		x.expireWithAny()
	}
	return x
}

// expireWithAny applies the rule of feature levels below 6: a key that a command writes several
// times expires with the TTL or lease of any of these writes. After an upgrade, clients see the
// shortest TTL, or else the lease with the lowest ID.
func (x *execution) expireWithAny() {
	order := func(s state) uint64 {
		if s.lease != nil {
			return s.lease.id
		}
		return uint64(s.term.ttl)
	}
	for i := range x.steps {
		s := &x.steps[i]
		last := x.writes[string(s.op.Key)]
		if s.op.Kind != kvop.LeasedPut || !last.found {
			continue
		}
		last.also = append(last.also, s.result, state{lease: last.lease, term: last.term})
		if !last.expires() || order(s.result) < order(last) {
			last.lease, last.term = s.result.lease, s.result.term
		}
		x.writes[string(s.op.Key)] = last
	}
}

// holds reports whether the condition of an operation holds for a state.
func holds(op *kvop.Op, s state) bool {
	switch op.Cond {
	case kvop.CondAbsent:
		return !s.found
	case kvop.CondExists:
		return s.found
	case kvop.CondVersion:
		return s.found && s.version == op.CondVersion
	case kvop.CondValue:
		return s.found && s.value == string(op.CondValue)
	}
	return true
}

// run evaluates one operation, and reports whether it is possible.
func (p *partition) run(x *execution, s *step) bool {
	op := s.op
	old, written := x.writes[string(op.Key)]
	if !written {
		old = s.before
	}
	s.existed, s.result = old.found, old
	next := state{found: true, value: string(op.Value), version: x.index + p.base, writer: x}
	if op.Expiry {
		next.lease, next.term = old.lease, old.term
	}
	switch op.Kind {
	case kvop.Get:
		s.left = p.left(x, old)
		return true
	case kvop.CheckRange:
		return true
	case kvop.DeleteRange:
		return p.runRangeDelete(x, s)
	case kvop.GrantLease, kvop.RenewLease, kvop.RevokeLease:
		s.leaseRemained = op.Kind == kvop.RevokeLease && p.level >= 8 && p.leases[op.Lease] != nil
		return p.runOnLease(x, op)
	case kvop.Delete:
		next.found = false
	case kvop.Increment:
		var ok bool
		if next.value, ok = add(old, op.Delta); !ok {
			return false
		}
	case kvop.LeasedPut:
		if op.Lease == 0 {
			next.term = p.newTerm(x, op.TTL)
		} else if next.lease = p.liveLease(x, op.Lease).lease; next.lease == nil {
			return false
		}
	case kvop.Expire:
		if !old.found || op.TTL == 0 && !old.expires() || !mayExpire(op.If, p.left(x, old), op.TTL) {
			return true
		}
		next.value, next.term = old.value, p.newTerm(x, op.TTL)
	}
	x.writes[string(op.Key)], s.result, s.changed = next, next, true
	return true
}

// add returns the sum of a counter and delta, unless the value is not an integer in its shortest
// form or the sum overflows.
func add(counter state, delta int64) (sum string, ok bool) {
	n := new(big.Int)
	if counter.found {
		if _, ok := n.SetString(counter.value, 10); !ok || !n.IsInt64() || n.String() != counter.value {
			return "", false
		}
	}
	n.Add(n, big.NewInt(delta))
	return n.String(), n.IsInt64()
}

// mayExpire evaluates the conditions of an Expire. A TTL of 0 is longer than any other.
func mayExpire(conditions kvop.ExpireIf, left, ttl time.Duration) bool {
	longer := func(a, b time.Duration) bool { return b != 0 && (a == 0 || a > b) }
	return (conditions&kvop.IfNoTTL == 0 || left == 0) && (conditions&kvop.IfTTL == 0 || left != 0) &&
		(conditions&kvop.IfLonger == 0 || longer(ttl, left)) && (conditions&kvop.IfShorter == 0 || longer(left, ttl))
}

func (p *partition) newTerm(x *execution, ttl time.Duration) term {
	if ttl == 0 {
		return term{}
	}
	return term{ttl: ttl, margin: p.margin.now(), start: p.leaseTime.now(), by: x}
}

// left returns the remaining TTL of a key in the middle of a command.
func (p *partition) left(x *execution, s state) time.Duration {
	for _, change := range x.leases {
		if change.lease == s.lease {
			return change.term.left(p.leaseTime.now(), p.margin.now())
		}
	}
	return s.termAt(x.index).left(p.leaseTime.now(), p.margin.now())
}

// liveLease returns a lease in the middle of a command, or the zero value if it does not exist.
func (p *partition) liveLease(x *execution, id uint64) leaseChange {
	change, changed := x.leases[id]
	if l := p.leases[id]; !changed && l != nil {
		change = leaseChange{l, l.terms.now()}
	}
	if change.lease == nil || change.term.over(p.leaseTime.now()) {
		return leaseChange{}
	}
	return change
}

func (p *partition) runOnLease(x *execution, op *kvop.Op) bool {
	change := p.liveLease(x, op.Lease)
	switch {
	case op.Kind == kvop.GrantLease:
		if change.lease == nil && p.leases[op.Lease] != nil {
			return false
		}
		change.lease = cmp.Or(change.lease, x.leases[op.Lease].lease, newLease(op.Lease))
		change.term = p.newTerm(x, op.TTL)
	case change.lease == nil:
		return op.Kind == kvop.RevokeLease
	case op.Kind == kvop.RenewLease:
		change.term = p.newTerm(x, change.term.ttl)
	default:
		change.term.revoked = true
	}
	if x.leases == nil {
		x.leases = map[uint64]leaseChange{}
	}
	x.leases[op.Lease] = change
	return true
}

// install applies the effects of a command at a log index. Each key gets at most one new state, and
// none if it is absent both before and after.
func (p *partition) install(index uint64, x *execution) {
	for id, change := range x.leases {
		change.lease.terms.set(index, change.term)
		p.leases[id] = change.lease
		p.expirable++
	}
	for name, s := range x.writes {
		if s.term.by == x { // The TTLs of a prepared transaction begin when it commits.
			s.term.start, s.term.margin = p.leaseTime.now(), p.margin.now()
		}
		if k := p.key(name); s.found || k.states.now().found {
			k.states.set(index, s)
		}
	}
	for i := range x.steps {
		if s := &x.steps[i]; s.changed && s.result.expires() {
			p.expirable++
			if s.result.lease != nil {
				s.result.lease.keys[p.key(string(s.op.Key))] = true
			}
		}
	}
}
