package txn

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// A transaction is heavy if it reads large values, which is only known once its first attempt has
// begun. A heavy transaction that exceeds the memory limit of its coordinator or of a participant
// aborts its attempt and retries. If all heavy transactions retried at once, they would keep taking
// memory from each other and none would complete, so only a few are admitted at a time (TPC-8).
// The others try again after heavyBackoff.
const heavyBackoff = 20 * time.Millisecond

// readMemory accounts for the values that participants have read and that the coordinators of a
// node hold in memory, and admits heavy transactions.
type readMemory struct {
	limits *Limits
	// heavy contains the undecided heavy transactions. An entry outlives its coordination, because
	// the client may retry the request.
	heavy map[machine.TxnID]bool
	// held and admitted are the totals of readUsage over all transactions.
	held, admitted int
}

// readUsage is one transaction's share of a readMemory.
type readUsage struct {
	// held is the size of the values in the transaction's votes.
	held     int
	admitted bool
}

// noteHeavy records that a transaction is heavy.
func (r *readMemory) noteHeavy(id machine.TxnID) {
	if len(r.heavy) >= r.limits.Running { // most of these were abandoned by their clients
		clear(r.heavy)
	}
	r.heavy[id] = true
}

// admit reports whether a transaction may begin its next attempt.
func (r *readMemory) admit(id machine.TxnID, u *readUsage) bool {
	if !r.heavy[id] {
		return true
	}
	u.admitted = r.admitted < r.limits.Admitted
	if u.admitted {
		r.admitted++
	}
	r.limits.Observer.If(limit.TxnAdmitted, !u.admitted)
	return u.admitted
}

// leave frees a transaction's place among the admitted ones, if it has one.
func (r *readMemory) leave(u *readUsage) {
	if u.admitted {
		u.admitted = false
		r.admitted--
	}
}

// mustYield reports whether a transaction has to abort its attempt to free memory for others.
func (r *readMemory) mustYield(id machine.TxnID, u *readUsage) bool {
	return r.limits.Observer.If(limit.TxnHeldBytes, r.held > r.limits.HeldBytes && r.heavy[id] && !u.admitted)
}

// hold accounts for the values in a vote.
func (r *readMemory) hold(u *readUsage, results []machine.OpResult) {
	for i := range results {
		u.held += len(results[i].Value)
		r.held += len(results[i].Value)
	}
}

// release undoes all calls of hold for a transaction.
func (r *readMemory) release(u *readUsage) {
	r.held -= u.held
	u.held = 0
}
