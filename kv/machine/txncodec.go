package machine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// ofTxn reports whether a kind of command belongs to transactions.
func (k CommandKind) ofTxn() bool { return k >= CmdPrepare && k <= CmdForget }

// hasOps reports whether a kind of command may have operations.
func (k CommandKind) hasOps() bool {
	return k == CmdApply || k == CmdRestore || k == CmdPrepare || k == CmdCommit
}

// KindOf returns the kind of an encoded command.
func KindOf(command []byte) CommandKind {
	if len(command) < 2 {
		return 0
	}
	return CommandKind(command[1])
}

func appendTxn(dst []byte, t *TxnPart) []byte {
	for _, v := range [...]uint64{uint64(t.Coordinator), t.Attempt.Term, t.Attempt.Count, t.Index} {
		dst = binary.AppendUvarint(dst, v)
	}
	return appendSaved(appendRefs(dst, t.Refs), &Result{Status: t.Status, Ops: t.Results}, 0)
}

func decodeTxn(r *canon.Reader) (*TxnPart, error) {
	t := &TxnPart{
		Coordinator: raft.GroupID(r.Uvarint()), Attempt: Attempt{Term: r.Uvarint(), Count: r.Uvarint()},
		Index: r.Uvarint(), Refs: decodeRefs(r),
	}
	if err := r.Err(); err != nil {
		return nil, err
	}
	var res Result
	if err := decodeSaved(&res, r.Rest(), 0); err != nil {
		return nil, err
	}
	t.Status, t.Results = res.Status, res.Ops
	return t, nil
}

func appendRefs(dst []byte, refs []PreparedRef) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(refs)))
	for _, x := range refs {
		dst = binary.AppendUvarint(dst, uint64(x.Group))
		dst = binary.AppendUvarint(dst, x.Index)
		dst = binary.AppendUvarint(dst, x.Decision)
	}
	return dst
}

func decodeRefs(r *canon.Reader) (refs []PreparedRef) {
	for range count(r) {
		refs = append(refs, PreparedRef{Group: raft.GroupID(r.Uvarint()), Index: r.Uvarint(), Decision: r.Uvarint()})
	}
	return refs
}

// size is about what the operations take in memory.
func (c *Command) size() (n int) {
	for i := range c.Ops {
		n += 200 + 2*len(c.Ops[i].Key) + len(c.Ops[i].Value)
	}
	return n
}

// cloneOps copies operations that outlive the log entry.
func cloneOps(ops []kvop.Op) []kvop.Op {
	out := make([]kvop.Op, len(ops))
	for i := range ops {
		op := &ops[i]
		out[i] = kvop.Op{Kind: op.Kind, Expiry: op.Expiry, Key: bytes.Clone(op.Key), Value: bytes.Clone(op.Value), Delta: op.Delta, TTL: op.TTL}
	}
	return out
}

func cloneResults(results []OpResult) []OpResult {
	out := make([]OpResult, len(results))
	for i := range results {
		out[i] = results[i]
		out[i].Value = bytes.Clone(out[i].Value)
	}
	return out
}

// appendPromise appends the record of a promise: its command, then its results. own is the version
// that it gives.
func appendPromise(dst []byte, c *Command, res *Result, own uint64) []byte {
	return appendSaved(canon.AppendString(dst, AppendCommand(nil, c)), res, own)
}

func decodePromise(index, own uint64, record []byte) (*promise, error) {
	r := canon.NewReader(record)
	c, err := DecodeCommand(text(&r))
	if err == nil {
		err = r.Err()
	}
	if err == nil && c.Kind != CmdPrepare {
		err = errKind
	}
	if err != nil {
		return nil, err
	}
	var res Result
	if err := decodeSaved(&res, r.Rest(), own); err != nil {
		return nil, err
	}
	if len(res.Ops) != len(c.Ops) {
		return nil, errors.New("it has not one result for each operation")
	}
	return &promise{
		index: index, id: TxnID{c.Txn.Coordinator, c.Session, c.Seq}, attempt: c.Txn.Attempt,
		ops: cloneOps(c.Ops), results: cloneResults(res.Ops), size: c.size(), readBytes: valueBytes(res.Ops),
	}, nil
}

// loadTxns reads the promises and decisions of an image.
func (m *Machine) loadTxns() error {
	m.txns = newTxns()
	var damaged error
	at := len(m.keys.key(nil, kindPromise))
	err := m.engine.Scan(m.keys.key(nil, kindPromise), m.keys.key(nil, kindDecision+1), func(key, value []byte) bool {
		r := record{kind: key[at-1] &^ imageBit, rest: key[at:], value: value}
		if damaged = r.checkTxn(m.meta.index, &m.restore); damaged != nil {
			damaged = damagef("%w", damaged)
			return false
		}
		index := binary.BigEndian.Uint64(r.rest)
		if r.kind == kindDecision {
			refs := canon.NewReader(value)
			m.txns.decisions[index] = decodeRefs(&refs)
			return true
		}
		p, _ := decodePromise(index, m.restore.version(index), value)
		m.txns.add(p)
		m.txns.releaseValues()
		return true
	})
	if err = errors.Join(err, damaged); err != nil {
		return fmt.Errorf("read the transactions: %w", err)
	}
	return nil
}

// checkTxn checks the record of a promise or a decision.
func (r *record) checkTxn(index uint64, restored *restore) error {
	if err := r.wantKey(8); err != nil {
		return err
	}
	at := binary.BigEndian.Uint64(r.rest)
	if at == 0 || at > index {
		return fmt.Errorf("entry %d has a part in a transaction, which is impossible in a state at entry %d", at, index)
	}
	if r.kind == kindPromise {
		if _, err := decodePromise(at, restored.version(at), r.value); err != nil {
			return fmt.Errorf("the promise of entry %d is damaged: %w", at, err)
		}
		return nil
	}
	refs := canon.NewReader(r.value)
	if n := len(decodeRefs(&refs)); n == 0 || refs.Done() != nil {
		return fmt.Errorf("the decision of entry %d is damaged", at)
	}
	return nil
}
