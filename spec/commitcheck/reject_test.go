package commitcheck

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/spec"
)

func votes(parts ...machine.PreparedRef) []machine.PreparedRef { return parts }

// rejected has faulty executions, by the step and guard that must reject them. A remark may follow
// after a space.
var rejected = map[string]func(r *rig){
	"EnterTerm/terms-increase": func(r *rig) {
		r.elect()
		r.tamper = func(e *machine.AppliedEntry) { e.Result.Term = 1 }
		r.apply(coordinatorID, plain(get("x")))
	},
	"StartAttempt/earlier-terms-applied":            func(r *rig) { r.PrepareSent(r.id, newTerm) },
	"StartAttempt/not-committed":                    func(r *rig) { r.commit(first); r.elect(); r.PrepareSent(r.id, newTerm) },
	"StartAttempt/no-commit-in-doubt":               func(r *rig) { r.propose(first); r.PrepareSent(r.id, second) },
	"StartAttempt/attempts-increase":                func(r *rig) { r.PrepareSent(r.id, second); r.PrepareSent(r.id, first) },
	"AnswerCommitted/is-committed":                  func(r *rig) { r.propose(first); r.AnsweredCommitted(r.id, 0) },
	"AnswerCommitted/is-committed by another entry": func(r *rig) { r.AnsweredCommitted(r.id, r.commit(first).Decision-1) },
	"AnswerAborted/is-aborted":                      func(r *rig) { r.prepare(first); r.AnsweredAborted(r.id) },
	"AnswerAborted/is-aborted after a commit":       func(r *rig) { r.commit(first); r.AnsweredAborted(r.id) },
	"ListPart/one-instant with a decision but no part": func(r *rig) {
		early := r.cutView(participantID)
		r.commit(first)
		r.list(r.cutView(coordinatorID), early)
	},
	"ListPart/one-instant with a write but no decision": func(r *rig) {
		early := r.cutView(coordinatorID)
		r.complete(r.commit(first))
		r.list(early, r.cutView(participantID))
	},
	"ListPart/one-instant with neither a record nor a write": func(r *rig) {
		part := r.commit(first)
		early := r.cutView(participantID)
		r.complete(part)
		r.list(r.cutView(coordinatorID), early)
	},
	"ListPart/merges-recorded-parts but omits one": func(r *rig) {
		r.commit(first)
		cut := r.cut()
		r.Listed(cut, cut[1], kvop.Range{}, nil)
	},
	"ListPart/merges-recorded-parts and an undecided one": func(r *rig) {
		part := r.prepare(first)
		cut := r.cut()
		r.Listed(cut, cut[1], kvop.Range{}, []uint64{part.Index})
	},
	"State/tentative": func(r *rig) {
		early := r.cutView(participantID) // A cut of this view knows no prepared part.
		r.prepare(first)
		r.Listed(machine.Cut{early}, r.cutView(participantID), kvop.Range{}, nil)
	},
	"State/unchanged": func(r *rig) {
		index := r.apply(participantID, plain(put("a"))).Index
		r.apply(participantID, plain(put("ab")))
		r.RangeValidated(r.machines[participantID], kvop.PrefixRange([]byte("a")), index)
	},
	"ReadKey/not-write-locked in the validation of a list": func(r *rig) {
		r.RangeValidated(r.machines[participantID], kvop.Range{}, r.prepare(first).Index)
	},
	"Prepare/keys-not-write-locked": func(r *rig) {
		r.prepare(first)
		r.tamper = succeed
		r.deliverPrepare(2, first, get("w"))
	},
	"Prepare/written-keys-not-locked": func(r *rig) {
		r.prepare(first)
		r.tamper = succeed
		r.deliverPrepare(2, first, put("r"))
	},
	"Prepare/keys-not-write-locked in a checked range": func(r *rig) {
		r.prepare(first)
		r.tamper = succeed
		r.deliverPrepare(2, first, emptyRange("v", ""))
	},
	"Prepare/written-keys-not-locked by a range": func(r *rig) {
		r.deliverPrepare(1, first, emptyRange("a", "c"))
		r.tamper = succeed
		r.deliverPrepare(2, first, put("b"))
	},
	"WriteKey/not-locked by a range": func(r *rig) {
		r.deliverPrepare(1, first, emptyRange("a", "c"))
		r.apply(participantID, plain(put("c")))
		require.Empty(r.t, r.rejections)
		r.tamper = alsoWrite("a")
		r.apply(participantID, plain(put("d")))
	},
	"ReadKey/not-write-locked in a range of a command": func(r *rig) {
		r.prepare(first)
		r.apply(participantID, plain(emptyRange("a", "w")))
		require.Empty(r.t, r.rejections)
		r.tamper = succeed
		r.apply(participantID, plain(emptyRange("a", "x")))
	},
	"ReadKey/not-write-locked in a range of a read": func(r *rig) {
		r.prepare(first)
		r.RangeRead(r.machines[participantID], kvop.Range{From: []byte("w")})
	},
	"ReplacePrepared/requested": func(r *rig) { r.prepare(first); r.deliverPrepare(r.id.Seq, second, put("w")) },
	"ReplacePrepared/later-attempt": func(r *rig) {
		r.prepare(first)
		r.tamper = func(e *machine.AppliedEntry) { e.Command.Txn.Attempt = first }
		r.prepare(second)
	},
	"ReceiveVote/preparing": func(r *rig) {
		part := r.prepare(first)
		r.AbortSent(r.id, first)
		r.CommitProposed(r.id, first, votes(part))
	},
	"ReceiveVote/vote-sent": func(r *rig) {
		r.PrepareSent(r.id, first)
		r.CommitProposed(r.id, first, votes(machine.PreparedRef{Group: participantID, Index: 1}))
	},
	"ReceiveVote/same-attempt": func(r *rig) {
		part := r.prepare(first)
		r.PrepareSent(r.id, second)
		r.CommitProposed(r.id, second, votes(part))
	},
	"ProposeCommit/preparing": func(r *rig) { r.CommitProposed(r.id, first, nil) },
	"ProposeCommit/current-attempt": func(r *rig) {
		part := r.prepare(first)
		r.PrepareSent(r.id, second)
		r.CommitProposed(r.id, first, votes(part))
	},
	"ProposeCommit/all-voted": func(r *rig) { r.prepare(first); r.CommitProposed(r.id, first, nil) },
	"Commit/undecided after an abort": func(r *rig) {
		part := r.propose(first)
		r.query(r.id.Seq, part)
		r.tamper = succeed
		r.decide(first, machine.StatusOK, part)
	},
	"Commit/undecided for a repetition that writes": func(r *rig) {
		part := r.commit(first)
		r.tamper = alsoWrite("h")
		r.decide(first, machine.StatusOK, part)
	},
	"Commit/proposed": func(r *rig) {
		part := r.propose(first)
		r.CommitDropped(r.id, first, replica.NotLeader)
		r.decide(first, machine.StatusOK, part)
	},
	"Commit/own-term": func(r *rig) {
		part := r.propose(first)
		r.elect()
		r.tamper = succeed
		r.decide(first, machine.StatusOK, part)
	},
	"LearnCommitFailed/proposed":     func(r *rig) { r.CommitDropped(r.id, first, replica.Overloaded) },
	"LearnCommitFailed/not-executed": func(r *rig) { r.commit(first); r.CommitDropped(r.id, first, replica.NotLeader) },

	"SendCommit/named-by-decision before the commit": func(r *rig) { r.CommitSent(r.propose(first)) },
	"SendCommit/named-by-decision for a late part":   func(r *rig) { r.complete(r.commit(first)); r.CommitSent(r.prepare(first)) },
	"CommitPrepared/commit-sent":                     func(r *rig) { r.finish(r.commit(first)) },
	"AcknowledgeCommit/commit-sent":                  func(r *rig) { r.CommitAcknowledged(r.commit(first)) },
	"AcknowledgeCommit/no-longer-prepared": func(r *rig) {
		part := r.commit(first)
		r.CommitSent(part)
		r.CommitAcknowledged(part)
	},
	"Forget/acknowledged": func(r *rig) { r.forget(r.commit(first)) },
	"SendAbort/no-commit-in-doubt": func(r *rig) {
		r.propose(first)
		r.CommitDropped(r.id, first, replica.Unknown)
		r.AbortSent(r.id, first)
	},
	"RejectQuery/decided": func(r *rig) { r.query(r.id.Seq+1, r.prepare(first)) },
	"RejectQuery/not-recorded": func(r *rig) {
		part := r.commit(first)
		r.tamper = func(e *machine.AppliedEntry) { e.Result.Status = machine.StatusAborted }
		r.query(r.id.Seq, part)
	},
	"SendAbortPart/query-rejected":                func(r *rig) { r.AbortPartSent(r.prepare(first)) },
	"AbortPrepared/abort-sent without a message":  func(r *rig) { r.drop(first, r.prepare(first).Index) },
	"AbortPrepared/abort-sent for an old attempt": func(r *rig) { r.prepare(first); r.AbortSent(r.id, first); r.drop(first, r.prepare(second).Index) },

	"WriteKey/not-locked":                   func(r *rig) { r.prepare(first); r.tamper = alsoWrite("r"); r.apply(participantID, plain(put("k"))) },
	"ReadKey/not-write-locked in a command": func(r *rig) { r.prepare(first); r.tamper = succeed; r.apply(participantID, plain(get("w"))) },
	"ReadKey/not-write-locked in a read":    func(r *rig) { r.prepare(first); r.KeyRead(r.machines[participantID], []byte("w")) },
	"ReadKey/not-write-locked in a scan":    func(r *rig) { r.prepare(first); r.PrefixRead(r.machines[participantID], nil) },
	"ReadPartition/nothing-prepared":        func(r *rig) { r.prepare(first); r.view(participantID) },

	"State/participants":        func(r *rig) { r.Began(r.id, []txn.Part{{Group: participantID + 1}}) },
	"State/writes by a prepare": func(r *rig) { r.tamper = alsoWrite("w"); r.prepare(first) },
	"State/writes that are missing": func(r *rig) {
		part := r.commit(first)
		r.CommitSent(part)
		r.tamper = func(e *machine.AppliedEntry) { e.Written = nil }
		r.finish(part)
	},
	"State/decisions": func(r *rig) { r.propose(first); r.decide(first, machine.StatusOK) },
	"State/locks": func(r *rig) {
		r.tamper = func(e *machine.AppliedEntry) { e.Command.Ops[0].Key = []byte("unlocked") }
		r.prepare(first)
	},
	"State/prepared-parts without a step": func(r *rig) {
		r.tamper = func(e *machine.AppliedEntry) { e.Result.Status = machine.StatusBlocked }
		r.prepare(first)
	},
	"State/prepared-parts of a replica that restarts": func(r *rig) {
		r.prepare(first)
		m, other := r.newReplica(participantID), r.logs[participantID][1]
		other.Data = nil
		r.replay(m, r.logs[participantID][0], other)
		m.Observe(r)
	},
	"State/applied-index": func(r *rig) {
		m, next := r.newReplica(participantID), r.logs[participantID][0]
		next.Index++
		r.replay(m, r.logs[participantID][0], next)
		m.Observe(r)
	},
}

// Goal: CCHK-1, CCHK-2 and CCHK-3, each fault is reported once, with the name of the rule that it
// breaks.
func TestFaultsAreRejectedByTheirGuard(t *testing.T) {
	for name, run := range rejected {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			run(r)
			r.CommitSent(machine.PreparedRef{Group: participantID, Index: 99}) // a second fault
			require.Len(t, r.rejections, 1)
			want, _, _ := strings.Cut(name, " ")
			require.Equal(t, want, r.rejections[0].Rule, r.rejections[0].Message)
		})
	}
}

// Goal: each guard has a case above, unless the checker takes the step only when the guard holds.
func TestEveryGuardHasAFault(t *testing.T) {
	covered := map[string]bool{"Prepare/new-entry": true, "Abort/undecided": true, "CommitPrepared/still-prepared": true}
	for name := range rejected {
		guard, _, _ := strings.Cut(name, " ")
		covered[guard] = true
	}
	for _, step := range spec.Commit().Steps {
		for _, guard := range step.Guards {
			require.True(t, covered[step.Name+"/"+guard.Name], "no fault breaks guard %s of step %s", guard.Name, step.Name)
		}
	}
}

// Goal: a message names the partition, the entry, the key and the transaction that holds its lock.
func TestARejectionSaysWhereToLook(t *testing.T) {
	r := newRig(t)
	rejected["WriteKey/not-locked"](r)
	require.Equal(t, []Rejection{{
		Rule: "WriteKey/not-locked", Partition: participantID,
		Message: `partition 2 at entry 3, key "r" (locked by entry 2 for ` + r.transaction(r.id).String() +
			`): guard not-locked of step WriteKey does not hold (spec/commit.spec)`,
	}}, r.rejections)
}
