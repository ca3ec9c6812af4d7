package replica

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
)

// failureRecorder is a hashHost that only records a failure.
type failureRecorder struct{ failure error }

func (*failureRecorder) SendHash(raft.ReplicaID, uint64, uint64) {}
func (f *failureRecorder) Disown(err error)                      { f.failure = err }
func (f *failureRecorder) Fail(err error)                        { f.failure = err }

// atFirstHashPoint returns the checker of a replica in a group of the given size, which has reached
// the first hash point with hash 7.
func atFirstHashPoint(t *testing.T, voters int) (*HashChecker, *failureRecorder) {
	host := new(failureRecorder)
	checker := &HashChecker{core: &newGroup(t, voters, nil).nodes[0].r.core, host: host}
	checker.reached(HashEvery, 7)
	return checker, host
}

// Goal: REP-7, a replica stops iff a majority contradicts it, or all reported without a majority
// for it. Method: all relevant reports of groups of 1 to 5.
func TestReplicaThatAMajorityContradictsStops(t *testing.T) {
	for _, c := range []struct {
		voters  int
		reports []uint64
		stops   bool
	}{
		{1, nil, false},
		{2, []uint64{7}, false},
		{2, []uint64{8}, true}, // it is unknown which of the two is right
		{3, []uint64{8}, false},
		{3, []uint64{8, 7}, false},
		{3, []uint64{7, 8}, false},
		{3, []uint64{8, 8}, true},
		{3, []uint64{8, 9}, true},
		{4, []uint64{8, 8}, false},
		{4, []uint64{8, 8, 8}, true},
		{4, []uint64{7, 8, 8}, true},
		{5, []uint64{8, 8}, false},
		{5, []uint64{8, 8, 8}, true},
		{5, []uint64{7, 7, 8, 8}, false},
	} {
		checker, host := atFirstHashPoint(t, c.voters)
		for i, hash := range c.reports {
			checker.Receive(raft.ReplicaID(i+2), HashEvery, hash)
		}
		require.Equal(t, c.stops, host.failure != nil, "%+v", c)
	}
}

// Goal: REP-7, peers' hashes count once and for their own index only. Method: early, repeated,
// unaligned reports, and indexes that share a slot.
func TestReportsCountOnceAndForTheirPoint(t *testing.T) {
	early, host := atFirstHashPoint(t, 3)
	for _, peer := range []raft.ReplicaID{2, 3} {
		early.Receive(peer, 2*HashEvery, 8)
	}
	require.NoError(t, host.failure)
	early.reached(2*HashEvery, 7)
	require.ErrorContains(t, host.failure, fmt.Sprintf("state at entry %d", 2*HashEvery))

	checker, host := atFirstHashPoint(t, 3)
	checker.Receive(2, HashEvery, 8)
	checker.Receive(2, HashEvery, 8)
	checker.Receive(3, HashEvery+1, 8)
	checker.Receive(3, 0, 8)
	require.NoError(t, host.failure)
	checker.Receive(3, (1+hashPoints)*HashEvery, 8) // the same slot, far ahead
	checker.Receive(3, HashEvery, 8)                // forgotten by now
	require.NoError(t, host.failure)
}

// Goal: REP-7, a corrupt replica only halts itself. Method: flip a bit in one of three engines.
func TestOneCorruptReplicaStopsAlone(t *testing.T) {
	g, l := settled(t, 3, nil)
	l.put("k", "v")
	l.finishTurn()
	g.heartbeat(1)
	h := g.nodes[2]
	key := append(binary.BigEndian.AppendUint64(nil, uint64(partition)), 1)
	meta, found, err := h.engine.Get(key)
	require.NoError(t, err)
	require.True(t, found)
	meta[20] ^= 1
	b := h.engine.NewBatch()
	b.Set(key, meta)
	require.NoError(t, h.engine.Apply(b))
	require.NoError(t, h.start())
	h.turn()
	for i := 0; i < HashEvery+50; i++ {
		l.put("k", fmt.Sprint(i))
		l.finishTurn()
	}
	require.NoError(t, g.nodes[0].failure)
	require.NoError(t, g.nodes[1].failure)
	require.NoError(t, h.failure)
	require.ErrorIs(t, h.r.Halted(), ErrDamaged)
	require.ErrorIs(t, h.damage, ErrDamaged)
	require.Equal(t, Unreadable, h.get("k", true).drop)
	require.Equal(t, l.r.Raft().LastIndex(), h.r.Raft().Durable(), "it still stores entries")
}
