package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/env"
)

// world is a core and its unsharded cluster. All three parts share the links.
type world struct {
	*links
	*fakeCluster
	*schedule
}

func newWorld(t *rapid.T) *world {
	n := rapid.IntRange(1, 4).Draw(t, "endpoints")
	cfg := Config{
		Endpoints: n, Seed: rapid.Uint64().Draw(t, "seed"),
		AttemptTimeout: 100, RetryBackoffMin: 5, RetryBackoffMax: 80,
		MaxOutstanding: rapid.IntRange(1, 12).Draw(t, "outstanding"), MaxQueued: rapid.IntRange(0, 6).Draw(t, "queued"),
		SessionWindow: rapid.IntRange(1, 8).Draw(t, "window"), KeepAlive: 700,
		LargeBytes: rapid.SampledFrom([]int{0, 1}).Draw(t, "large"),
	}
	for i := range n {
		cfg.Addresses = append(cfg.Addresses, fmt.Sprintf("addr%d", i))
	}
	l := &links{t: t, up: make([]bool, n)}
	cluster := newFakeCluster(l, rapid.Uint64Range(1, 8).Draw(t, "serverWindow"))
	return &world{l, cluster, newSchedule(cfg, cluster, l)}
}

// pump executes the output and checks what can be checked immediately.
func (w *world) pump() {
	require.NoError(w.t, w.c.CheckInvariants())
	out := w.c.Output()
	for _, d := range out.Done {
		w.complete(d)
	}
	for _, s := range out.Sends {
		w.send(s)
	}
}

// submit starts a random operation with a unique value or key.
func (w *world) submit() {
	w.serial++
	kind := Kind(rapid.IntRange(int(Put), int(Batch)).Draw(w.t, "kind"))
	tag := fmt.Sprintf("op%d", w.serial)
	key := fmt.Appendf(nil, "key%d", rapid.IntRange(0, 2).Draw(w.t, "key"))
	op := Op{
		Kind: kind, Key: key, Value: []byte(tag), Tag: tag,
		ExpectVersion: w.index + 1, ExpectValue: w.data[string(key)].data,
		Stale:     rapid.Bool().Draw(w.t, "stale"),
		NoSession: rapid.IntRange(0, 3).Draw(w.t, "noSession") == 0,
	}
	op.Follower = !op.Stale && rapid.Bool().Draw(w.t, "follower")
	switch kind {
	case Delete:
		op.Key = []byte(tag)
	case Batch:
		op.Items = []Item{
			{Kind: Put, Key: key, Value: []byte(tag)},
			{Kind: PutIfAbsent, Key: []byte("other"), Value: []byte(tag)},
		}
	case CASVersion:
		op.ExpectVersion = max(w.data[string(key)].version, 1)
	}
	if rapid.Bool().Draw(w.t, "hasDeadline") {
		op.Deadline = env.Instant(w.now + rapid.Int64Range(0, 400).Draw(w.t, "deadline"))
	}
	id := w.c.Submit(w.instant(), op)
	w.open[id] = tag
}

// step does one random thing.
func (w *world) step() {
	ep := rapid.IntRange(0, len(w.up)-1).Draw(w.t, "ep")
	switch a := rapid.IntRange(0, 19).Draw(w.t, "action"); a {
	case 0, 1, 2, 3:
		w.submit()
	case 4:
		w.cancel()
	case 5, 6, 7, 8:
		w.deliverRequest()
	case 9, 10, 11:
		w.deliverAnswer()
	case 12:
		takeAt(w.t, &w.answers)
	case 13:
		w.decideProposal()
	case 14:
		w.leader = rapid.IntRange(-1, len(w.up)-1).Draw(w.t, "leader")
	case 15, 16:
		w.up[ep] = true
		w.c.Connected(w.instant(), ep)
	case 17:
		w.disconnect(ep)
	case 18:
		if rapid.IntRange(0, 3).Draw(w.t, "expire") == 0 {
			clear(w.sessions)
		}
	default:
		w.now += rapid.Int64Range(1, 150).Draw(w.t, "time")
		w.c.Tick(w.instant())
	}
	w.pump()
}

// heal repairs the cluster and advances the time until all operations are done.
func (w *world) heal() {
	w.leader = rapid.IntRange(0, len(w.up)-1).Draw(w.t, "lastLeader")
	for ep := range w.up {
		w.up[ep] = true
		w.c.Connected(w.instant(), ep)
	}
	w.pump()
	for range 2000 {
		if w.c.Pending() == 0 {
			return
		}
		w.deliverAll()
		w.pump()
		if len(w.requests) == 0 && w.c.Pending() > 0 {
			w.wake()
			w.pump()
		}
	}
	require.Zero(w.t, w.c.Pending(), "a healthy cluster did not get the operations done")
}

// verify compares the reported outcome of each operation with what happened.
func (w *world) verify() {
	for len(w.proposed) > 0 { // apply everything that may still be applied
		w.execute(w.proposed[0].req)
		w.proposed = w.proposed[1:]
	}
	for len(w.requests) > 0 {
		if w.requests[0].req.Kind != 0 && w.requests[0].ep == w.leader {
			w.execute(w.requests[0].req)
		}
		w.requests = w.requests[1:]
	}
	require.Len(w.t, w.done, w.serial, "CORE-1")
	require.Empty(w.t, w.open)
	for tag, d := range w.done {
		w.verifyApplied(tag, &d, w.applied[tag])
		require.Equal(w.t, d.Outcome == OK, d.Err == nil)
	}
}

// Each operation completes exactly once with its true outcome. Random schedules have loss, delay,
// reordering, repetition, crashes, changes of leaders and expired sessions.
func TestOutcomesAreTruthful(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		for range rapid.IntRange(1, 150).Draw(t, "steps") {
			w.step()
		}
		w.heal()
		w.verify()
	})
}

// Close completes everything at once and truthfully.
func TestCloseCompletesEverythingTruthfully(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		for range rapid.IntRange(1, 80).Draw(t, "steps") {
			w.step()
		}
		w.c.Close(w.instant())
		w.pump()
		require.Zero(t, w.c.Pending())
		require.Equal(t, env.Never, w.c.Deadline())
		w.submit()
		w.pump()
		require.Equal(t, ReasonClosed, w.done[fmt.Sprintf("op%d", w.serial)].Err.Reason)
		w.verify()
	})
}

// CORE-9: two runs of one schedule send the same requests, byte for byte.
func TestSameCallsSameOutputs(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		twin := New(w.c.cfg, 0)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			op := Op{Kind: Put, Key: []byte("k"), Value: []byte("v"), Deadline: env.Instant(w.now + 500), Tag: "t"}
			ep := rapid.IntRange(0, len(w.up)-1).Draw(t, "ep")
			action := rapid.IntRange(0, 3).Draw(t, "action")
			w.now += rapid.Int64Range(0, 90).Draw(t, "time")
			for _, c := range []*Core{w.c, twin} {
				switch action {
				case 0:
					c.Submit(w.instant(), op)
				case 1:
					c.Connected(w.instant(), ep)
				case 2:
					c.Disconnected(w.instant(), ep, nil)
				default:
					c.Tick(w.instant())
				}
			}
			require.Equal(t, fmt.Sprint(w.c.Output()), fmt.Sprint(twin.Output()))
			require.Equal(t, w.c.Deadline(), twin.Deadline())
		}
	})
}

// CORE-8: slots and remembered attempts stay bounded after many operations on a cluster that never
// responds.
func TestMemoryIsBoundedWithoutResponses(t *testing.T) {
	c := New(Config{Endpoints: 2, MaxOutstanding: 8, MaxQueued: 4, AttemptTimeout: time.Second}, 0)
	c.Connected(0, 0)
	c.Connected(0, 1)
	now := env.Instant(0)
	for range 2000 {
		now = now.Add(300 * time.Millisecond)
		c.Submit(now, Op{Kind: Get, Key: []byte("k"), Deadline: now.Add(time.Minute)})
		c.Tick(now)
		require.NoError(t, c.CheckInvariants())
		out := c.Output()
		require.LessOrEqual(t, len(out.Sends), 64)
	}
	require.LessOrEqual(t, len(c.ops.slots), 8+4+internalOpsPerGroup)
	require.LessOrEqual(t, c.Pending(), 12)
}
