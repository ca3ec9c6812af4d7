package commitcheck

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/spec/interp"
)

func (c *Checker) aboutAttempt(id machine.TxnID, attempt machine.Attempt) subject {
	return subject{partition: id.Coordinator, txn: c.transaction(id), attempt: attempt}
}

// Began implements txn.Observer. The specification assumes that a retry has the participants of the
// first request, so that is checked here.
func (c *Checker) Began(id machine.TxnID, participants []txn.Part) {
	groups := make([]interp.Value, len(participants))
	for i, p := range participants {
		groups[i] = interp.Value(p.Group)
	}
	slices.Sort(groups)
	t := c.transaction(id)
	if t.participants == nil {
		t.participants = groups
	} else if !slices.Equal(t.participants, groups) {
		c.reject("State/participants", subject{partition: id.Coordinator, txn: t}, "a retry has other participants than the first request")
	}
}

// PrepareSent implements txn.Observer. The first request of an attempt starts it.
func (c *Checker) PrepareSent(id machine.TxnID, attempt machine.Attempt) {
	about, a := c.aboutAttempt(id, attempt), attemptValue(attempt)
	if t := about.txn; c.state.Get(c.program.phase, t.value, a) == c.program.notStarted {
		c.take(startAttempt, about, t.value, a)
		t.latest = max(t.latest, a)
	}
}

// CommitProposed implements txn.Observer. The votes that a coordinator has counted are those that
// its proposal names.
func (c *Checker) CommitProposed(id machine.TxnID, attempt machine.Attempt, votes []machine.PreparedRef) {
	about, a := c.aboutAttempt(id, attempt), attemptValue(attempt)
	for _, ref := range votes {
		vote := about
		vote.part = entryValue(ref.Group, ref.Index)
		c.take(receiveVote, vote, about.txn.value, a, vote.part)
	}
	c.take(proposeCommit, about, about.txn.value, a)
}

// CommitApplied implements txn.Observer.
func (c *Checker) CommitApplied(id machine.TxnID, attempt machine.Attempt, res *machine.Result) {
	if res.Status != machine.StatusOK || res.Duplicate {
		c.commitFailed(id, attempt)
	}
}

// CommitDropped implements txn.Observer.
func (c *Checker) CommitDropped(id machine.TxnID, attempt machine.Attempt, why replica.Drop) {
	if why != replica.Unknown {
		c.commitFailed(id, attempt)
	}
}

func (c *Checker) commitFailed(id machine.TxnID, attempt machine.Attempt) {
	about := c.aboutAttempt(id, attempt)
	c.take(learnCommitFailed, about, about.txn.value, attemptValue(attempt))
}

// AbortSent implements txn.Observer.
func (c *Checker) AbortSent(id machine.TxnID, attempt machine.Attempt) {
	about := c.aboutAttempt(id, attempt)
	c.take(sendAbort, about, about.txn.value, attemptValue(attempt), about.txn.latest)
}

// CommitSent implements txn.Observer.
func (c *Checker) CommitSent(part machine.PreparedRef) { c.takeForPart(sendCommit, part) }

// CommitAcknowledged implements txn.Observer.
func (c *Checker) CommitAcknowledged(part machine.PreparedRef) {
	c.takeForPart(acknowledgeCommit, part)
}

// AbortPartSent implements txn.Observer.
func (c *Checker) AbortPartSent(part machine.PreparedRef) { c.takeForPart(sendAbortPart, part) }

func (c *Checker) takeForPart(s step, ref machine.PreparedRef) {
	entry := entryValue(ref.Group, ref.Index)
	c.take(s, subject{partition: ref.Group, part: entry}, entry)
}

// AnsweredCommitted reports that a client is told that the entry at index has committed its
// transaction. A transaction within one partition takes no step.
func (c *Checker) AnsweredCommitted(id machine.TxnID, index uint64) {
	if t := c.byID[id]; t != nil && t.participants != nil {
		c.take(answerCommitted, subject{partition: id.Coordinator, index: index, txn: t}, t.value, interp.Value(index))
	}
}

// AnsweredAborted reports that a client is told that a condition of its transaction has failed, or
// that the transaction was aborted. A transaction within one partition takes no step.
func (c *Checker) AnsweredAborted(id machine.TxnID) {
	if t := c.byID[id]; t != nil && t.participants != nil {
		c.take(answerAborted, subject{partition: id.Coordinator, txn: t}, t.value)
	}
}
