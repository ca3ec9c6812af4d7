package inprocess

import (
	"sync"
	"time"
)

// OracleTimer requires that the event loop takes a turn when the node's timer is due, and that it
// does not spin. Under load a lost timer does no visible harm, because other events wake the loop
// soon enough.
const OracleTimer = "timer"

// tickTolerance is how late a turn may be. Computing takes no virtual time.
const tickTolerance = time.Millisecond

// tickCheck watches the timer of one process. It learns of a turn when the node reads its clock.
type tickCheck struct {
	mu    sync.Mutex
	timer *time.Timer
	// awake is when the loop last worked, and held counts the calls that a brake may be holding up.
	awake time.Time
	held  int
}

func (c *tickCheck) enter() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held++
}

func (c *tickCheck) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held, c.awake = c.held-1, time.Now()
}

// cancel withdraws the expectation of a turn. Like expect, it is called on the loop.
func (c *tickCheck) cancel() {
	if c.timer != nil {
		c.timer.Stop()
	}
}

// expect reports a violation unless the loop takes a turn after wait, or is held up then.
func (c *tickCheck) expect(p *Process, wait time.Duration) {
	due := time.Now().Add(wait)
	c.timer = time.AfterFunc(max(wait, 0)+tickTolerance, func() {
		c.mu.Lock()
		asleep := c.held == 0 && c.awake.Before(due)
		c.mu.Unlock()
		if asleep && p.server.Load() != nil && p.stopping.Err() == nil {
			p.node.Violate(OracleTimer, "lost", "took no turn within %v after its timer was due", tickTolerance)
		}
	})
}
