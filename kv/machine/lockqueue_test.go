package machine_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// scannedQueue returns the queue of a lock according to a scan, the holder first.
func (r *rig) scannedQueue(prefix []byte) (queue []machine.LockWaiter) {
	pairs, _, err := r.m.Scan(prefix, nil, math.MaxInt, math.MaxInt)
	require.NoError(r.t, err)
	for _, p := range pairs {
		if len(kvop.LockQueueOf(p.Key)) == len(prefix) {
			queue = append(queue, machine.LockWaiter{Key: p.Key, Version: p.Version, Lease: kvop.LockLease(p.Value)})
		}
	}
	slices.SortStableFunc(queue, func(a, b machine.LockWaiter) int { return cmp.Compare(a.Version, b.Version) })
	return queue
}

// checkQueue compares the index of a queue with a scan, and reports whether the queue has an index.
func (r *rig) checkQueue(prefix []byte) bool {
	q, err := r.m.LockQueue(prefix)
	require.NoError(r.t, err)
	if q == nil {
		return false
	}
	want := r.scannedQueue(prefix)
	holder, found := q.Holder()
	require.Equal(r.t, len(want) > 0, found)
	if found {
		require.Equal(r.t, want[0], holder)
	}
	for i, own := range want {
		place := machine.LockPlace{Version: own.Version, More: i > 2}
		for k := i - 1; k >= max(i-2, 0); k-- {
			place.Ahead = append(place.Ahead, want[k])
		}
		require.Equal(r.t, place, q.Place(own.Key, 2))
	}
	require.Zero(r.t, q.Place(append(slices.Clone(prefix), "absent"...), 2))
	return true
}

// MACH-25: the index agrees with a scan and stays within its limits. Method: random puts,
// overwrites and deletes, also several in one entry, in queues with nested names that grow and
// shrink.
func TestLockQueuesAgreeWithScans(t *testing.T) {
	for name, bounds := range map[string][2]int{"ample": {8, 1 << 20}, "few queues": {2, 1 << 20}, "few bytes": {8, 2 << 10}} {
		t.Run(name, func(t *testing.T) {
			l := machine.DefaultLimits()
			l.MaxLockQueues, l.MaxLockQueueBytes = bounds[0], bounds[1]
			r, random, tooLarge := newRig(t, l), rand.New(rand.NewPCG(1, 2)), false
			prefix := func() []byte { return kvop.LockQueue([]string{"a", "a}/b", "c"}[random.IntN(3)]) }
			for step := range 1200 {
				var ops []kvop.Op
				for range 1 + random.IntN(8)/7 {
					op := kvop.Op{Kind: kvop.Delete, Key: fmt.Append(prefix(), random.IntN(24))}
					if growing := step/300%2 == 0; growing == (random.IntN(20) > 0) {
						op.Kind, op.Value = kvop.Put, fmt.Appendf(nil, "%016x client", random.Uint64())
					}
					ops = append(ops, op)
				}
				require.Equal(t, machine.StatusOK, r.do(apply(0, 0, ops...)).Status)
				if random.IntN(4) == 0 && !r.checkQueue(prefix()) {
					tooLarge = true
				}
				u, err := r.m.Usage()
				require.NoError(t, err)
				require.True(t, u.LockQueues <= l.MaxLockQueues && u.LockQueueBytes <= l.MaxLockQueueBytes, "%+v", u)
			}
			require.Equal(t, name == "few bytes", tooLarge)
		})
	}
}

// countedScans counts the scans of an engine.
type countedScans struct {
	env.Engine
	scans int
}

func (e *countedScans) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	e.scans++
	return e.Engine.Scan(lo, hi, fn)
}

// A lock that is in use is scanned once, even if its queue is often empty, and while other locks
// come and go.
func TestBusyLocksAreScannedOnce(t *testing.T) {
	l := machine.DefaultLimits()
	l.MaxLockQueues = 2
	r := newRig(t, l)
	engine := &countedScans{Engine: r.engine}
	r.m = open(t, engine, l)
	engine.scans = 0
	const rounds = 20
	for i := range rounds {
		for _, name := range []string{"busy", fmt.Sprint(i)} {
			key := fmt.Append(kvop.LockQueue(name), i)
			version := r.do(put(0, 0, string(key), "")).Ops[0].Version
			q, err := r.m.LockQueue(kvop.LockQueue(name))
			require.NoError(t, err)
			require.Equal(t, machine.LockPlace{Version: version}, q.Place(key, 1))
			r.do(apply(0, 0, kvop.Op{Kind: kvop.Delete, Key: key}))
		}
	}
	require.Equal(t, 1+rounds, engine.scans)
}
