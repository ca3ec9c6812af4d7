package engine

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

const (
	// reignGap is the time without an acknowledged write after which a node no longer counts as a
	// primary. Two primaries that acknowledge writes side by side are thus one failover.
	reignGap = 3 * time.Second
	// enoughRefusals is the number of refused writes that shows that a node is a replica.
	enoughRefusals = 3
	// recentKeys is the number of keys that count as being in use.
	recentKeys = 16
)

// traffic follows which node acknowledges the writes of each key. It knows nothing of shards: a
// key's primary is the node that answers for it. With a run, it implements nemesis.Service.
type traffic struct {
	mu sync.Mutex
	// calm is the time of the first fault. Earlier writes show how the cluster is organized.
	calm time.Time
	keys map[string]*keyWrites
	// recent has the keys that were last written, the newest one first.
	recent []string
	writes int
	// lastWrite is when the newest acknowledged write was sent.
	lastWrite time.Time
	nodes     map[uint64]*nodeWrites
	// redirected is set if a node has answered for another node's client.
	redirected bool
	// severalWriters is set if two nodes have acknowledged writes of one key before the faults, and
	// severalEntries if the clients of two nodes have had such writes acknowledged.
	severalWriters, severalEntries bool
	failovers                      int
	// exchanged has the last time at which a key has moved between two nodes, in either direction.
	exchanged map[[2]uint64]time.Time
	outages   []*outage
}

// keyWrites describes the newest acknowledged write of a key.
type keyWrites struct {
	// node has answered it, for a client of home.
	node, home uint64
	sent       time.Time
}

// nodeWrites is what is known about the writes of one node.
type nodeWrites struct {
	// refusals counts the writes that it has refused before the faults, and wroteInCalm is set if it
	// has acknowledged one by then.
	refusals    int
	wroteInCalm bool
	// clientWrote is set once one of its clients has had a write acknowledged.
	clientWrote bool
	// replaced is when another node last took one of its keys.
	replaced time.Time
}

func newTraffic() *traffic {
	return &traffic{keys: map[string]*keyWrites{}, nodes: map[uint64]*nodeWrites{}, exchanged: map[[2]uint64]time.Time{}}
}

func (t *traffic) node(id uint64) *nodeWrites {
	if t.nodes[id] == nil {
		t.nodes[id] = &nodeWrites{}
	}
	return t.nodes[id]
}

// observe takes note of an operation that a client of the node home has sent at some time. Taking
// a lock counts as a write.
func (t *traffic) observe(e *workload.Entry, home uint64, sent time.Time) {
	acquires := e.Op.Kind == driver.Acquire
	if e.Invalid || !acquires && !workload.IsWrite(&e.Op) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	key := workload.MainKey(&e.Op)
	write := keyWrites{node: uint64(e.Node), home: home, sent: sent}
	acknowledged := e.AcknowledgedWrite() || acquires && e.Outcome == history.OK && e.Result.Applied
	refused := e.Outcome == history.Failed && e.Rule != driver.NotSent
	if acknowledged {
		t.acknowledge(key, write)
	} else if refused && sent.Before(t.calm) {
		t.node(write.node).refusals++
	}
	for _, o := range t.outages {
		o.observe(key, write, acknowledged, e.Outcome)
	}
}

func (t *traffic) acknowledge(key string, write keyWrites) {
	t.writes++
	inCalm := write.sent.Before(t.calm)
	t.node(write.home).clientWrote = true
	t.node(write.node).wroteInCalm = t.node(write.node).wroteInCalm || inCalm
	t.redirected = t.redirected || write.node != write.home
	previous := t.keys[key]
	if previous != nil && inCalm {
		t.severalWriters = t.severalWriters || previous.node != write.node
		t.severalEntries = t.severalEntries || previous.home != write.home
	}
	if previous != nil && write.sent.Before(previous.sent) {
		return // A later write has overtaken this one.
	}
	if previous != nil && previous.node != write.node {
		t.noteMove(*previous, write)
	}
	t.keys[key] = &write
	if write.sent.After(t.lastWrite) {
		t.lastWrite = write.sent
	}
	t.recent = slices.DeleteFunc(t.recent, func(other string) bool { return other == key })
	t.recent = slices.Insert(t.recent[:min(len(t.recent), recentKeys-1)], 0, key)
}

// noteMove counts a failover, unless the move of this key belongs to one that is counted already.
func (t *traffic) noteMove(from, to keyWrites) {
	old := t.node(from.node)
	pair := [2]uint64{min(from.node, to.node), max(from.node, to.node)}
	reignedAgain := from.sent.After(old.replaced)
	sideBySide := to.sent.Sub(t.exchanged[pair]) <= reignGap
	if reignedAgain && !sideBySide {
		t.failovers++
	}
	old.replaced = to.sent
	t.exchanged[pair] = to.sent
}

// hasPrimaries reports whether each key was seen to have one node that takes its writes. It
// requires mu.
func (t *traffic) hasPrimaries() bool {
	hasReplica := false
	for _, n := range t.nodes {
		hasReplica = hasReplica || n.refusals >= enoughRefusals && !n.wroteInCalm
	}
	return !t.severalWriters && (t.redirected || hasReplica)
}

// Writes implements nemesis.Service.
func (t *traffic) Writes() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writes
}

// WroteSince implements nemesis.Service.
func (t *traffic) WroteSince(since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lastWrite.After(since)
}

// Primaries implements nemesis.Service.
func (t *traffic) Primaries() (ids []uint64, failovers int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.hasPrimaries() {
		return nil, 0
	}
	for _, key := range t.recent {
		if w := t.keys[key]; t.lastWrite.Sub(w.sent) <= reignGap && !slices.Contains(ids, w.node) {
			ids = append(ids, w.node)
		}
	}
	return ids, t.failovers
}

// mustWriteAgain reports whether the clients of a node must be able to write after the faults. That
// is so if they have written, in a cluster where writes of one key went through several nodes.
func (t *traffic) mustWriteAgain(home uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.severalEntries && t.node(home).clientWrote
}
