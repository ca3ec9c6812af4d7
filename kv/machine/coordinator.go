package machine

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// coordinator is the component that applies the coordinator partition's commands of two-phase
// commit. (Package txn sends the messages.) It owns the decision records (kindDecision), one for
// each commit that has unfinished participants. Aborts need no such record: a prepared transaction
// that no decision lists is presumed aborted, and the client's session makes sure that it cannot
// commit later.
type coordinator struct {
	store    *store
	sessions *sessionTable
	executor *executor

	// decisions maps the log index of a CmdCommit to the prepared transactions that their
	// participants may not have committed yet.
	decisions map[uint64][]PreparedRef
}

func newCoordinator(store *store, sessions *sessionTable, executor *executor) *coordinator {
	return &coordinator{store: store, sessions: sessions, executor: executor, decisions: map[uint64][]PreparedRef{}}
}

func (co *coordinator) load() error {
	err := co.store.eachRecord(kindDecision, func(r record) error {
		if err := r.checkDecision(co.store.meta.index); err != nil {
			return damagef("%w", err)
		}
		refs := canon.NewReader(r.value)
		co.decisions[binary.BigEndian.Uint64(r.rest)] = decodeRefs(&refs)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the commit decisions: %w", err)
	}
	return nil
}

// commit executes CmdCommit, the entry that decides a transaction (MACH-16).
func (co *coordinator) commit(c *Command, res *Result) error {
	if c.Txn.Attempt.Term != res.Term {
		res.Status = StatusSuperseded
		return nil
	}
	if err := co.sessions.runOnce(c, res, co); err != nil || res.Status != StatusOK || res.Duplicate || len(c.Txn.Refs) == 0 {
		return err
	}
	co.setDecision(res.Index, c.Txn.Refs)
	return nil
}

// execute executes the coordinator partition's own part of a transaction, unless the command is a
// decision to abort, and appends the participants' results to its own.
func (co *coordinator) execute(c *Command, res *Result) error {
	if c.Txn.Status != StatusOK {
		res.Status = c.Txn.Status
		res.Ops = make([]OpResult, len(c.Ops))
	} else if err := co.executor.execute(c, res); err != nil || res.Status == StatusBlocked || res.Ops == nil {
		return err
	}
	others := c.Txn.Results
	if res.Status != StatusOK && c.Txn.Status == StatusOK {
		others = make([]OpResult, len(others)) // the participants will abort, so their results are void
	}
	res.Ops = slices.Concat(res.Ops, others)
	return nil
}

// queryDecision executes CmdQueryDecision. If a decision lists the prepared transaction, the result
// is StatusOK, with the decision's index as ResultIndex. Otherwise it is StatusAborted, which is
// final: the transaction's sequence number has either been used already, or is consumed now.
func (co *coordinator) queryDecision(c *Command, res *Result) {
	ref := c.Txn.Refs[0]
	for index, refs := range co.decisions { // at most one matches, so the order does not matter
		if indexOfRef(refs, ref) >= 0 {
			res.ResultIndex = index
			return
		}
	}
	res.Status = StatusAborted
	if co.sessions.consume(c.Session, c.Seq, res) {
		co.store.hasher.add(hashAborted, c.Session, c.Seq)
	}
}

// forget executes CmdForget.
func (co *coordinator) forget(c *Command) {
	for _, ref := range c.Txn.Refs {
		refs := co.decisions[ref.Decision]
		if i := indexOfRef(refs, ref); i >= 0 {
			co.setDecision(ref.Decision, slices.Delete(refs, i, i+1))
		}
	}
}

// setDecision stores the decision of the entry at index, or deletes it if refs is empty.
func (co *coordinator) setDecision(index uint64, refs []PreparedRef) {
	key := co.store.keys.indexed(nil, kindDecision, index)
	if len(refs) == 0 {
		delete(co.decisions, index)
		co.store.deleteRecord(key)
	} else {
		co.decisions[index] = refs
		co.store.setRecord(key, appendRefs(nil, refs))
	}
	co.store.hasher.add(hashDecision, index, uint64(len(refs)))
}

// list returns the prepared transactions that the decisions list, in log order of the decisions.
func (co *coordinator) list() (all []PreparedRef) {
	for _, index := range slices.Sorted(maps.Keys(co.decisions)) {
		for _, ref := range co.decisions[index] {
			ref.Decision = index
			all = append(all, ref)
		}
	}
	return all
}

// indexOfRef returns the position in refs of the prepared transaction that ref identifies, or -1.
func indexOfRef(refs []PreparedRef, ref PreparedRef) int {
	return slices.IndexFunc(refs, func(r PreparedRef) bool { return r.Group == ref.Group && r.Index == ref.Index })
}
