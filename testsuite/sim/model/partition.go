package model

import (
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// partition is the model of one partition.
type partition struct {
	model *Model
	id    uint64
	// commits has the time of each entry, by index.
	commits []interval
	level   uint64
	// base is added to a log index to get a version.
	base    uint64
	restore restore

	// keys are in the order of their first use.
	keys      []*key
	leases    map[uint64]*lease
	leaseTime timeline[time.Duration]
	// margin is what is added to a TTL that begins.
	margin timeline[time.Duration]
	// expirable is the most TTLs and leases that sweeps may still have to process. expiries are the
	// keys that have expired.
	expirable int
	expiries  []expiry

	sessions sessionTable
	// executions are in log order. prepared are those that hold key locks.
	executions []*execution
	prepared   []*execution
}

func newPartition(m *Model, id uint64) *partition {
	return &partition{
		model: m, id: id, commits: []interval{{}}, level: 1, leases: map[uint64]*lease{},
		leaseTime: timeline[time.Duration]{{}}, margin: timeline[time.Duration]{{value: marginAt(1)}},
		sessions: sessionTable{limits: m.cfg.Sessions, byID: map[uint64]*session{}},
	}
}

func (p *partition) key(name string) *key {
	k := p.model.keys[name]
	if k == nil {
		k = newKey(name, p)
		p.model.keys[name], p.keys = k, append(p.keys, k)
	}
	return k
}

// apply executes a command.
func (p *partition) apply(e *Entry, c *machine.Command) *verdict.Violation {
	for i := range c.Ops {
		if onRange(&c.Ops[i]) { // Its key is only a bound.
			continue
		}
		if k := p.key(string(c.Ops[i].Key)); k.partition != p {
			return violationf("two-partitions", "entry %d has key %q, which belongs to partition %d", e.Index, k.name, k.partition.id)
		}
	}
	if level := levelOf(c); level > p.level {
		return p.mustReject(e, "level", "it requires a higher feature level")
	}
	if c.Kind != machine.CmdAdvanceLeaseTime {
		p.sessions.advance(c.Time)
	}
	if e.Report != nil {
		p.sessions.noteResult(&e.Report.Result)
	}
	switch c.Kind {
	case machine.CmdApply, machine.CmdCommit, machine.CmdKeyspace:
		return p.write(e, c)
	case machine.CmdPrepare:
		return p.prepare(e, c)
	case machine.CmdCommitPrepared, machine.CmdAbortPrepared:
		p.endPrepared(e.Index, c)
	case machine.CmdQueryDecision:
		// The transaction is either decided already, or aborted now.
		p.sessions.get(c.Session).used[c.Seq] = true
	case machine.CmdOpenSession, machine.CmdCloseSession, machine.CmdKeepAlive:
		return p.applySession(e, c)
	case machine.CmdRaiseLevel:
		p.level = max(p.level, c.Seq)
		p.margin.set(e.Index, marginAt(p.level))
	case machine.CmdAdvanceLeaseTime:
		return p.advance(e, time.Duration(min(c.Seq, uint64(maxAdvance))), p.sweepBudget(c))
	case machine.CmdBeginRestore, machine.CmdRestore, machine.CmdEndRestore, machine.CmdRaiseVersions:
		if e.Report == nil || e.Report.Result.Status == machine.StatusOK {
			p.applyRestore(e.Index, c)
		}
	}
	return nil
}

// applySession executes the commands that open, close and refresh a session.
func (p *partition) applySession(e *Entry, c *machine.Command) *verdict.Violation {
	switch {
	case p.restore.inProgress:
		return p.mustReject(e, "restoring", "the partition is being restored")
	case c.Kind != machine.CmdOpenSession:
		s, v := p.sessions.use(e, c)
		if c.Kind == machine.CmdCloseSession {
			p.sessions.end(s)
		}
		return v
	case p.sessions.predicts():
		p.sessions.begin(e.Report.Result.Session)
	}
	return nil
}

// The feature levels of commands and operations, from docs/internals/formats.md. The default is 1.
var (
	commandLevels = map[machine.CommandKind]uint64{
		machine.CmdBeginRestore: 3, machine.CmdRestore: 3, machine.CmdEndRestore: 3, machine.CmdAdvanceLeaseTime: 4,
		machine.CmdPrepare: 5, machine.CmdCommitPrepared: 5, machine.CmdAbortPrepared: 5, machine.CmdCommit: 5,
		machine.CmdQueryDecision: 5, machine.CmdForget: 5, machine.CmdRaiseVersions: 7,
		machine.CmdKeyspace: 8, machine.CmdRestoreKeyspace: 8,
	}
	operationLevels = map[kvop.Kind]uint64{
		kvop.Increment: 4, kvop.LeasedPut: 4, kvop.GrantLease: 4, kvop.RenewLease: 4, kvop.RevokeLease: 4, kvop.Expire: 6,
		kvop.CheckRange: 7, kvop.DeleteRange: 8,
	}
)

func levelOf(c *machine.Command) uint64 {
	level := commandLevels[c.Kind]
	for i := range c.Ops {
		op := &c.Ops[i]
		level = max(level, operationLevels[op.Kind])
		switch {
		case op.Lease != 0 && (c.Kind == machine.CmdPrepare || op.Kind == kvop.Restore):
			level = max(level, 8)
		case len(op.User) > 0, op.Kind == kvop.Restore && op.TTL != 0:
			level = max(level, 7)
		case op.Expiry:
			level = max(level, 6)
		}
	}
	return level
}

// write executes a write, or the decision of a transaction, at most once for each sequence number.
func (p *partition) write(e *Entry, c *machine.Command) *verdict.Violation {
	switch {
	case p.restore.inProgress:
		return p.mustReject(e, "restoring", "the partition is being restored")
	case c.Kind == machine.CmdCommit && c.Txn.Attempt.Term != e.Term:
		return p.mustReject(e, "superseded", "its attempt belongs to another term")
	}
	s := &session{used: map[uint64]bool{}}
	if c.Session != 0 {
		var v *verdict.Violation
		if s, v = p.sessions.use(e, c); v != nil || s.gone {
			return v
		}
	}
	tooOld := c.Session != 0 && c.Seq <= s.acked
	aborts := c.Kind == machine.CmdCommit && c.Txn.Status != machine.StatusOK
	if s.used[c.Seq] {
		return p.mustReject(e, "duplicate", "its sequence number was used before")
	}
	if v := p.sessions.checkWindow(e, s, c.Seq); v != nil {
		return v
	}
	switch {
	case tooOld:
		return p.mustReject(e, "acknowledged", "its sequence number was acknowledged before")
	case !aborts && p.locked(c.Ops, nil):
		return p.mustReject(e, "locked", "a prepared transaction has locked one of its keys")
	case e.Report == nil && c.Seq > s.acked+defaultWindow, e.Report != nil && mayReject(e.Report.Result.Status):
		return nil
	}
	s.used[c.Seq] = true
	if c.Kind == machine.CmdKeyspace { // Package etcdmodel knows its effect.
		return nil
	}
	x := p.evaluate(e.Index, c)
	if aborts {
		x.failed, x.aborted = c.Txn.Status == machine.StatusConditionFailed, c.Txn.Status != machine.StatusConditionFailed
	}
	if v := p.record(e, x); v != nil || !x.succeeded() {
		return v
	}
	p.install(e.Index, x)
	if c.Kind == machine.CmdCommit {
		for _, ref := range c.Txn.Refs {
			p.model.decisions[position{uint64(ref.Group), ref.Index}] = x
		}
	}
	return nil
}
