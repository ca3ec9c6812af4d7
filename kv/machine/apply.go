package machine

import (
	"bytes"
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// Apply applies committed entries and appends one Result for each to out. The entries must follow
// the applied index without a gap: it panics otherwise (MACH-1).
//
// Data, sessions and position go to the engine in one batch (MACH-2). An error is final: every
// later call returns it, and nothing is appended to out.
//
// A small entry can have a large result, so entries of clients belong to ApplyUpTo.
func (m *Machine) Apply(entries []raft.Entry, out []Result) ([]Result, error) {
	return m.ApplyUpTo(math.MaxInt, entries, out)
}

// ApplyUpTo is like Apply, but stops after the entry at which Produced reaches maxBytes. That
// bounds the memory of the results and of the engine's batch (MACH-9). The number of appended
// results is the number of applied entries, at least one.
func (m *Machine) ApplyUpTo(maxBytes int, entries []raft.Entry, out []Result) ([]Result, error) {
	if m.failed != nil {
		return out, m.failed
	}
	if len(entries) == 0 {
		return out, nil
	}
	m.checkOrder(entries)
	m.batch, m.produced = m.engine.NewBatch(), 0
	if m.meta.index == 0 {
		m.batch.Set(m.keys.key(nil, kindFormat), m.feature.append(nil))
	}
	before := len(out)
	for i := range entries {
		res, err := m.applyEntry(&entries[i])
		if err != nil {
			return out[:before], m.fail(err)
		}
		if out = append(out, res); m.produced >= maxBytes {
			break
		}
	}
	if err := m.commit(); err != nil {
		return out[:before], m.fail(err)
	}
	m.releaseScratch()
	return out, nil
}

// Produced returns the size of the values that the last Apply read, wrote and saved.
func (m *Machine) Produced() int { return m.produced }

// maxScratch is how much a machine keeps of its scratch space between calls. A node may have a
// thousand machines.
const maxScratch = 256 << 10

// releaseScratch lets go of scratch space that has grown large, or refers to large values.
func (m *Machine) releaseScratch() {
	if cap(m.valBuf) > maxScratch {
		m.valBuf = nil
	}
	// The unused rest of the block keeps the values of all earlier results in it alive.
	if m.blockBytes += m.produced; m.blockBytes > maxScratch {
		m.results, m.blockBytes = nil, 0
	}
}

// fail makes err final.
func (m *Machine) fail(err error) error {
	m.failed = fmt.Errorf("machine: partition %d stopped after entry %d: %w", m.keys.group, m.meta.index, err)
	return m.failed
}

func (m *Machine) checkOrder(entries []raft.Entry) {
	index, term := m.meta.index, m.meta.term
	for i := range entries {
		e := &entries[i]
		if e.Index != index+1 || e.Term < term {
			panic(fmt.Sprintf("machine: partition %d: entry %d of term %d follows entry %d of term %d",
				m.keys.group, e.Index, e.Term, index, term))
		}
		index, term = e.Index, e.Term
	}
}

// commit applies the batch with all changes to the engine.
func (m *Machine) commit() error {
	for _, s := range m.dirty {
		if !s.dirty { // dropped after it was changed
			continue
		}
		s.dirty = false
		m.keyBuf = m.keys.session(m.keyBuf[:0], s.id)
		m.valBuf = s.appendRecord(m.valBuf[:0])
		m.batch.Set(m.keyBuf, m.valBuf)
	}
	m.keyBuf = m.keys.key(m.keyBuf[:0], kindMeta)
	m.valBuf = m.meta.append(m.valBuf[:0])
	m.batch.Set(m.keyBuf, m.valBuf)
	err := m.engine.Apply(m.batch)
	m.updateRows()

	m.batch = nil
	for _, r := range m.separate {
		if i, found := r.s.find(r.seq); found {
			r.s.saved[i].enc = nil
		}
	}
	clear(m.separate)
	m.separate = m.separate[:0]
	m.txns.releaseValues()
	clear(m.dirty)
	m.dirty = m.dirty[:0]
	m.overlay.reset()
	if len(m.expiries) > 0 {
		m.expiries = map[string]expiry{}
	}
	clear(m.command.Ops[:cap(m.command.Ops)]) // release the entries' memory
	return err
}

// updateRows brings the cache up to date with the batch.
func (m *Machine) updateRows() {
	if m.rows == nil {
		return
	}
	for i := range m.overlay.writes {
		if w := &m.overlay.writes[i]; m.keepWritten && w.version != 0 {
			m.rows.Set(w.key, w.version, w.value)
		} else {
			m.rows.Delete(w.key)
		}
	}
}

func (m *Machine) applyEntry(e *raft.Entry) (Result, error) {
	res := Result{Index: e.Index, Term: e.Term, ResultIndex: e.Index}
	m.chain.begin(m.meta.hash, e.Index, e.Term)
	if e.Kind == raft.EntryNormal {
		if decodeCommand(&m.command, e.Data) != nil || !m.known(&m.command) {
			res.Status = StatusInvalid
		} else if err := m.run(&m.command, &res); err != nil {
			return Result{}, err
		}
		m.noteChanges(&m.command, &res)
	}
	m.chain.result(&res)
	m.meta.index, m.meta.term, m.meta.hash = e.Index, e.Term, m.chain.sum()
	if m.observer != nil {
		m.reportApplied(e, &res)
	}
	return res, nil
}

// known reports whether all versions that may be in a group of this level know the command. Others
// are treated as commands that do not decode.
func (m *Machine) known(c *Command) bool {
	if level := c.Level(); level > feature.LevelRestore && m.feature.level < level {
		return false
	}
	if c.Kind > CmdRaiseLevel {
		return m.feature.level >= feature.LevelRestore
	}
	return c.Kind != CmdRaiseLevel || c.Seq > feature.LevelFirst && m.limits.MaxLevel > feature.LevelFirst
}

// run executes one command and fills in its result.
func (m *Machine) run(c *Command, res *Result) error {
	if c.Kind == CmdAdvance || c.Kind == CmdRaiseLevel && m.Leases().Any {
		if err := m.separateBatch(); err != nil {
			return err
		}
	}
	if c.Kind == CmdAdvance {
		return m.advance(c)
	}
	if c.Time > m.meta.logTime {
		m.meta.logTime = c.Time
		m.chain.note(effectTime, uint64(c.Time), 0)
	}
	m.expireSessions()
	m.evictLargeResults()
	if m.limits.Check(c) != nil {
		res.Status = StatusInvalid
		return nil
	}
	switch c.Kind {
	case CmdRaiseLevel:
		return m.raiseLevel(c, res)
	case CmdBeginRestore, CmdRestore, CmdEndRestore:
		return m.runRestore(c, res)
	case CmdRaiseVersions:
		return m.raiseVersions(c, res)
	case CmdOpenSession, CmdApply, CmdCloseSession, CmdKeepAlive, CmdAdvance:
	}
	if m.restore.unfinished() {
		res.Status = StatusRestoring
		return nil
	}
	return m.runOrdinary(c, res)
}

// runOrdinary executes a command of a client that uses the group.
func (m *Machine) runOrdinary(c *Command, res *Result) error {
	if c.Kind == CmdOpenSession {
		m.openSession(res)
		return nil
	}
	if c.Session == 0 && c.Kind == CmdApply {
		return m.execute(c, res)
	}
	if c.Kind.ofTxn() {
		return m.runTxn(c, res)
	}
	s := m.activeSession(c.Session, res.Index)
	if s == nil {
		res.Status = StatusSessionUnknown
		return nil
	}
	if c.Kind == CmdCloseSession {
		m.dropSession(s)
		return nil
	}
	m.raiseFloor(s, c.Acked)
	if c.Kind == CmdApply {
		return m.runOnce(s, c, res)
	}
	return nil
}

// runOnce executes a command of a session unless it was executed before. That is decided here, from
// replicated state, and nowhere else (MACH-4).
func (m *Machine) runOnce(s *session, c *Command, res *Result) error {
	if c.Seq <= s.floor {
		res.Status = StatusSeqTooOld
		return nil
	}
	at, done := s.find(c.Seq)
	if done {
		return m.savedResult(s, at, res)
	}
	if c.Seq-s.floor > m.window() || m.mustAcknowledge(s, at, c) {
		res.Status = StatusWindowFull
		return nil
	}
	if err := m.execute(c, res); err != nil || res.Status == StatusBlocked {
		return err
	}
	m.saveResult(s, at, c.Seq, res)
	return nil
}

// execute executes the operations of a command, or none.
func (m *Machine) execute(c *Command, res *Result) error {
	if c.Kind == CmdCommit {
		return m.executeTxn(c, res)
	}
	return m.executePlain(c, res)
}

func (m *Machine) executePlain(c *Command, res *Result) error {
	if m.txns.blocks(c.Ops) || m.feature.level >= feature.LevelBounds && m.txns.blocksConditions(c.Ops) {
		res.Status = StatusBlocked
		return nil
	}
	if err := m.check(c, res); err != nil || res.Status != StatusOK {
		return err
	}
	if err := m.noteTransient(c.Ops); err != nil {
		return err
	}
	if m.feature.level >= feature.LevelExpiry {
		if err := m.attachAll(c.Ops, m.restore.version(res.Index)); err != nil {
			return err
		}
	}
	for i := range c.Ops {
		if err := m.applyOp(&c.Ops[i], m.restore.version(res.Index), &res.Ops[i]); err != nil {
			return err
		}
	}
	return nil
}

// check checks all conditions against the state before the command, and what else can make it
// impossible.
func (m *Machine) check(c *Command, res *Result) error {
	res.Ops = m.newResults(len(c.Ops))
	for i := range c.Ops {
		op := &c.Ops[i]
		if op.Cond == kvop.CondNone {
			continue
		}
		actual, err := m.read(op.Key)
		if err != nil {
			return err
		}
		if !conditionHolds(op, &actual) {
			res.Status = StatusConditionFailed
			res.Ops[i] = actual
			res.Ops[i].CondFailed = true
		}
	}
	if err := m.prepare(c, res); err != nil || res.Status == StatusInvalid {
		return err
	}
	fits, err := m.resultFits(c, res)
	if err != nil {
		return err
	}
	if !fits {
		clear(res.Ops)
		res.Ops, res.Status = nil, StatusInvalid
	}
	return nil
}

// resultFits reports whether the values in the command's result stay within maxResult: a saved
// result is not split in responses and snapshots.
func (m *Machine) resultFits(c *Command, res *Result) (bool, error) {
	if len(c.Ops)*m.limits.MaxValue <= maxResult {
		return true, nil
	}
	size := 0
	for i := range c.Ops {
		op := &c.Ops[i]
		size += len(res.Ops[i].Value)
		if op.Kind != kvop.Get || res.Status != StatusOK {
			continue
		}
		now, err := m.read(op.Key)
		if err != nil {
			return false, err
		}
		most := len(now.Value)
		for j := range c.Ops[:i] {
			if put := &c.Ops[j]; (put.Kind == kvop.Put || put.Kind == kvop.LeasedPut) && bytes.Equal(put.Key, op.Key) {
				most = max(most, len(put.Value))
			}
		}
		size += most
	}
	return size <= maxResult, nil
}

// conditionHolds reports whether the operation's condition holds.
func conditionHolds(op *kvop.Op, actual *OpResult) bool {
	switch op.Cond {
	case kvop.CondNone:
		return true
	case kvop.CondAbsent:
		return !actual.Found
	case kvop.CondExists:
		return actual.Found
	case kvop.CondVersion:
		return actual.Found && actual.Version == op.CondVersion
	case kvop.CondValue:
		return actual.Found && bytes.Equal(actual.Value, op.CondValue)
	}
	panic(fmt.Sprintf("machine: condition %d was not refused by the decoder", op.Cond))
}

func (m *Machine) applyOp(op *kvop.Op, version uint64, res *OpResult) error {
	switch op.Kind {
	case kvop.Put:
		m.put(op.Key, op.Value, version)
		res.Version = version
	case kvop.Delete:
		before, err := m.read(op.Key)
		if err != nil {
			return err
		}
		m.missed = m.missed || !before.Found
		m.erase(op.Key)
		res.Found, res.Version = before.Found, version
	case kvop.Get:
		now, err := m.read(op.Key)
		if err != nil {
			return err
		}
		now.TTL = res.TTL // from prepare
		*res = now
	case kvop.Increment:
		m.put(op.Key, res.Value, version) // prepare has made the sum
		m.missed = true                   // the log does not have it
		res.Version = version
	case kvop.LeasedPut:
		m.put(op.Key, op.Value, version)
		if m.feature.level < feature.LevelExpiry {
			m.attach(op.Key, m.ownerOf(op), version)
		}
		res.Version = version
	case kvop.GrantLease, kvop.RenewLease, kvop.RevokeLease:
		m.applyLease(op)
	case kvop.Expire: // prepare found nothing to change
		return nil
	default:
		panic(fmt.Sprintf("machine: operation %d was not refused by the decoder", op.Kind))
	}
	res.Applied = true
	return nil
}
