package machine

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// TxnID names a transaction: by the session and the number of its request in its home partition. A
// repetition keeps it.
type TxnID struct {
	Coordinator  raft.GroupID
	Session, Seq uint64
}

// Attempt is one attempt to prepare a transaction. Later ones are greater.
type Attempt struct {
	// Term is that of the home's leader; Count grows within it, for all its transactions.
	Term, Count uint64
}

// Before reports whether a is earlier than b.
func (a Attempt) Before(b Attempt) bool {
	return a.Term < b.Term || a.Term == b.Term && a.Count < b.Count
}

// PreparedRef names a promise by its place: a partition, and the index of the entry that made it.
type PreparedRef struct {
	Group raft.GroupID
	Index uint64
	// Decision is the index of the decision that names the promise. Only CmdForget needs it.
	Decision uint64
}

// TxnPart is what the commands of transactions have besides Session, Seq, Acked and Ops.
type TxnPart struct {
	// Home is the home partition, for CmdPrepare and CmdAbortPrepared.
	Coordinator raft.GroupID
	Attempt     Attempt
	// Index is that of the promise, for CmdCommitPrepared, and for CmdAbortPrepared if it names
	// one.
	Index uint64
	// Refs are the promises that CmdCommit relies on, the one that CmdQueryDecision asks for, or
	// those that CmdForget removes.
	Refs []PreparedRef
	// Status of CmdCommit is StatusOK, or the reason why the transaction is not executed.
	Status Status
	// Results are those of the operations in other partitions, for CmdCommit.
	Results []OpResult
}

// maxPromises bounds the promises of a partition, and maxPromisedBytes their commands, which are in
// memory. From LevelBounds on the latter also bounds the values that they have read, which are in
// the engine. A transaction beyond these limits waits, as for a locked key.
const (
	maxPromises      = 4096
	maxPromisedBytes = 64 << 20
)

// MaxTxnRead bounds the values that a transaction reads in other partitions than its home: they are
// in the entry of the commit, and in its saved result.
const MaxTxnRead = 16 << 20

// txns has the promises and decisions of a partition. Both are also in the engine.
type txns struct {
	promises map[uint64]*promise
	byID     map[TxnID]*promise
	locks    map[string]lock
	// bytes and readBytes are the sums of promise.size and promise.readBytes.
	bytes, readBytes int
	// unreleased are the promises whose large results are still in memory.
	unreleased []*promise
	// ended counts the promises that have ended, since the start.
	ended uint64
	// decisions has, by the index of a commit, the promises that may be unfinished.
	decisions map[uint64][]PreparedRef
}

// promise is a part of a transaction that will be executed if its home commits it.
type promise struct {
	index   uint64
	id      TxnID
	attempt Attempt
	ops     []kvop.Op
	results []OpResult
	size    int
	// readBytes is the size of the values in its results. released is set once these values are
	// only in the engine.
	readBytes int
	released  bool
}

func newTxns() txns {
	return txns{promises: map[uint64]*promise{}, byID: map[TxnID]*promise{}, locks: map[string]lock{}, decisions: map[uint64][]PreparedRef{}}
}

func (t *txns) add(p *promise) {
	t.promises[p.index], t.byID[p.id] = p, p
	t.bytes += p.size
	t.readBytes += p.readBytes
	if p.readBytes > inlineResult && !p.released {
		t.unreleased = append(t.unreleased, p)
	}
	t.lock(p.ops, true)
}

func (t *txns) remove(p *promise) {
	delete(t.promises, p.index)
	delete(t.byID, p.id)
	t.bytes -= p.size
	t.readBytes -= p.readBytes
	t.ended++
	t.lock(p.ops, false)
}

// runTxn executes a command of a transaction.
func (m *Machine) runTxn(c *Command, res *Result) error {
	switch c.Kind {
	case CmdPrepare:
		return m.prepareTxn(c, res)
	case CmdCommitPrepared:
		return m.finishTxn(c, res)
	case CmdAbortPrepared:
		m.dropTxn(c)
	case CmdCommit:
		return m.commitTxn(c, res)
	case CmdQueryDecision:
		m.settleTxn(c, res)
	case CmdForget:
		for _, r := range c.Txn.Refs {
			m.forget(r)
		}
	default:
		panic(fmt.Sprintf("machine: command %d is of no transaction", c.Kind))
	}
	return nil
}

// prepareTxn executes CmdPrepare: it promises to execute the operations, and locks their keys.
// ResultIndex is that of the promise.
func (m *Machine) prepareTxn(c *Command, res *Result) (err error) {
	id := TxnID{c.Txn.Coordinator, c.Session, c.Seq}
	old := m.txns.byID[id]
	if old != nil && !old.attempt.Before(c.Txn.Attempt) {
		if old.attempt != c.Txn.Attempt {
			res.Status = StatusSuperseded
			return nil
		}
		res.Duplicate, res.ResultIndex = true, old.index
		res.Ops, err = m.preparedResults(old)
		return err
	}
	p := &promise{index: res.Index, id: id, attempt: c.Txn.Attempt, size: c.size()}
	if old != nil { // its locks are not in the way of its own renewal
		m.txns.remove(old)
	}
	full := len(m.txns.promises) >= maxPromises || m.txns.bytes > 0 && m.txns.bytes+p.size > maxPromisedBytes
	full = full || m.feature.level >= feature.LevelBounds && m.txns.readBytes >= maxPromisedBytes && c.returnsValues()
	if full || m.txns.blocks(c.Ops) {
		res.Status = StatusBlocked
	} else if err := m.check(c, res); err != nil {
		return err
	}
	if res.Status != StatusOK {
		if old != nil {
			m.txns.add(old)
		}
		return nil
	}
	if err := m.promiseResults(c.Ops, res); err != nil {
		return err
	}
	p.ops, p.results, p.readBytes = cloneOps(c.Ops), cloneResults(res.Ops), valueBytes(res.Ops)
	p.size = c.size() // with the values of kvop.Expire, as after a restart
	if old != nil {
		m.batch.Delete(m.keys.indexed(nil, kindPromise, old.index))
		m.chain.note(effectDropped, old.index, 0)
	}
	m.txns.add(p)
	m.batch.Set(m.keys.indexed(nil, kindPromise, p.index), appendPromise(nil, c, res, m.restore.version(res.Index)))
	m.chain.note(effectPromise, c.Seq, c.Session)
	return nil
}

// promiseResults fills in what the operations will have done.
func (m *Machine) promiseResults(ops []kvop.Op, res *Result) error {
	version := m.restore.version(res.Index)
	for i := range ops {
		op, r := &ops[i], &res.Ops[i]
		if op.Kind == kvop.Get || op.Kind == kvop.Delete {
			now, err := m.readAfter(ops[:i], res.Ops, op.Key)
			if err != nil {
				return err
			}
			if op.Kind == kvop.Delete {
				now.Value = nil
			}
			if !now.Found {
				now = OpResult{}
			} else if slices.ContainsFunc(ops[:i], func(o kvop.Op) bool { return changesKey(&o) && bytes.Equal(o.Key, op.Key) }) {
				now.Version = version
			}
			now.TTL = r.TTL
			*r = now
		}
		if changesKey(op) {
			r.Version = version
		}
		r.Applied = op.Kind != kvop.Expire
	}
	return nil
}

// finishTxn executes CmdCommitPrepared: what was promised, if it has not been done. The home has
// committed the transaction.
func (m *Machine) finishTxn(c *Command, res *Result) error {
	res.Changes = noChanges
	p := m.txns.promises[c.Txn.Index]
	if p == nil {
		return nil
	}
	version := m.restore.version(p.index)
	if err := m.noteTransient(p.ops); err != nil {
		return err
	}
	if err := m.attachAll(p.ops, version); err != nil {
		return err
	}
	for i := range p.ops {
		switch op := &p.ops[i]; op.Kind {
		case kvop.Put, kvop.LeasedPut:
			m.put(op.Key, op.Value, version)
		case kvop.Increment:
			m.put(op.Key, p.results[i].Value, version)
		case kvop.Delete:
			m.erase(op.Key)
		default:
		}
	}
	if changes := appendChanges(nil, res.Index, version, p.ops, p.results); len(changes) > 0 {
		res.Changes = &changes
	}
	m.removePromise(p)
	return nil
}

func (m *Machine) removePromise(p *promise) {
	m.txns.remove(p)
	m.batch.Delete(m.keys.indexed(nil, kindPromise, p.index))
	m.chain.note(effectDropped, p.index, 0)
}

// dropTxn executes CmdAbortPrepared: it removes a promise by its index, or that of a transaction if
// its attempt is not later than the command's.
func (m *Machine) dropTxn(c *Command) {
	p := m.txns.promises[c.Txn.Index]
	if c.Txn.Index == 0 {
		p = m.txns.byID[TxnID{c.Txn.Coordinator, c.Session, c.Seq}]
		if p != nil && c.Txn.Attempt.Before(p.attempt) {
			return
		}
	}
	if p != nil {
		m.removePromise(p)
	}
}

// commitTxn executes CmdCommit in the home: the entry that decides the transaction (MACH-16).
func (m *Machine) commitTxn(c *Command, res *Result) error {
	if c.Txn.Attempt.Term != res.Term {
		res.Status = StatusSuperseded
		return nil
	}
	s := m.activeSession(c.Session, res.Index)
	if s == nil {
		res.Status = StatusSessionUnknown
		return nil
	}
	m.raiseFloor(s, c.Acked)
	if err := m.runOnce(s, c, res); err != nil || res.Status != StatusOK || res.Duplicate || len(c.Txn.Refs) == 0 {
		return err
	}
	m.txns.decisions[res.Index] = c.Txn.Refs
	m.saveDecision(res.Index)
	return nil
}

// executeTxn executes the part of a transaction that is in its home, and adds the results of the
// others.
func (m *Machine) executeTxn(c *Command, res *Result) error {
	if c.Txn.Status != StatusOK {
		res.Status = c.Txn.Status
		res.Ops = make([]OpResult, len(c.Ops))
	} else if err := m.executePlain(c, res); err != nil || res.Status == StatusBlocked || res.Ops == nil {
		return err
	}
	others := c.Txn.Results
	if res.Status != StatusOK && c.Txn.Status == StatusOK {
		others = make([]OpResult, len(others)) // nothing was executed there
	}
	res.Ops = slices.Concat(res.Ops, others)
	return nil
}

func (m *Machine) saveDecision(index uint64) {
	key := m.keys.indexed(nil, kindDecision, index)
	refs := m.txns.decisions[index]
	if len(refs) == 0 {
		delete(m.txns.decisions, index)
		m.batch.Delete(key)
	} else {
		m.batch.Set(key, appendRefs(nil, refs))
	}
	m.chain.note(effectDecision, index, uint64(len(refs)))
}

// forget removes a finished promise from the decision that names it.
func (m *Machine) forget(r PreparedRef) {
	refs := m.txns.decisions[r.Decision]
	i := slices.IndexFunc(refs, func(x PreparedRef) bool { return x.Group == r.Group && x.Index == r.Index })
	if i >= 0 {
		m.txns.decisions[r.Decision] = slices.Delete(refs, i, i+1)
		m.saveDecision(r.Decision)
	}
}

// settleTxn executes CmdQueryDecision in the home: whether a promise is to be finished. StatusOK
// with the index of the decision as ResultIndex says so. Otherwise it never will be
// (StatusAborted): the number is used, or is from now on.
func (m *Machine) settleTxn(c *Command, res *Result) {
	ref := c.Txn.Refs[0]
	for index, refs := range m.txns.decisions {
		if slices.ContainsFunc(refs, func(x PreparedRef) bool { return x.Group == ref.Group && x.Index == ref.Index }) {
			res.ResultIndex = index
			return
		}
	}
	res.Status = StatusAborted
	s := m.sessions.byID[c.Session]
	if s == nil || m.expired(s) || c.Seq <= s.floor {
		return
	}
	if at, done := s.find(c.Seq); !done { // also if the window is full
		m.markDirty(s)
		m.saveResult(s, at, c.Seq, res)
		m.chain.note(effectAborted, c.Session, c.Seq)
	}
}

// TxnState says what is unfinished in a partition.
type TxnState struct {
	Prepared, Decisions int
	// Ended changes whenever a promise has ended.
	Ended uint64
}

// Any reports whether something is.
func (s TxnState) Any() bool { return s.Prepared > 0 || s.Decisions > 0 }

// Txns returns the state of the transactions at the applied index.
func (m *Machine) Txns() TxnState {
	return TxnState{len(m.txns.promises), len(m.txns.decisions), m.txns.ended}
}

// PreparedTxn is a promise that is neither finished nor dropped.
type PreparedTxn struct {
	Index   uint64
	ID      TxnID
	Attempt Attempt
}

// Open returns the promises, and the references of the decisions, ascending by index.
func (m *Machine) PendingTxns() (promises []PreparedTxn, decided []PreparedRef) {
	for _, index := range sortedKeys(m.txns.promises) {
		p := m.txns.promises[index]
		promises = append(promises, PreparedTxn{p.index, p.id, p.attempt})
	}
	for _, index := range sortedKeys(m.txns.decisions) {
		for _, r := range m.txns.decisions[index] {
			r.Decision = index
			decided = append(decided, r)
		}
	}
	return promises, decided
}

// Unused reports whether a request of a session was not executed, and still can be.
func (m *Machine) Unused(session, seq uint64) bool {
	s := m.sessions.byID[session]
	if s == nil || m.expired(s) || seq <= s.floor {
		return false
	}
	_, done := s.find(seq)
	return !done
}

// validTxn reports whether a command of a transaction has what it needs. In other partitions than
// the home nothing can end with a lease.
func (c *Command) validTxn() bool {
	t := c.Txn
	switch c.Kind {
	case CmdPrepare:
		return t.Coordinator != 0 && c.Session != 0 && c.Seq != 0 && !slices.ContainsFunc(c.Ops, func(op kvop.Op) bool { return op.Lease != 0 })
	case CmdCommit:
		return c.Session != 0 && c.Seq != 0
	case CmdQueryDecision:
		return len(t.Refs) == 1
	}
	return true
}
