package flow

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Writes pause at the end of each CatchUpCycle. A pause much shorter than shortestYield would end
// before the writes in flight have.
const (
	CatchUpCycle  = 1500 * time.Millisecond
	shortestYield = CatchUpCycle / 3
	longestYield  = CatchUpCycle * 4 / 5
	// A follower that is far behind gets large messages, so on a slow link it may acknowledge
	// nothing for maxSilentCycles although it is receiving all the time.
	maxSilentCycles = 2
)

// Laggard is a follower that lacks committed entries of a group that this node leads.
type Laggard struct {
	Node          env.NodeID
	Group, Term   uint64
	Match, Commit uint64
	// Awaited is set if a promotion or a transfer of the leadership waits for it.
	Awaited bool
}

// CatchUp pauses the writes of a node while they keep a follower from catching up (FLOW-6). The
// zero value is ready for use.
//
// A follower that is behind gets only the bandwidth that writes leave, which under overload is
// none. Its replicas are judged together, because they share a link. Pacing the writes by its
// acknowledgements would be smoother, but one bad follower could then slow its group without bound.
type CatchUp struct {
	before []baseline
	// pause is the length of the current cycle's pause, which may grow to maxPause. It lets the
	// node helped catch up.
	pause, maxPause time.Duration
	helped          env.NodeID
}

// baseline is the state of a laggard from which its progress is measured. That is the end of the
// last cycle, unless it has acknowledged nothing in some cycles since.
type baseline struct {
	Laggard
	silentCycles int
}

// progress sums up the last cycle of a node's replicas, which share their link, in entries.
type progress struct {
	written, received, lag uint64
	awaited                bool
	// receiving is set if a replica has acknowledged entries recently enough to be receiving more.
	receiving bool
}

// NextPause ends a cycle, and returns the pause for the next one. overloaded says whether writes
// wait for their turn.
func (c *CatchUp) NextPause(laggards []Laggard, overloaded bool) time.Duration {
	if c.pause > 0 {
		c.adjust(c.progressOf(c.helped, laggards))
	} else {
		c.begin(laggards, overloaded)
	}
	next := make([]baseline, len(laggards))
	for i, l := range laggards {
		next[i].Laggard = l
		if b := c.baselineOf(l); b != nil && b.Match == l.Match {
			next[i].silentCycles = b.silentCycles + 1
			if b.silentCycles < maxSilentCycles {
				next[i].Commit = b.Commit
			}
		}
	}
	c.before = next
	return c.pause
}

func (c *CatchUp) baselineOf(l Laggard) *baseline {
	for i := range c.before {
		if b := &c.before[i]; b.Node == l.Node && b.Group == l.Group && b.Term == l.Term && b.Match <= l.Match {
			return b
		}
	}
	return nil
}

// begin looks for a follower that needs pauses.
func (c *CatchUp) begin(laggards []Laggard, overloaded bool) {
	judged := map[env.NodeID]bool{}
	for _, l := range laggards {
		if judged[l.Node] {
			continue
		}
		judged[l.Node] = true
		p := c.progressOf(l.Node, laggards)
		needed := p.awaited || p.lag > p.received*2/3
		gainsQuickly := 3*p.received > 4*p.written
		// Long pauses would be too high a price for one slow follower, unless callers wait anyway.
		keepsPace := 4*p.received >= 3*p.written || overloaded && 3*p.received >= p.written
		if needed && !gainsQuickly && keepsPace && p.received > 0 {
			*c = CatchUp{pause: shortestYield, maxPause: shortestYield, helped: l.Node}
			if overloaded {
				c.maxPause = longestYield
			}
			return
		}
	}
}

// adjust aims at writes of three quarters of what the follower receives. It ends the pauses when
// the follower has caught up, or if they do not help.
func (c *CatchUp) adjust(p progress) {
	if p.received == 0 && p.receiving {
		return
	}
	hopeless := c.pause == c.maxPause && p.received <= p.written
	if p.received == 0 || hopeless {
		c.pause = 0
		return
	}
	running := float64(CatchUpCycle-c.pause) * 3 / 4 * float64(p.received) / float64(max(p.written, 1))
	pause := CatchUpCycle - time.Duration(min(running, float64(CatchUpCycle)))
	c.pause = min(max(pause, shortestYield), c.maxPause)
}

// progressOf considers the replicas of a node that were behind at both ends of the cycle.
func (c *CatchUp) progressOf(node env.NodeID, laggards []Laggard) (p progress) {
	for _, l := range laggards {
		if l.Node != node {
			continue
		}
		if b := c.baselineOf(l); b != nil {
			p.written += l.Commit - b.Commit
			p.received += l.Match - b.Match
			p.receiving = p.receiving || b.silentCycles < maxSilentCycles
			// A distant follower always lags by a round trip, to which a few quick writes add at times.
			p.lag += min(l.Commit-l.Match, b.Commit-b.Match)
			p.awaited = p.awaited || l.Awaited
		}
	}
	return p
}
