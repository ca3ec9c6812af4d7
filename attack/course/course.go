package course

import (
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
)

// Course is the log of a run, to which everybody adds what they know: who starts and ends
// processes, polls the nodes, or carries out faults. Its times are of the wall clock, but never
// decrease. It is safe for concurrent use; a nil Course ignores everything.
type Course struct {
	mu   sync.Mutex
	log  *events.Log
	over bool
	last int64
	// lives are how often each node was started, negative while it is down.
	lives map[int]int
	// leads has the nodes that are on record as leaders.
	leads map[int]bool
}

// New returns an empty course.
func New() *Course {
	return &Course{log: events.NewLog(events.DefaultLimit), lives: map[int]int{}, leads: map[int]bool{}}
}

// Add records an event, with the time of the call.
func (c *Course) Add(e events.Event) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch e.Kind {
	case events.Up:
		c.lives[e.Node] = max(c.lives[e.Node], -c.lives[e.Node]) + 1
	case events.Down:
		if c.lives[e.Node] <= 0 {
			return
		}
		c.lives[e.Node] = -c.lives[e.Node]
		delete(c.leads, e.Node)
	case events.Role:
		delete(c.leads, e.Node)
	}
	c.add(e)
}

// Lead records that a node is a leader, unless that is known or the node is down.
func (c *Course) Lead(node int) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lives[node] > 0 && !c.leads[node] {
		c.leads[node] = true
		c.add(events.Event{Kind: events.Role, Node: node, Name: "leader"})
	}
}

func (c *Course) add(e events.Event) {
	if !c.over {
		c.last = max(c.last, time.Now().UnixNano())
		e.At = c.last
		c.log.Add(e)
	}
}

// Told records what a node said in its start number start. Answers that arrive after the node has
// ended are dropped: they would revive it.
func (c *Course) Told(start int, e events.Event) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lives[e.Node] == start {
		c.add(e)
	}
}

// End closes the course and returns it. Later events are ignored.
func (c *Course) End() *events.Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
	return c.log
}
