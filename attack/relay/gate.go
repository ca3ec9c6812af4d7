package relay

import (
	"net"
	"time"
)

// admission says how a listener answers an attempt to connect.
type admission int

const (
	accepting admission = iota
	// refusing answers with a reset, as a host does on which nothing listens.
	refusing
	// ignoring does not answer, so the attempt times out, or succeeds when the link works again.
	ignoring
)

// recentUse is how long after its last connection a link counts as being in use (PROXY-2).
const recentUse = 10 * time.Second

// gate is a listener whose admission follows the state of its link and its node (PROXY-6). Its
// fields are guarded by Net.mu.
type gate struct {
	listener net.Listener
	// link has only its To if the listener is shared by all senders.
	link   Link
	shared bool

	admission    admission
	lastAccepted time.Time
}

// SetDown says whether a node is down, in which case connections to it are refused.
func (n *Net) SetDown(id uint64, down bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down[id] = down
	n.announceChange()
}

// announceChange applies the rules to all gates, and wakes those who wait. It requires mu.
func (n *Net) announceChange() {
	for g := range n.gates {
		n.adjust(g)
	}
	close(n.changed)
	n.changed = make(chan struct{})
}

// adjust requires mu.
func (n *Net) adjust(g *gate) {
	var rule Rule
	if !g.shared {
		rule = n.rules[g.link]
	}
	wanted, effect := accepting, Effects{}
	switch {
	case rule.Cut:
		wanted, effect = refusing, Effects{Refused: 1}
	case rule.Hold&HoldForth != 0:
		wanted, effect = ignoring, Effects{Held: 1}
	case n.down[g.link.To]:
		wanted = refusing
	}
	// Where that fails, the proxy accepts each connection, and then resets or holds it.
	if wanted == g.admission || setAdmission(g.listener, g.admission, wanted) != nil {
		return
	}
	g.admission = wanted
	// The attempts that the kernel turns away cannot be counted.
	if time.Since(g.lastAccepted) < recentUse {
		n.effect(g.link).add(effect)
	}
}

// openGate registers a gate, and returns the function that removes it.
func (n *Net) openGate(g *gate) (remove func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gates[g] = struct{}{}
	n.adjust(g)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.gates, g)
	}
}

// readjust tries again to reopen a gate, since a failure would otherwise be a lasting partition.
func (n *Net) readjust(g *gate) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.adjust(g)
}

func (n *Net) noteAccepted(g *gate) {
	n.mu.Lock()
	defer n.mu.Unlock()
	g.lastAccepted = time.Now()
}
