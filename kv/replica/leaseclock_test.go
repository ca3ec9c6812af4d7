package replica

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// newExpiringGroup returns the leader of a group at the newest feature level.
func newExpiringGroup(t *testing.T, n int, tune func(*Config)) *testNode {
	h := newGroup(t, n, tune).elect(1)
	h.r.Levels().Raise(feature.MaxLevel, 9)
	h.finishTurn()
	return h
}

// submit submits operations, without a turn.
func (h *testNode) submit(ops ...kvop.Op) *write {
	return h.send(machine.Command{Kind: machine.CmdApply, Time: 1, Ops: ops})
}

// pass lets time pass. The replica only gets the ticks that it asks for.
func (h *testNode) pass(d time.Duration) {
	end := h.g.now.Add(d)
	for h.r.Deadline() <= end {
		h.g.heartbeat(h.id)
	}
	h.g.now = end
}

func (h *testNode) has(key string) bool {
	res, err := h.r.machine.Get([]byte(key))
	require.NoError(h.g.t, err)
	return res.Found
}

func leaseOp(kind kvop.Kind, key string, lease uint64, ttl time.Duration) kvop.Op {
	if lease != 0 {
		lease |= kvop.LeaseBit
	}
	return kvop.Op{Kind: kind, Key: []byte(key), Lease: lease, TTL: ttl}
}

// Goal: REP-20, keys expire after their TTL and at most 40 ms later, whenever they were written
// relative to the advances of the lease time, and keys with different deadlines share entries.
// Method: bursts of writes with idle periods between them, in which all keys may expire.
func TestKeysExpireOnTime(t *testing.T) {
	h, rng := newExpiringGroup(t, 1, nil), rand.New(rand.NewPCG(1, 2))
	deadlines, written, first := map[string]env.Instant{}, uint64(0), h.r.applied
	const steps = 12_000
	for step := range steps {
		if phase := step % 3000; phase < 100 || phase == 437 || phase == 2700 {
			written++
			key, ttl := fmt.Sprint(written), time.Duration(1+rng.IntN(1500))*time.Millisecond
			if rng.IntN(2) == 0 {
				h.submit(leaseOp(kvop.LeasedPut, key, 0, ttl))
			} else {
				h.submit(leaseOp(kvop.GrantLease, key, written, ttl), leaseOp(kvop.LeasedPut, key, written, 0))
			}
			deadlines[key] = h.g.now.Add(ttl)
			h.finishTurn()
		}
		h.pass(time.Millisecond)
		for key, deadline := range deadlines {
			if late := h.g.now.Sub(deadline); late >= -time.Millisecond && h.has(key) {
				require.LessOrEqual(t, late, 40*time.Millisecond, key)
			} else if late >= -time.Millisecond {
				require.GreaterOrEqual(t, late, time.Duration(0), key)
				delete(deadlines, key)
			}
		}
	}
	require.Less(t, len(deadlines), 2)
	require.Less(t, h.r.applied-first-written, written*2/3)
}

// Goal: a partition writes two entries a second while it waits for a distant deadline, and none
// once nothing expires. Reported TTLs follow the clock between those entries.
func TestIdlePartitionsStayIdleAndReportAccurateTTLs(t *testing.T) {
	h := newExpiringGroup(t, 1, nil)
	h.submit(leaseOp(kvop.LeasedPut, "k", 0, 10*time.Second))
	h.finishTurn()
	first := h.r.applied
	for left := 10 * time.Second; left > 0; left -= 125 * time.Millisecond {
		ttl, err := h.r.machine.TTL([]byte("k"))
		require.NoError(t, err)
		require.Equal(t, left, h.r.TTLAt(h.g.now, ttl))
		h.pass(125 * time.Millisecond)
	}
	h.pass(10 * time.Second)
	require.False(t, h.has("k"))
	require.EqualValues(t, 21, h.r.applied-first)
}

// Goal: renewals wait for at most one sweep, however many keys have expired and however slowly
// entries are applied. Method: entries are not applied while a renewal arrives every 30 ms.
func TestRenewalsWaitForOneSweepAtMost(t *testing.T) {
	h := newExpiringGroup(t, 1, nil)
	h.submit(leaseOp(kvop.GrantLease, "k", 1, time.Second))
	for i := range 3 * minSweep {
		h.submit(leaseOp(kvop.LeasedPut, fmt.Sprint(i), 0, time.Millisecond))
	}
	h.finishTurn()
	var renewals []*write
	for range 10 {
		h.g.now = h.g.now.Add(30 * time.Millisecond)
		renewals = append(renewals, h.submit(leaseOp(kvop.RenewLease, "k", 1, 0)))
		h.turn()
	}
	h.g.exchange()
	for renewals[9].res == nil {
		require.True(t, h.run(env.LaneApply))
	}
	left, _, err := h.r.machine.Scan(nil, nil, 1<<20, 1<<30)
	require.NoError(t, err)
	require.Len(t, left, 2*minSweep)
}

// Goal: sweeps grow while the apply lane is quick, and shrink when they have to wait for it.
func TestSweepsAdaptToTheApplyLane(t *testing.T) {
	h := newExpiringGroup(t, 1, nil)
	left := 4000
	for i := range left {
		h.submit(leaseOp(kvop.LeasedPut, fmt.Sprint(i), 0, time.Millisecond))
	}
	h.finishTurn()
	h.g.now = h.g.now.Add(30 * time.Millisecond)
	var sizes []int
	for _, took := range []time.Duration{0, 0, 0, 0, slowSweep, slowSweep, slowSweep, slowSweep} {
		h.turn()
		h.g.exchange()
		h.g.now = h.g.now.Add(took)
		require.True(t, h.run(env.LaneApply))
		pairs, _, err := h.r.machine.Scan(nil, nil, 1<<20, 1<<30)
		require.NoError(t, err)
		sizes, left = append(sizes, left-len(pairs)), len(pairs)
		h.g.now = h.g.now.Add(overdueInterval - took)
	}
	require.Equal(t, []int{128, 256, 512, 1000, 1000, 512, 256, 128}, sizes)
}

// Goal: when the log has no room for a turn's writes, renewals are proposed nevertheless, and the
// time of an advance that does not fit either is not lost.
func TestRenewalsPassRejectedWrites(t *testing.T) {
	const room = 4000
	h := newExpiringGroup(t, 3, func(c *Config) { c.Raft.MaxUncommittedBytes = room })
	h.submit(leaseOp(kvop.GrantLease, "k", 1, time.Second))
	h.finishTurn()
	began, leaseTime := h.g.now, h.r.leaseTime
	large := string(make([]byte, room*2/3))
	h.put("a", large)
	h.turn()
	rejected, renewal := h.put("b", large), h.submit(leaseOp(kvop.RenewLease, "k", 1, 0))
	h.finishTurn()
	require.Equal(t, Overloaded, rejected.drop)
	require.Equal(t, machine.StatusOK, renewal.res.Status)

	h.put("a", large+large)
	h.turn()
	h.g.now = h.g.now.Add(30 * time.Millisecond)
	renewal = h.submit(leaseOp(kvop.RenewLease, "k", 1, 0))
	h.finishTurn()
	require.Equal(t, Overloaded, renewal.drop)
	h.submit(leaseOp(kvop.RenewLease, "k", 1, 0))
	h.finishTurn()
	require.Equal(t, h.g.now.Sub(began), h.r.leaseTime-leaseTime)
}
