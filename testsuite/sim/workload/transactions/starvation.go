package transactions

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/txn/reserve"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/memory"
)

// Starvation is the oracle that requires a transaction to get its turn after two conflicts, however
// often other clients write its keys. It only judges the attempts that nothing has disturbed: no
// leader was elected, no limit cost a reservation, and the attempt ended well within the time for
// which nodes keep one.
const Starvation = "starvation"

const (
	// freeConflicts is the number of conflicts after which a transaction must get its turn.
	freeConflicts = 2
	// assuredHold is the shortest time for which a transaction reserves its keys.
	assuredHold = 100 * time.Millisecond
	// rivalWrites limits the writes of one rival during one attempt.
	rivalWrites = 4
)

// turn is what the oracle knows about the attempts of one transaction.
type turn struct {
	// began and disturbances are the time and Driver.disturbances at the start of the attempt.
	began        env.Instant
	disturbances int64
	// hold is how long the attempt has asked nodes to keep its reservation.
	hold time.Duration
	// unfair counts the undisturbed attempts that conflicted.
	unfair int
}

// disturbances counts the events that may cost a transaction its reservation.
func (d *Driver) disturbances() int64 {
	e := &d.run.Oracle.Evidence
	return e.Count("leaders elected") + e.Count(memory.ReservationsLost)
}

// judgeConflict checks an attempt that has just conflicted.
func (t *interactive) judgeConflict() {
	d := t.driver
	hold := max(t.turn.hold, assuredHold)
	limits := reserve.DefaultLimits()
	if ms, small := d.run.Plan.Limits[limit.ReservationHold]; small {
		limits.Hold = time.Duration(ms) * time.Millisecond
	}
	hold = min(hold, limits.LongestHold(0))
	// A third of the time is left for clocks that run fast (netsim.MaxDrift).
	took := d.run.World.Now().Sub(t.turn.began)
	if t.retries < freeConflicts || took >= hold*2/3 || d.disturbances() != t.turn.disturbances {
		return
	}
	// Below feature level 7, a participant on another node does not keep a reservation if the
	// coordinator has to retry, so one conflict is tolerated if there may be a coordinator.
	coordinated := d.run.Plan.Sharded() && t.writes() && len(t.Keys()) > 1
	t.turn.unfair++
	if d.starved == nil && (t.turn.unfair > 1 || !coordinated) {
		d.starved = verdict.Violationf(Starvation, "conflicts",
			"transaction %s of client %d conflicted %d times, the last time at %v; %d of these attempts should have had their turn",
			t.Value, t.Client, t.retries+1, time.Duration(d.run.World.Now()), t.turn.unfair)
	}
}

// rival keeps writing the keys that a transaction reads, until that transaction has ended.
type rival struct {
	victim *interactive
	number int
	// writes counts all writes, and left is how many the current attempt may still meet.
	writes, left int
	busy         bool
}

// attack lets the rival write during another attempt.
func (r *rival) attack() {
	r.left = rivalWrites
	if !r.busy {
		r.next()
	}
}

func (r *rival) next() {
	v, run := r.victim, r.victim.driver.run
	r.busy = r.left > 0 && !v.ended && run.World.Now() <= env.Instant(run.Plan.HealAt)
	if !r.busy {
		return
	}
	r.writes, r.left = r.writes+1, r.left-1
	key := v.Reads[r.number%len(v.Reads)]
	t := &Transaction{
		Client: 1 + (v.Client+r.number)%run.Plan.Clients, Puts: []string{key}, Value: fmt.Sprintf("%s-rival%d.%d", v.Value, r.number, r.writes),
	}
	switch r.number {
	case 1: // the other key may put the coordinator where the transaction has reserved nothing
		t.Puts = append(t.Puts, key+"-rival-"+v.Value)
	case 2:
		t.Puts = v.Reads
	}
	run.Inject(t.Client, (&oneShot{attempt: attempt{Transaction: t, driver: v.driver}, then: r.next}).begin)
}
