package partitioncheck_test

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/partitioncheck"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

var program = partitioncheck.Compile()

const (
	session = 77
	key     = "k"
)

// rig reports whatever a test asks for, also what no correct node would do. Its group has one
// voter, which leads term 1, and a learner.
type rig struct {
	*partitioncheck.Partition
	leader, learner *partitioncheck.Replica
	rejections      []*raftcheck.Rejection

	log    []raft.Entry
	writes uint64
	reads  uint64
	// history has what the leader has applied.
	history []*machine.AppliedEntry
}

// newRig returns a partition whose first entry has opened the session.
func newRig() *rig {
	r := &rig{}
	r.Partition = partitioncheck.New(program, func(x *raftcheck.Rejection) { r.rejections = append(r.rejections, x) })
	r.leader, r.learner = r.Replica(1), r.Replica(2)
	for _, replica := range []*partitioncheck.Replica{r.leader, r.learner} {
		replica.Observe(raft.Event{Kind: raft.EventStart, Config: &raft.Config{Voters: []raft.ReplicaID{1}}, Restored: &raft.Restored{}})
		replica.Observe(raft.Event{Kind: raft.EventFollow, Term: 1})
	}
	r.leader.Observe(raft.Event{Kind: raft.EventCampaign})
	r.sync(raft.Candidate, 0)
	r.leader.Observe(raft.Event{Kind: raft.EventLead, Quorum: []raft.ReplicaID{1}})
	r.execute(nil, machine.AppliedEntry{Result: machine.Result{Session: session}})
	return r
}

func (r *rig) last() uint64 { return uint64(len(r.log)) }

func (r *rig) output(role raft.Role, commit uint64, e raft.Event) {
	e.Kind, e.Term = raft.EventOutput, 1
	e.State = raft.ObservedState{Role: role, Vote: 1, LastIndex: r.last(), LastTerm: min(r.last(), 1), Commit: commit}
	r.leader.Observe(e)
}

func (r *rig) sync(role raft.Role, commit uint64) {
	r.writes++
	r.output(role, commit, raft.Event{Seq: r.writes})
	r.leader.Written(&raft.Persist{Seq: r.writes, State: raft.HardState{Term: 1, Vote: 1}, Entries: r.log})
}

// propose appends an entry for a request, or for the cluster if that is nil.
func (r *rig) propose(replica *partitioncheck.Replica, q *partitioncheck.Request) {
	r.log = append(r.log, raft.Entry{Index: r.last() + 1, Term: 1, Data: fmt.Append(nil, r.last())})
	replica.Proposing = func(int) *partitioncheck.Request { return q }
	replica.Observe(raft.Event{Kind: raft.EventPropose, Entries: r.log[r.last()-1:]})
}

func (r *rig) commit() {
	r.sync(raft.Leader, 0)
	r.leader.Observe(raft.Event{Kind: raft.EventCommit, Index: r.last(), Quorum: []raft.ReplicaID{1}})
}

// apply lets the leader apply its last entry with an effect.
func (r *rig) apply(e machine.AppliedEntry) {
	e.Entry = &r.log[r.last()-1]
	if e.Result.ResultIndex == 0 {
		e.Result.ResultIndex = r.last()
	}
	r.history = append(r.history, &e)
	r.leader.Apply(&e)
}

// execute proposes, commits and applies an entry, and returns its index.
func (r *rig) execute(q *partitioncheck.Request, e machine.AppliedEntry) uint64 {
	r.propose(r.leader, q)
	r.commit()
	r.apply(e)
	return r.last()
}

// replicate lets the learner commit the leader's log.
func (r *rig) replicate() {
	r.learner.Observe(raft.Event{Kind: raft.EventAppend, Entries: r.log})
	r.learner.Observe(raft.Event{Kind: raft.EventLearn, Index: r.last(), State: raft.ObservedState{Commit: r.last()}})
}

// grantedRead returns a read that has the last index as its read index.
func (r *rig) grantedRead() raftcheck.Read {
	read := r.leader.BeginRead()
	r.reads++
	r.leader.Observe(raft.Event{Kind: raft.EventRead, ReadID: r.reads})
	r.leader.Observe(raft.Event{Kind: raft.EventGrant, ReadIDs: []uint64{r.reads}, Index: r.last(), Quorum: []raft.ReplicaID{1}})
	r.output(raft.Leader, r.last(), raft.Event{Grants: []raft.ReadGrant{{ID: r.reads, Index: r.last()}}})
	return read
}

// arrive sends a request, which a node receives. Requests with one sequence number are retries.
func (r *rig) arrive(req *kvpb.Request) *partitioncheck.Request {
	q := r.OperationOf(req).Send(req)
	q.Receive()
	return q
}

func write(seq uint64, op *kvpb.Op) *kvpb.Request {
	op.Key = []byte(key)
	return &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Session: session, Seq: seq, Ops: []*kvpb.Op{op}}
}

func put(seq uint64, value string) *kvpb.Request {
	return write(seq, &kvpb.Op{Kind: kvpb.OpKind_PUT, Value: []byte(value)})
}

func erase(seq uint64) *kvpb.Request { return write(seq, &kvpb.Op{Kind: kvpb.OpKind_ERASE}) }

func swap(seq uint64, expected, value string) *kvpb.Request {
	return write(seq, &kvpb.Op{Kind: kvpb.OpKind_PUT, Value: []byte(value), Cond: kvpb.Condition_VALUE_IS, CondValue: []byte(expected)})
}

func get() *kvpb.Request {
	return &kvpb.Request{Kind: kvpb.RequestKind_READ, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte(key)}}}
}

// stores is the effect of a put.
func stores(value string) machine.AppliedEntry {
	return machine.AppliedEntry{
		Result:  machine.Result{Ops: []machine.OpResult{{Applied: true}}},
		Written: [][]byte{[]byte(key)}, Values: []machine.OpResult{{Found: true, Value: []byte(value)}},
	}
}

// deletes is the effect of a deletion.
func deletes(found bool) machine.AppliedEntry {
	return machine.AppliedEntry{
		Result:  machine.Result{Ops: []machine.OpResult{{Applied: true, Found: found}}},
		Written: [][]byte{[]byte(key)}, Values: []machine.OpResult{{}},
	}
}

// repeats is the effect of a retry of the put at an index.
func repeats(index uint64) machine.AppliedEntry {
	return machine.AppliedEntry{Result: machine.Result{Duplicate: true, ResultIndex: index, Ops: []machine.OpResult{{Applied: true}}}}
}

func skips(status machine.Status) machine.AppliedEntry {
	return machine.AppliedEntry{Result: machine.Result{Status: status}}
}

// stored is the response to the put at an index.
func stored(index uint64) *kvpb.Response {
	return &kvpb.Response{Code: kvpb.Code_OK, Index: index, Results: []*kvpb.OpResult{{Applied: true}}}
}

// found is the response to a get from the state at an index. An empty value is a missing key.
func found(index uint64, value string) *kvpb.Response {
	return &kvpb.Response{Code: kvpb.Code_OK, Index: index, Results: []*kvpb.OpResult{{Found: value != "", Value: []byte(value)}}}
}

var notLeader = &kvpb.Response{Code: kvpb.Code_NOT_LEADER}
