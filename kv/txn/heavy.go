package txn

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// A transaction is heavy if it reads large values, which is only known after its first attempt has
// begun. Heavy transactions that exceed the memory of their coordinator or of a participant start
// over. If all of them did so at once, each would take room from the others and none would
// complete, so only a few are admitted to a further attempt at a time (TPC-8).
const (
	// largeResult is the size of a participant's result that makes a transaction heavy.
	largeResult = 32 << 10
	// maxHeld bounds the values that transactions hold while they wait for other participants. Above
	// it, a heavy transaction that was not admitted starts over.
	maxHeld = 4 * machine.MaxTxnRead
	// maxHeavy bounds the admitted transactions. The others ask again after heavyPause.
	maxHeavy   = 4
	heavyPause = 20 * time.Millisecond
)

// noteHeavy records that a transaction is heavy.
func (m *Manager) noteHeavy(id machine.TxnID) {
	if len(m.heavy) >= maxRunning { // mostly transactions that their clients gave up
		clear(m.heavy)
	}
	m.heavy[id] = true
}

// admit reports whether a transaction may begin its next attempt.
func (c *coordination) admit() bool {
	if !c.manager.heavy[c.id] {
		return true
	}
	if c.admitted = c.manager.admitted < maxHeavy; c.admitted {
		c.manager.admitted++
	}
	return c.admitted
}

// hold counts the values that a participant has read.
func (c *coordination) hold(results []machine.OpResult) {
	for i := range results {
		c.held += len(results[i].Value)
		c.manager.held += len(results[i].Value)
	}
}

// releaseResults lets go of the values that the participants have read.
func (c *coordination) releaseResults() {
	for i := range c.sides {
		c.sides[i].results = nil
	}
	c.manager.held -= c.held
	c.held = 0
}

// endAttempt releases the memory of an attempt, and its admission.
func (c *coordination) endAttempt() {
	c.releaseResults()
	if c.admitted {
		c.admitted = false
		c.manager.admitted--
	}
}
