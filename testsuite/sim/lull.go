package sim

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

// lulls switches the network between the plan's conditions and those of a lull.
type lulls struct {
	nemesis *nemesis
	// nodes and clients are the links outside a lull.
	nodes, clients netsim.LinkConfig
	active         bool
	// offered counts the messages of the lulls that have ended, and before those that were offered
	// before the current one.
	offered, before uint64
}

func (l *lulls) schedule() {
	n := l.nemesis
	for _, lull := range n.plan.Lulls {
		for _, at := range []time.Duration{lull.At, lull.At + lull.For} {
			n.world.At(env.Instant(at), func() { l.set(!n.healed && n.plan.InLull(at)) })
		}
	}
}

// set begins or ends a lull.
func (l *lulls) set(active bool) {
	if active == l.active {
		return
	}
	l.active = active
	w := l.nemesis.world
	nodes, clients := l.nodes, l.clients
	if active {
		l.before = w.Stats().Offered
		nodes, clients = calmed(nodes), calmed(clients)
	} else {
		l.offered += w.Stats().Offered - l.before
	}
	w.SetDefaultLink(nodes, false)
	w.SetDefaultLink(clients, true)
}

func calmed(link netsim.LinkConfig) netsim.LinkConfig {
	link.Loss = 0
	link.Delay.Tail = 0
	return link
}
