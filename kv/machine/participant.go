package machine

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// participant is the component that plays the participant's role in two-phase commit. It owns the
// prepared transactions (kindPrepared) and their key locks, which are not stored but derived from
// them.
type participant struct {
	store    *store
	limits   *Limits
	versions *versionState
	executor *executor

	byIndex map[uint64]*prepared
	byID    map[TxnID]*prepared
	locks   keyLocks
	// bytes and readBytes are the sums of prepared.size and prepared.readBytes.
	bytes, readBytes int
	// unreleased lists the prepared transactions whose large results are still in memory.
	unreleased []*prepared
	// ended counts the removals of prepared transactions. It is not replicated.
	ended uint64
}

// prepared is this partition's part of a transaction, which has been evaluated and will be applied
// if the coordinator partition decides to commit.
type prepared struct {
	// index is the log index of its CmdPrepare.
	index   uint64
	id      TxnID
	attempt Attempt
	evaluated
	// size estimates the memory of its operations.
	size int
	// readBytes is the size of the values in its results. released is set once the values that it
	// has read are only in the engine.
	readBytes int
	released  bool
}

func newParticipant(store *store, limits *Limits, versions *versionState, locks keyLocks, executor *executor) *participant {
	return &participant{
		store: store, limits: limits, versions: versions, executor: executor, locks: locks,
		byIndex: map[uint64]*prepared{}, byID: map[TxnID]*prepared{},
	}
}

func (p *participant) load() error {
	err := p.store.eachRecord(kindPrepared, func(r record) error {
		if err := r.checkPrepared(p.store.meta.index, p.versions); err != nil {
			return damagef("%w", err)
		}
		index := binary.BigEndian.Uint64(r.rest)
		txn, _ := decodePrepared(index, p.versions.at(index), r.value)
		p.add(txn)
		p.releaseValues()
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the prepared transactions: %w", err)
	}
	return nil
}

// prepare executes CmdPrepare. StatusOK is a vote to commit: the operations are evaluated, their
// results are final, and their keys are locked. ResultIndex identifies the prepared transaction.
//
// A later attempt replaces the prepared transaction of an earlier one, but only if it succeeds.
func (p *participant) prepare(c *Command, res *Result) (err error) {
	id := TxnID{c.Txn.Coordinator, c.Session, c.Seq}
	old := p.byID[id]
	if old != nil && !old.attempt.Before(c.Txn.Attempt) {
		if old.attempt != c.Txn.Attempt {
			res.Status = StatusSuperseded
			return nil
		}
		res.Duplicate, res.ResultIndex = true, old.index
		res.Ops, err = p.fullResults(old)
		return err
	}
	if old != nil { // its locks must not block the new attempt
		p.remove(old)
	}
	if !p.hasRoomFor(c) || p.locks.blocks(c.Ops) {
		res.Status = StatusBlocked
	} else if _, err := p.executor.evaluate(c.Ops, res); err != nil {
		return err
	}
	if res.Status != StatusOK {
		if old != nil {
			p.add(old)
		}
		return nil
	}
	version := p.versions.at(res.Index)
	if err := p.executor.predictResults(withIndex(c.Ops, res.Ops), version); err != nil {
		return err
	}
	if old != nil {
		p.deleteRecord(old)
	}
	p.add(newPrepared(res.Index, c, res.Ops))
	p.store.setRecord(p.store.keys.indexed(nil, kindPrepared, res.Index), appendPrepared(nil, c, res, version))
	p.store.hasher.add(hashPrepared, c.Seq, c.Session)
	return nil
}

// hasRoomFor reports whether the limits allow another transaction to be prepared.
func (p *participant) hasRoomFor(c *Command) bool {
	l := p.limits
	if l.Observer.If(limit.Prepared, len(p.byIndex) >= l.MaxPrepared) {
		return false
	}
	full := p.bytes > 0 && p.bytes+c.size() > l.MaxPreparedBytes ||
		p.store.atLeast(feature.LevelBounds) && p.readBytes >= l.MaxPreparedBytes && c.returnsValues()
	return !l.Observer.If(limit.PreparedBytes, full)
}

// commitPrepared executes CmdCommitPrepared, which is sent once the coordinator partition has
// committed. The writes get the version of the CmdPrepare, which the client has already received. A
// duplicate of the command finds no prepared transaction, and does nothing.
func (p *participant) commitPrepared(c *Command, res *Result) error {
	res.Changes = noChanges
	txn := p.byIndex[c.Txn.Index]
	if txn == nil {
		return nil
	}
	if err := p.executor.applyPredicted(txn.evaluated, p.versions.at(txn.index), res); err != nil {
		return err
	}
	p.remove(txn)
	p.deleteRecord(txn)
	return nil
}

// abortPrepared executes CmdAbortPrepared. If the command identifies the transaction by ID instead
// of by index, it leaves the prepared transaction of a later attempt alone.
func (p *participant) abortPrepared(c *Command) {
	txn := p.byIndex[c.Txn.Index]
	if c.Txn.Index == 0 {
		txn = p.byID[TxnID{c.Txn.Coordinator, c.Session, c.Seq}]
		if txn != nil && c.Txn.Attempt.Before(txn.attempt) {
			return
		}
	}
	if txn != nil {
		p.remove(txn)
		p.deleteRecord(txn)
	}
}

// add adds a prepared transaction to the in-memory state, and acquires its locks.
func (p *participant) add(txn *prepared) {
	p.byIndex[txn.index], p.byID[txn.id] = txn, txn
	p.bytes += txn.size
	p.readBytes += txn.readBytes
	if txn.readBytes > maxInlineResult && !txn.released {
		p.unreleased = append(p.unreleased, txn)
	}
	p.locks.update(txn.evaluated, true)
	p.executor.leases.pin(txn.ops, 1)
}

// remove is the inverse of add.
func (p *participant) remove(txn *prepared) {
	delete(p.byIndex, txn.index)
	delete(p.byID, txn.id)
	p.bytes -= txn.size
	p.readBytes -= txn.readBytes
	p.ended++
	p.locks.update(txn.evaluated, false)
	p.executor.leases.pin(txn.ops, -1)
}

func (p *participant) deleteRecord(txn *prepared) {
	p.store.deleteRecord(p.store.keys.indexed(nil, kindPrepared, txn.index))
	p.store.hasher.add(hashPreparedRemoved, txn.index, 0)
}

// releaseValues frees the large values that prepared transactions have read. It is called once the
// engine has their records. Only a duplicate CmdPrepare needs the values again.
func (p *participant) releaseValues() {
	for _, txn := range p.unreleased {
		for i := range txn.ops {
			if txn.effect(i) == readsKey {
				txn.results[i].Value = nil
			}
		}
		txn.released = true
	}
	clear(p.unreleased)
	p.unreleased = p.unreleased[:0]
}

// fullResults returns the results of a prepared transaction, including any released values.
func (p *participant) fullResults(txn *prepared) ([]OpResult, error) {
	p.store.produced += txn.readBytes
	if !txn.released {
		return slices.Clone(txn.results), nil
	}
	record, found, err := p.store.getRecord(p.store.keys.indexed(nil, kindPrepared, txn.index))
	if err != nil {
		return nil, fmt.Errorf("read the prepared transaction of entry %d: %w", txn.index, err)
	}
	if !found {
		return nil, damagef("the prepared transaction of entry %d is missing", txn.index)
	}
	stored, err := decodePrepared(txn.index, p.versions.at(txn.index), record)
	if err != nil {
		return nil, damagef("the prepared transaction of entry %d is damaged: %w", txn.index, err)
	}
	return stored.results, nil
}

// list returns the prepared transactions in log order.
func (p *participant) list() (all []PreparedTxn) {
	for _, index := range slices.Sorted(maps.Keys(p.byIndex)) {
		txn := p.byIndex[index]
		all = append(all, PreparedTxn{txn.index, txn.id, txn.attempt})
	}
	return all
}

// oldestIndex returns the lowest log index of any prepared transaction, or MaxUint64 if there is
// none.
func (p *participant) oldestIndex() uint64 {
	oldest := uint64(math.MaxUint64)
	for index := range p.byIndex {
		oldest = min(oldest, index)
	}
	return oldest
}
