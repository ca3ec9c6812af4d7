package placement

import (
	"fmt"
	"time"
)

// maxEvents bounds the events that wait for a call of Events.
const maxEvents = 4 * MaxNodes

// Events returns the judgments about nodes and leaders that Step has made since the last call, with
// their reasons, for logs. Changes of the records are described by Txn.Notes instead.
func (d *Driver) Events() []string {
	events := d.events
	d.events = nil
	return events
}

func (d *Driver) event(format string, args ...any) {
	if len(d.events) < maxEvents {
		d.events = append(d.events, fmt.Sprintf(format, args...))
	}
}

// condition is the part of a node's status whose changes are events.
type condition struct {
	dead, silent, onProbation bool
	obstacle                  Obstacle
}

// noteConditions adds an event for each node whose condition has changed.
func (d *Driver) noteConditions(b *observation) {
	for i := range b.s.Nodes {
		n := &b.s.Nodes[i]
		if n.State == Removed {
			continue
		}
		status, x := b.nodes[n.ID], d.contacts[origin{n.ID, n.Store}]
		is := condition{dead: status.dead, silent: !status.answers}
		if status.answers {
			is.obstacle, is.onProbation = status.obstacle, status.onProbation && !status.dead
		}
		if is != x.condition {
			x.condition = is
			d.event("node %d %s", n.ID, d.describe(b, n, x))
		}
	}
}

// describe says what the driver does about a node in its current condition, and why.
func (d *Driver) describe(b *observation, n *Node, x *contact) string {
	is := x.condition
	switch {
	case is.dead && is.silent:
		return fmt.Sprintf("is considered dead, and its replicas are replaced where possible: it has not reported for %v", roughly(d.silence(b.now, x)))
	case is.silent:
		return fmt.Sprintf("gets no new replicas: it has not reported for %v", roughly(d.silence(b.now, x)))
	case is.dead:
		return "is considered dead, and other nodes take its share where possible: " + is.obstacle.explain(n)
	case is.obstacle != NoObstacle:
		return "gets no new replicas: " + is.obstacle.explain(n)
	case is.onProbation:
		return fmt.Sprintf("is back, and gets no new replicas for %v: it is on probation", roughly(x.trusted.Sub(b.now)))
	}
	return "can get replicas again: it reports, and has no obstacle"
}

func (o Obstacle) explain(n *Node) string {
	switch o {
	case Full:
		return "its disk is full"
	case Stalled:
		return "its disk hangs"
	default:
		return "other nodes cannot reach it at " + n.Address
	}
}

// why describes the reason for moving replicas off the node, for logs.
func (x nodeStatus) why() string {
	switch {
	case x.Node == nil:
		return "was removed"
	case x.dead && x.answers:
		return "is " + x.obstacle.String()
	case x.dead:
		return "is dead"
	}
	return "is being drained"
}

func roughly(d time.Duration) time.Duration { return d.Round(100 * time.Millisecond) }
