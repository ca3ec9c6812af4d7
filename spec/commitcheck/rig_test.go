package commitcheck

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	coordinatorID raft.GroupID = 1
	participantID raft.GroupID = 2
)

var (
	program = Compile()
	first   = machine.Attempt{Term: 1, Count: 1}
	second  = machine.Attempt{Term: 1, Count: 2}
	// newTerm is the first attempt of the next leader.
	newTerm = machine.Attempt{Term: 2, Count: 1}
)

// rig has real state machines for a coordinator partition and a participant, and one transaction
// that has begun. A test plays the coordinator.
type rig struct {
	*Checker
	t          *testing.T
	id         machine.TxnID
	machines   map[raft.GroupID]*machine.Machine
	logs       map[raft.GroupID][]raft.Entry
	term       uint64
	rejections []Rejection
	// tamper changes what the checker is told of the next entry, as a faulty machine would.
	tamper func(*machine.AppliedEntry)
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, machines: map[raft.GroupID]*machine.Machine{}, logs: map[raft.GroupID][]raft.Entry{}, term: 1}
	r.Checker = New(program, func(v Rejection) { r.rejections = append(r.rejections, v) })
	for _, g := range []raft.GroupID{coordinatorID, participantID} {
		r.machines[g] = r.newReplica(g)
		r.machines[g].Observe(r)
		r.apply(g, machine.Command{Kind: machine.CmdRaiseLevel, Seq: feature.MaxLevel, Session: 5})
	}
	r.id = machine.TxnID{Coordinator: coordinatorID, Session: r.apply(coordinatorID, machine.Command{Kind: machine.CmdOpenSession}).Session, Seq: 1}
	r.Began(r.id, []txn.Part{{Group: participantID}})
	return r
}

// newReplica returns an empty state machine without an observer.
func (r *rig) newReplica(g raft.GroupID) *machine.Machine {
	engine, err := memory.Open(storage.Files(vfs.NewMem()), "engine", memory.Options{})
	require.NoError(r.t, err)
	m, err := machine.Open(g, 1, engine, machine.DefaultLimits())
	require.NoError(r.t, err)
	return m
}

// replay applies entries to a replica in one batch.
func (r *rig) replay(m *machine.Machine, entries ...raft.Entry) []machine.Result {
	results, err := m.Apply(entries, nil)
	require.NoError(r.t, err)
	return results
}

// Applied implements machine.Observer.
func (r *rig) Applied(m *machine.Machine, e *machine.AppliedEntry) {
	if tamper := r.tamper; tamper != nil {
		r.tamper = nil
		tamper(e)
	}
	r.Checker.Applied(m, e)
}

// succeed is a tamper function: the machine has executed a command that it should have refused.
func succeed(e *machine.AppliedEntry) { e.Result.Status, e.Result.Duplicate = machine.StatusOK, false }

// alsoWrite returns a tamper function for an entry that writes one more key.
func alsoWrite(key string) func(*machine.AppliedEntry) {
	return func(e *machine.AppliedEntry) { e.Written = append(e.Written, []byte(key)) }
}

func (r *rig) apply(g raft.GroupID, c machine.Command) machine.Result {
	e := raft.Entry{Index: uint64(len(r.logs[g]) + 1), Term: r.term, Data: machine.AppendCommand(nil, &c)}
	r.logs[g] = append(r.logs[g], e)
	return r.replay(r.machines[g], e)[0]
}

func put(key string) kvop.Op {
	return kvop.Op{Kind: kvop.Put, Key: []byte(key), Value: []byte("v")}
}
func get(key string) kvop.Op { return kvop.Op{Kind: kvop.Get, Key: []byte(key)} }

// emptyRange checks that there are no keys from from up to to.
func emptyRange(from, to string) kvop.Op {
	return kvop.Op{Kind: kvop.CheckRange, Key: []byte(from), RangeArgs: &kvop.RangeArgs{To: []byte(to)}}
}

func plain(ops ...kvop.Op) machine.Command {
	return machine.Command{Kind: machine.CmdApply, Ops: ops}
}

// elect gives the coordinator partition a leader of the next term.
func (r *rig) elect() {
	r.term++
	r.apply(coordinatorID, plain(get("x")))
}

// deliverPrepare applies a prepare request of the transaction with the sequence number seq.
func (r *rig) deliverPrepare(seq uint64, a machine.Attempt, ops ...kvop.Op) machine.PreparedRef {
	res := r.apply(participantID, machine.Command{
		Kind: machine.CmdPrepare, Session: r.id.Session, Seq: seq, Ops: ops, Txn: &machine.TxnPart{Coordinator: coordinatorID, Attempt: a},
	})
	return machine.PreparedRef{Group: participantID, Index: res.ResultIndex}
}

// prepare starts an attempt, whose part reads the key "r" and writes the key "w".
func (r *rig) prepare(a machine.Attempt) machine.PreparedRef {
	r.PrepareSent(r.id, a)
	return r.deliverPrepare(r.id.Seq, a, get("r"), put("w"))
}

// propose prepares an attempt and proposes its commit.
func (r *rig) propose(a machine.Attempt) machine.PreparedRef {
	part := r.prepare(a)
	r.CommitProposed(r.id, a, []machine.PreparedRef{part})
	return part
}

// decide applies CmdCommit.
func (r *rig) decide(a machine.Attempt, status machine.Status, votes ...machine.PreparedRef) machine.Result {
	return r.apply(coordinatorID, machine.Command{
		Kind: machine.CmdCommit, Session: r.id.Session, Seq: r.id.Seq, Ops: []kvop.Op{put("h")},
		Txn: &machine.TxnPart{Attempt: a, Status: status, Refs: votes},
	})
}

// commit takes an attempt to its commit point.
func (r *rig) commit(a machine.Attempt) machine.PreparedRef {
	part := r.propose(a)
	res := r.decide(a, machine.StatusOK, part)
	r.CommitApplied(r.id, a, &res)
	part.Decision = res.Index
	return part
}

func (r *rig) finish(part machine.PreparedRef) {
	r.apply(participantID, machine.Command{Kind: machine.CmdCommitPrepared, Txn: &machine.TxnPart{Index: part.Index}})
}

func (r *rig) forget(part machine.PreparedRef) {
	r.apply(coordinatorID, machine.Command{Kind: machine.CmdForget, Txn: &machine.TxnPart{Refs: []machine.PreparedRef{part}}})
}

// complete runs the second phase for a committed part.
func (r *rig) complete(part machine.PreparedRef) {
	r.CommitSent(part)
	r.finish(part)
	r.CommitAcknowledged(part)
	r.forget(part)
}

// drop applies CmdAbortPrepared for the attempts up to a or, if index is not 0, for that part.
func (r *rig) drop(a machine.Attempt, index uint64) {
	r.apply(participantID, machine.Command{
		Kind: machine.CmdAbortPrepared, Session: r.id.Session, Seq: r.id.Seq, Txn: &machine.TxnPart{Coordinator: coordinatorID, Attempt: a, Index: index},
	})
}

// query applies CmdQueryDecision for a part of the transaction with the sequence number seq.
func (r *rig) query(seq uint64, part machine.PreparedRef) machine.Status {
	return r.apply(coordinatorID, machine.Command{
		Kind: machine.CmdQueryDecision, Session: r.id.Session, Seq: seq, Txn: &machine.TxnPart{Refs: []machine.PreparedRef{part}},
	}).Status
}

func (r *rig) view(g raft.GroupID) {
	v, err := r.machines[g].View()
	require.NoError(r.t, err)
	require.NoError(r.t, v.Close())
}

// cutView returns a view of a partition for a cut.
func (r *rig) cutView(g raft.GroupID) *machine.RangeView {
	v, err := r.machines[g].RangeView(1 << 10)
	require.NoError(r.t, err)
	r.t.Cleanup(func() { require.NoError(r.t, v.Close()) })
	return v
}

// cut returns the current state of both partitions.
func (r *rig) cut() machine.Cut {
	return machine.Cut{r.cutView(coordinatorID), r.cutView(participantID)}
}

// list reads all keys from the views of a cut.
func (r *rig) list(views ...*machine.RangeView) {
	_, _, err := machine.Cut(views).Page(machine.RangeQuery{Limit: 100, Bytes: 1 << 10})
	require.NoError(r.t, err)
}
