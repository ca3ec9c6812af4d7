package commitcheck

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// accepted has executions that the protocol allows, and how often each takes certain steps.
var accepted = []struct {
	name  string
	run   func(r *rig)
	steps map[string]int64
}{
	{"a commit with repeated messages", func(r *rig) {
		r.prepare(first)
		part := r.commit(first)
		r.complete(part)
		r.complete(part)
		r.view(participantID)
	}, map[string]int64{
		"EnterTerm": 2, "StartAttempt": 1, "Prepare": 1, "ReceiveVote": 1, "ProposeCommit": 1, "Commit": 1, "WriteKey": 1,
		"SendCommit": 2, "CommitPrepared": 1, "AcknowledgeCommit": 2, "Forget": 1, "ReadPartition": 1,
	}},
	{"a response to a commit, and its repetition", func(r *rig) {
		part := r.commit(first)
		r.AnsweredCommitted(r.id, part.Decision)
		r.complete(part)
		r.AnsweredCommitted(r.id, part.Decision)
		r.AnsweredCommitted(machine.TxnID{Coordinator: coordinatorID, Seq: 7}, 1) // within one partition
	}, map[string]int64{"AnswerCommitted": 2}},
	{"lists of each stage of a commit, which are read after its end", func(r *rig) {
		cuts := []machine.Cut{r.cut()}
		part := r.propose(first)
		cuts = append(cuts, r.cut(), r.cut()[1:])
		part.Decision = r.decide(first, machine.StatusOK, part).Index
		cuts = append(cuts, r.cut())
		r.CommitSent(part)
		r.finish(part)
		cuts = append(cuts, r.cut())
		r.complete(part)
		for _, cut := range append(cuts, r.cut()) {
			r.list(cut...)
		}
	}, map[string]int64{"ListPart": 4}},
	{"a list is validated on a replica that lacks a later write", func(r *rig) {
		index := r.apply(participantID, plain(put("a"))).Index
		r.apply(participantID, plain(put("z")))
		lagging := r.newReplica(participantID)
		r.replay(lagging, r.logs[participantID]...)
		r.apply(participantID, plain(put("a")))
		r.RangeValidated(lagging, kvop.PrefixRange([]byte("a")), index)
	}, nil},
	{"a decision to abort", func(r *rig) {
		r.prepare(first)
		r.decide(first, machine.StatusConditionFailed)
		r.AnsweredAborted(r.id)
		r.AbortSent(r.id, first)
		r.drop(first, 0)
	}, map[string]int64{"Abort": 1, "AnswerAborted": 1, "SendAbort": 1, "AbortPrepared": 1, "Commit": 0}},
	{"a refused commit, and a late abort of its attempt", func(r *rig) {
		r.propose(first)
		r.CommitDropped(r.id, first, replica.Overloaded)
		r.AbortSent(r.id, first)
		part := r.commit(second)
		r.drop(first, 0)
		r.complete(part)
	}, map[string]int64{"LearnCommitFailed": 1, "ReplacePrepared": 1, "AbortPrepared": 0, "CommitPrepared": 1}},
	{"a blocked commit leaves the transaction undecided", func(r *rig) {
		r.apply(coordinatorID, machine.Command{
			Kind: machine.CmdPrepare, Session: 9, Seq: 9, Ops: []kvop.Op{put("h")}, Txn: &machine.TxnPart{Coordinator: participantID, Attempt: first},
		})
		r.commit(first)
		r.prepare(second)
	}, map[string]int64{"LearnCommitFailed": 1, "Commit": 0, "Abort": 0, "StartAttempt": 2}},
	{"a new leader aborts an attempt that its predecessor left in doubt", func(r *rig) {
		old := r.propose(first)
		r.CommitDropped(r.id, first, replica.Unknown)
		r.elect()
		r.PrepareSent(r.id, newTerm)
		r.AbortSent(r.id, first)
		r.drop(first, 0)
		r.decide(first, machine.StatusOK, old)
		r.complete(r.commit(newTerm))
	}, map[string]int64{"LearnCommitFailed": 0, "AbortPrepared": 1, "Commit": 1, "CommitPrepared": 1}},
	{"a deposed coordinator proposes a commit after its successor has aborted the attempt", func(r *rig) {
		old := r.prepare(first)
		r.elect()
		r.PrepareSent(r.id, newTerm)
		r.AbortSent(r.id, first)
		r.CommitProposed(r.id, first, []machine.PreparedRef{old})
		r.drop(first, 0)
		r.complete(r.commit(newTerm))
	}, map[string]int64{"ProposeCommit": 2, "AbortPrepared": 1, "Commit": 1, "CommitPrepared": 1}},
	{"a deposed coordinator starts an attempt after the commit", func(r *rig) {
		r.elect()
		part := r.commit(newTerm)
		r.prepare(first)
		r.AbortSent(r.id, first)
		r.drop(first, 0)
		r.complete(part)
	}, map[string]int64{"StartAttempt": 2, "Prepare": 1, "CommitPrepared": 1}},
	{"a late prepare request after the end of the transaction", func(r *rig) {
		r.complete(r.commit(first))
		late := r.prepare(first)
		r.query(r.id.Seq, late)
		r.AbortPartSent(late)
		r.drop(machine.Attempt{}, late.Index)
	}, map[string]int64{"Prepare": 2, "RejectQuery": 1, "SendAbortPart": 1, "AbortPrepared": 1, "Abort": 0}},
	{"a query after the end of the session", func(r *rig) {
		part := r.prepare(first)
		r.apply(coordinatorID, machine.Command{Kind: machine.CmdCloseSession, Session: r.id.Session})
		r.query(r.id.Seq, part)
	}, map[string]int64{"Abort": 1, "RejectQuery": 1}},
	{"reads and writes beside a prepared part", func(r *rig) {
		r.prepare(first)
		r.deliverPrepare(2, first, get("r"))
		r.apply(participantID, plain(get("r"), put("other")))
		r.apply(participantID, plain(put("r"))) // blocked
		r.apply(coordinatorID, plain(put("w")))
		r.KeyRead(r.machines[participantID], []byte("r"))
		r.PrefixRead(r.machines[participantID], []byte("r"))
	}, map[string]int64{"Prepare": 2, "WriteKey": 2, "ReadKey": 4}},
	{"a key expires in the batch that wrote it", func(r *rig) {
		r.machines[participantID] = r.newReplica(participantID) // without an observer, so that the batch comes first
		r.replay(r.machines[participantID], r.logs[participantID]...)
		r.apply(participantID, plain(kvop.Op{Kind: kvop.LeasedPut, Key: []byte("k"), TTL: time.Millisecond}))
		r.apply(participantID, machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)})
		r.apply(participantID, machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)})
		m := r.newReplica(participantID)
		m.Observe(r)
		r.replay(m, r.logs[participantID]...)
	}, map[string]int64{"WriteKey": 2}},
	{"a replica that lags reads a key, and catches up", func(r *rig) {
		lagging := r.newReplica(participantID)
		lagging.Observe(r)
		part := r.commit(first)
		r.KeyRead(lagging, []byte("w"))
		r.complete(part)
		r.replay(lagging, r.logs[participantID]...)
	}, map[string]int64{"ReadKey": 0, "Prepare": 1, "CommitPrepared": 1}},
}

// Goal: the checker accepts what the protocol allows, and can take every step of the specification.
func TestLegalExecutionsAreAccepted(t *testing.T) {
	taken := map[string]bool{}
	for _, c := range accepted {
		r := newRig(t)
		c.run(r)
		require.Empty(t, r.rejections, c.name)
		counts := maps.Collect(r.Taken())
		for step, want := range c.steps {
			require.Equal(t, want, counts[step], "%s: step %s", c.name, step)
			taken[step] = taken[step] || want > 0
		}
	}
	for _, step := range program.code.Steps() {
		require.True(t, taken[step.Name()], "no case takes step %s", step.Name())
	}
}

// Goal: the solvers and the checker mean the same by the background functions. Method: evaluate
// each axiom on attempts at the edges of their encoding, which must also keep their order.
func TestAxiomsHoldForTheBackground(t *testing.T) {
	var attempts []machine.Attempt
	var values []interp.Value
	for _, term := range []uint64{0, 1, 2, 1<<31 - 1} {
		for _, count := range []uint64{0, 1, 2, 1<<countBits - 1} {
			a := machine.Attempt{Term: term, Count: count}
			attempts, values = append(attempts, a), append(values, attemptValue(a))
		}
	}
	background := newRig(t).background()
	for i, a := range attempts {
		require.EqualValues(t, a.Term, background.Functions["termOf"](values[i], 0, 0))
		for j, b := range attempts {
			require.Equal(t, a.Before(b), values[i] < values[j])
		}
	}
	s := spec.Commit()
	require.NotEmpty(t, s.Axioms)
	for _, axiom := range s.Axioms {
		holds, err := interp.Holds(s, axiom.Name, background, map[string][]interp.Value{"Int": values})
		require.NoError(t, err)
		require.True(t, holds, axiom.Name)
	}
}

// Goal: the condition of an operation on a lease is a read of its key (MACH-17). Method: a
// committed part has not written that key yet.
func TestAConditionalLeaseOperationWaitsForACommittedWrite(t *testing.T) {
	r := newRig(t)
	r.commit(first)
	res := r.apply(participantID, plain(kvop.Op{Kind: kvop.RevokeLease, Key: []byte("w"), Lease: kvop.LeaseBit, Cond: kvop.CondAbsent}, put("k")))
	r.requireAccepted()
	require.Equal(t, machine.StatusBlocked, res.Status)
}
