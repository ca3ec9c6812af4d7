package placement

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// led returns how many partitions each node leads, or is to lead, once the cluster is at rest.
func (w *simWorld) led() map[uint64]int {
	w.requireRest()
	led := map[uint64]int{}
	for _, row := range w.places() {
		led[row[0]]++
	}
	return led
}

// working has these nodes report their load for some seconds: node i+1 has loads[i].
func (w *simWorld) working(seconds int, loads ...int) {
	for i, load := range loads {
		w.loads[uint64(i+1)] = load
	}
	for range seconds {
		w.round(100)
	}
}

func calmCluster(t *testing.T, ids ...uint64) *simWorld {
	w := newSim(t, 7, Cluster{Partitions: 9, Replicas: 3, Seed: 42}, ids...)
	for _, id := range ids {
		w.loads[id] = 1
	}
	return w
}

// Goal: PLACE-12, one node leads until it is busy, and again when all have been calm for a minute.
func TestOneNodeLeadsWhileItCan(t *testing.T) {
	w := calmCluster(t, 1, 2, 3)
	one, all := map[uint64]int{1: 9}, map[uint64]int{1: 3, 2: 3, 3: 3}
	require.Equal(t, one, w.led())
	w.working(100, spreadFrom-1, 20, 20)
	require.Equal(t, one, w.led(), "it still can")
	w.working(1, spreadFrom, 20, 20)
	require.Equal(t, all, w.led())
	w.working(100, 20, 20, 20)
	require.Equal(t, all, w.led(), "together they have too much for one")
	w.working(40, 10, 10, 10)
	require.Equal(t, all, w.led(), "it may soon be more again")
	w.working(1, 30, 30, 10)
	w.working(40, 10, 10, 10)
	require.Equal(t, all, w.led(), "the minute restarts")
	w.working(61, 10, 10, 10)
	require.Equal(t, one, w.led())
}

// Goal: all nodes lead if that is configured, or if a node cannot measure its load.
func TestAllNodesLeadWhereTheLoadDoesNotCount(t *testing.T) {
	w := calmCluster(t, 1, 2, 3)
	w.working(1, 1, 0, 1)
	require.Equal(t, map[uint64]int{1: 3, 2: 3, 3: 3}, w.led())
	w = calmCluster(t, 1, 2, 3)
	w.cfg.GatherAfter = 0
	w.driver = New(w.cfg, w.now)
	require.Equal(t, map[uint64]int{1: 3, 2: 3, 3: 3}, w.led())
}

// Goal: another node leads while the one that led is silent, and keeps leading when that node
// returns, since each change of leaders delays clients. Method: also with a new driver.
func TestLeadershipDoesNotFollowNodesThatReturn(t *testing.T) {
	w := calmCluster(t, 1, 2, 3)
	require.Equal(t, map[uint64]int{1: 9}, w.led())
	w.nodes[1].up = false
	w.working(8)
	require.Equal(t, map[uint64]int{2: 9}, w.led())
	w.nodes[1].up = true
	w.working(8)
	require.Equal(t, map[uint64]int{2: 9}, w.led())
	version := w.state().Version
	w.driver = New(w.cfg, w.now)
	w.working(68)
	require.Equal(t, map[uint64]int{2: 9}, w.led())
	require.Equal(t, version, w.state().Version)
}

// Goal: with more nodes than replicas, few of them lead; the heaviest first.
func TestFewNodesLeadInLargerClusters(t *testing.T) {
	w := calmCluster(t, 1, 2, 3, 4, 5, 6)
	require.LessOrEqual(t, len(w.led()), 4, "any three of the other nodes have one of these")
	w.ledger.do(SetWeight(w.state(), 6, 200))
	led := w.led()
	held := w.held(6)
	require.Equal(t, held, led[6])
}
