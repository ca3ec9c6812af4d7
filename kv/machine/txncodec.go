package machine

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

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
	return appendResult(appendRefs(dst, t.Refs), &Result{Status: t.Status, Ops: t.Results}, 0)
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
	if err := decodeResult(&res, r.Rest(), 0); err != nil {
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
	for range readCount(r) {
		refs = append(refs, PreparedRef{Group: raft.GroupID(r.Uvarint()), Index: r.Uvarint(), Decision: r.Uvarint()})
	}
	return refs
}

// size estimates the memory that the command's operations take in a prepared transaction.
func (c *Command) size() (n int) {
	for i := range c.Ops {
		n += 200 + 2*len(c.Ops[i].Key) + len(c.Ops[i].Value)
		if args := c.Ops[i].RangeArgs; args != nil {
			n += 2 * len(args.To)
		}
	}
	return n
}

// cloneOps copies evaluated operations so that they can outlive the log entry. It leaves out the
// conditions and everything else that is not needed to apply them or to hold their locks.
func cloneOps(ops []kvop.Op) []kvop.Op {
	out := make([]kvop.Op, len(ops))
	for i := range ops {
		op := &ops[i]
		out[i] = kvop.Op{Kind: op.Kind, Expiry: op.Expiry, Key: bytes.Clone(op.Key), Value: bytes.Clone(op.Value), Delta: op.Delta, TTL: op.TTL, Lease: op.Lease}
		if op.RangeArgs != nil {
			out[i].RangeArgs = &kvop.RangeArgs{To: bytes.Clone(op.RangeArgs.To)}
		}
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

// appendPrepared appends the record of a prepared transaction: its evaluated command, followed by
// its results. version is the version of its writes.
func appendPrepared(dst []byte, c *Command, res *Result, version uint64) []byte {
	return appendResult(canon.AppendString(dst, AppendCommand(nil, c)), res, version)
}

func decodePrepared(index, version uint64, record []byte) (*prepared, error) {
	r := canon.NewReader(record)
	c, err := DecodeCommand(readBytes(&r))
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
	if err := decodeResult(&res, r.Rest(), version); err != nil {
		return nil, err
	}
	if len(res.Ops) != len(c.Ops) {
		return nil, errors.New("the number of results differs from the number of operations")
	}
	return newPrepared(index, &c, res.Ops), nil
}

// newPrepared returns the prepared transaction of an evaluated CmdPrepare. It shares no memory with
// its arguments.
func newPrepared(index uint64, c *Command, results []OpResult) *prepared {
	return &prepared{
		index: index, id: TxnID{c.Txn.Coordinator, c.Session, c.Seq}, attempt: c.Txn.Attempt,
		evaluated: evaluated{ops: cloneOps(c.Ops), results: cloneResults(results)},
		size:      c.size(), readBytes: valueBytes(results),
	}
}
