package placement

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// maxOps is the limit of operations in one command (machine.DefaultLimits).
const maxOps = 128

// TxnOp writes one record, if it still has the version at which it was read.
type TxnOp struct {
	Key, Value []byte
	// IfVersion is the version that the key must have; 0 means that it must not exist.
	IfVersion uint64
}

// Txn is an atomic, conditional change of the records. Its first op always writes the cluster
// record, so that of all transactions based on the same State only one takes effect, once
// (PLACE-1). An empty Txn changes nothing.
type Txn struct {
	Ops []TxnOp
	// Notes describe the changes and their reasons, for logs.
	Notes []string
}

// Empty reports whether there is nothing to change.
func (t *Txn) Empty() bool { return len(t.Ops) == 0 }

// MachineOps returns the transaction as the operations of one command (machine.CmdApply).
func (t *Txn) MachineOps() []kvop.Op {
	ops := make([]kvop.Op, len(t.Ops))
	for i, op := range t.Ops {
		ops[i] = kvop.Op{Kind: kvop.Put, Key: op.Key, Value: op.Value, Cond: kvop.CondAbsent}
		if op.IfVersion != 0 {
			ops[i].Cond, ops[i].CondVersion = kvop.CondVersion, op.IfVersion
		}
	}
	return ops
}

// change begins a transaction that is based on this State.
func (s *State) change(c Cluster) *Txn {
	return &Txn{Ops: []TxnOp{{Key: []byte(clusterKey), Value: AppendCluster(nil, &c), IfVersion: s.Version}}}
}

// Rewrite returns the transactions that write all records to an empty metadata group. The last
// transaction writes the cluster record, which makes the others valid. Only a stopped node may hold
// an incomplete set.
func (s *State) Rewrite() []Txn {
	ops := make([]TxnOp, 0, len(s.Nodes)+len(s.Partitions)+1)
	for i := range s.Nodes {
		ops = append(ops, TxnOp{Key: s.Nodes[i].key(), Value: AppendNode(nil, &s.Nodes[i])})
	}
	for i := range s.Partitions {
		ops = append(ops, TxnOp{Key: s.Partitions[i].key(), Value: AppendPartition(nil, &s.Partitions[i])})
	}
	if s.Users != nil {
		ops = append(ops, TxnOp{Key: []byte(usersKey), Value: users.Append(nil, s.Users)})
	}
	ops = append(ops, TxnOp{Key: []byte(clusterKey), Value: AppendCluster(nil, &s.Cluster)})
	var txns []Txn
	for part := range slices.Chunk(ops, maxOps) {
		txns = append(txns, Txn{Ops: part})
	}
	return txns
}

func (t *Txn) full() bool { return len(t.Ops) == maxOps }

func (t *Txn) putNode(n Node, note string) {
	t.put(TxnOp{Key: n.key(), Value: AppendNode(nil, &n), IfVersion: n.Version}, note)
}

func (t *Txn) putPartition(p Partition, note string) {
	t.put(TxnOp{Key: p.key(), Value: AppendPartition(nil, &p), IfVersion: p.Version}, note)
}

func (t *Txn) put(op TxnOp, note string) {
	if t.full() {
		panic("placement: PLACE-1: a transaction has more operations than a command can have")
	}
	t.Ops = append(t.Ops, op)
	t.Notes = append(t.Notes, note)
}

// with returns a copy of the record with another target, under the next epoch (PLACE-3).
func (p *Partition) with(replicas []uint64) Partition {
	next := *p
	next.Epoch++
	next.Replicas = slices.Clone(replicas)
	return next
}
