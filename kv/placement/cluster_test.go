package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/hashing"
)

// restful is a cluster at rest, without further random faults.
func restful(t require.TestingT, partitions, replicas int, ids ...uint64) *simWorld {
	w := newSim(t, 7, Cluster{Partitions: partitions, Replicas: replicas, Seed: 42}, ids...)
	w.requireRest()
	w.quiet = true
	return w
}

func (w *simWorld) learners() (n int) {
	for id, g := range w.groups {
		if id != MetaGroup {
			n += g.learners
		}
	}
	return n
}

// requireChange makes one change and requires the fewest possible copies until the cluster is at
// rest.
func (w *simWorld) requireChange(change func()) {
	before, copied := w.places(), w.learners()
	change()
	w.requireRest()
	s := w.state()
	least := hashing.MinimalMoves(s.Cluster.hashing(), w.ring(), before)
	require.LessOrEqual(w.t, 4*(w.learners()-copied), 5*least, "more than 1.25 times the least number of copies")
	require.Equal(w.t, least, w.learners()-copied)
}

// Goal: each change of the nodes is followed without further commands and with the fewest copies.
func TestChangesOfNodesAreFollowedWithTheFewestCopies(t *testing.T) {
	w := restful(t, 12, 3, 1, 2, 3)
	join := func(id uint64) {
		w.requireChange(func() {
			w.addNode(id)
			w.ledger.do(Join(w.state(), plain(id), false, Evidence{}))
		})
	}
	join(4)
	join(5)
	require.Len(t, w.state().Partition(MetaGroup).Replicas, 5)
	join(6)
	w.requireChange(func() { w.ledger.do(SetWeight(w.state(), 6, 300)) })
	w.requireChange(func() { w.ledger.do(SetZone(w.state(), 6, "b")) })
	w.requireChange(func() { w.ledger.do(Drain(w.state(), 2, false)) })
	w.ledger.do(Remove(w.state(), 2, false, w.driver.Evidence(w.now, w.state(), 2)))
	w.requireChange(func() { w.nodes[4].up = false })
	w.ledger.do(Remove(w.state(), 4, true, w.driver.Evidence(w.now, w.state(), 4)))
	w.requireRest()
}

// Goal: an absence shorter than DeadAfter costs nothing; after a longer one a node gets a share
// again.
func TestReturnBeforeDeathCostsNothing(t *testing.T) {
	w := restful(t, 12, 3, 1, 2, 3, 4, 5)
	version := w.state().Version
	w.nodes[5].up = false
	for range 8 {
		w.round(100)
	}
	w.nodes[5].up = true
	w.requireRest()
	require.Equal(t, version, w.state().Version)

	w.requireChange(func() { w.nodes[5].up = false })
	require.NotEmpty(t, w.nodes[5].disk.replicas)
	w.requireChange(func() { w.nodes[5].up = true })
}

// Goal: of three nodes with three replicas one may be dead for an hour and keep its replicas.
func TestDeadNodeStaysWantedWhereNobodyCanReplaceIt(t *testing.T) {
	w := restful(t, 8, 3, 1, 2, 3)
	copied := w.learners()
	w.nodes[2].up = false
	for range 40 {
		w.round(100)
	}
	w.now = w.now.Add(time.Hour)
	w.requireRest()
	for _, row := range w.places() {
		require.Contains(t, row, uint64(2))
		require.NotEqual(t, uint64(2), row[0])
	}
	w.nodes[2].up = true
	w.requireRest()
	require.Equal(t, copied, w.learners())
}

// Goal: a node that lost its data gets all of its replicas again when it rejoins.
func TestWipedNodeGetsItsReplicasAgain(t *testing.T) {
	w := restful(t, 8, 3, 1, 2, 3, 4)
	n := w.nodes[3]
	held := w.held(3)
	copied := w.learners()
	n.wipe()
	w.requireRest()
	require.Equal(t, held, w.learners()-copied)
}

// wipe deletes the node's data, and has it rejoin.
func (n *simNode) wipe() {
	n.disks++
	n.disk = newDisk(100*n.id + n.disks)
	n.rejoins = true
	n.table = &State{}
}

// Goal: a new driver every 7 seconds reaches the same end with as few copies.
func TestNewDriversGoOnWhereTheOldOnesStopped(t *testing.T) {
	w := restful(t, 12, 3, 1, 2, 3)
	w.requireChange(func() {
		w.addNode(4)
		w.ledger.do(Join(w.state(), plain(4), false, Evidence{}))
		for range 40 {
			for range 7 {
				w.round(100)
			}
			w.driver = New(w.cfg, w.now)
		}
	})
}
