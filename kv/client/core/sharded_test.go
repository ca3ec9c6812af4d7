package core

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// step does one random thing.
func (w *shardWorld) step() {
	ep := rapid.IntRange(0, len(w.up)-1).Draw(w.t, "ep")
	part := rapid.IntRange(0, len(w.parts)-1).Draw(w.t, "part")
	switch a := rapid.IntRange(0, 25).Draw(w.t, "action"); a {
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
		w.elect(part)
	case 15:
		w.place(part)
		w.publish()
	case 16: // a node learns of a newer table
		node := rapid.IntRange(0, len(w.holds)-1).Draw(w.t, "learns")
		w.holds[node] = rapid.IntRange(w.holds[node], len(w.tables)-1).Draw(w.t, "table")
	case 17, 18, 19:
		w.connect(ep)
	case 20:
		w.disconnect(ep)
	case 21:
		if rapid.IntRange(0, 3).Draw(w.t, "expire") == 0 {
			clear(w.parts[part].sessions)
		}
	case 22:
		if len(w.hung) > 0 {
			w.close(w.hung[0])
		}
	case 23:
		w.scan()
	case 24: // a node is wiped and joins another cluster, or gets its old data back
		node := rapid.IntRange(0, len(w.holds)-1).Draw(w.t, "strays")
		w.restart(node, !w.strays[node] && w.c.routes.known) // before, the client belongs to no cluster
	default:
		w.now += rapid.Int64Range(1, 150).Draw(w.t, "time")
		w.c.Tick(w.instant())
	}
	w.pump()
}

// restart breaks the links to a node, which then may belong to another cluster.
func (w *shardWorld) restart(node int, stray bool) {
	w.strays[node] = stray
	for ep := range w.up {
		if w.nodeAt[ep] == node && w.up[ep] {
			w.disconnect(ep)
		}
	}
}

// scan begins or continues a scan.
func (w *shardWorld) scan() {
	if len(w.scans) > 0 {
		s := w.scans[0]
		w.scans = w.scans[1:]
		w.turn(s)
		return
	}
	s := &walk{prefix: rapid.SampledFrom([]string{"", "anchor", "a", "{tag}", "{tag}a", "nothing"}).Draw(w.t, "prefix"), seen: map[string]bool{}}
	w.walks = append(w.walks, s)
	w.turn(s)
}

// heal repairs the cluster and advances the time until all operations are done.
func (w *shardWorld) heal() {
	for p := range w.parts {
		w.parts[p].leader = w.replicas[p][rapid.IntRange(0, len(w.replicas[p])-1).Draw(w.t, "lastLeader")]
	}
	w.publish()
	for node := range w.holds {
		w.holds[node] = len(w.tables) - 1
		w.restart(node, false)
	}
	for range 4000 {
		for len(w.hung) > 0 {
			w.close(w.hung[0])
		}
		for ep := range w.up {
			w.connect(ep)
		}
		for len(w.scans) > 0 {
			w.scan()
		}
		w.pump()
		if w.c.Pending() == 0 && len(w.scans) == 0 {
			return
		}
		w.deliverAll()
		w.pump()
		if len(w.requests) == 0 && len(w.hung) == 0 && w.c.Pending() > 0 {
			w.wake()
			w.pump()
		}
	}
	require.Zero(w.t, w.c.Pending(), "a healthy cluster did not get the operations done")
}

// verify compares the reported outcome of each operation with what happened.
func (w *shardWorld) verify() {
	for len(w.proposed) > 0 { // what may still be applied is
		w.execute(w.proposed[0].req)
		w.proposed = w.proposed[1:]
	}
	for len(w.requests) > 0 {
		fl := w.requests[0]
		if p := fl.req.Partition; p != 0 && (fl.req.Kind == kvpb.RequestKind_WRITE || fl.req.Kind == kvpb.RequestKind_TXN) && w.parts[p-1].leader == w.nodeAt[fl.ep] {
			w.execute(fl.req)
		}
		w.requests = w.requests[1:]
	}
	require.Len(w.t, w.done, w.serial, "CORE-1")
	require.Empty(w.t, w.open)
	for tag, d := range w.done {
		require.Equal(w.t, d.Outcome == OK, d.Err == nil)
		op := w.specs[tag]
		switch op.Kind {
		case MultiGet:
			w.verifyReads(&op, &d)
		case MultiPut:
			w.verifyItems(&op, &d)
		default:
			w.verifyOne(tag, &op, &d)
		}
	}
	for _, s := range w.walks {
		w.verifyWalk(s)
	}
}

func (w *shardWorld) times(tag string) int {
	n := 0
	for _, p := range w.parts {
		n += p.items[tag]
	}
	return n
}

func (w *shardWorld) verifyOne(tag string, op *Op, d *Completion) {
	if op.Kind == Batch {
		w.verifyBatch(op, d)
	}
	w.verifyApplied(tag, d, w.times(tag))
	if op.Kind == Get && d.Result.Found {
		require.Equal(w.t, w.keyOf[string(d.Result.Value)], string(op.Key))
	}
}

// verifyBatch checks that all writes of a batch are applied or none, and that its reads are a
// consistent snapshot.
func (w *shardWorld) verifyBatch(op *Op, d *Completion) {
	if op.Items[0].Kind != Get {
		for _, it := range op.Items {
			if it.Kind != Delete {
				require.Equal(w.t, w.times(string(op.Items[0].Value)), w.times(string(it.Value)), "half of a batch")
			}
		}
		return
	}
	require.NotEqual(w.t, Unknown, d.Outcome, "a read is never unknown")
	if d.Outcome == OK {
		one, _, _ := strings.Cut(string(d.Result.Items[0].Value), "/")
		two, _, _ := strings.Cut(string(d.Result.Items[1].Value), "/")
		require.Equal(w.t, one, two, "CORE-26: two keys that are always written together")
	}
}

// verifyReads: each item of a MultiGet has the value of its own key, or no value.
func (w *shardWorld) verifyReads(op *Op, d *Completion) {
	require.NotEqual(w.t, Unknown, d.Outcome)
	for i, it := range d.Result.Items {
		require.Equal(w.t, it.Outcome == OK, it.Err == nil)
		if it.Outcome == OK {
			require.True(w.t, it.Found)
			require.Equal(w.t, "of "+string(op.Items[i].Key), string(it.Value))
			require.Equal(w.t, uint64(w.partition(op.Items[i].Key)), it.Partition)
		} else {
			require.Equal(w.t, Failed, it.Outcome)
			require.Equal(w.t, Failed, d.Outcome)
		}
	}
	require.True(w.t, d.Outcome != OK || len(d.Result.Items) == len(op.Items))
}

// verifyItems: each item of a MultiPut, and the whole, have a true outcome.
func (w *shardWorld) verifyItems(op *Op, d *Completion) {
	n := map[Outcome]int{}
	for i := range op.Items {
		it := ItemResult{Outcome: d.Outcome, Err: d.Err}
		if d.Result.Items != nil {
			it = d.Result.Items[i]
		}
		n[it.Outcome]++
		tag := string(op.Items[i].Value)
		times := w.times(tag)
		switch it.Outcome {
		case OK:
			require.NoError(w.t, it.Err)
			require.Equal(w.t, 1, times, "item %s is OK, so it was applied exactly once", tag)
		case Failed:
			require.Error(w.t, it.Err)
			require.Zero(w.t, times, "item %s failed, so it was never applied: %v", tag, it.Err)
		case Unknown:
			require.Error(w.t, it.Err)
			require.LessOrEqual(w.t, times, 1, "item %s is unknown, so it was applied at most once", tag)
		default:
			require.Fail(w.t, "an item without an outcome")
		}
	}
	want := Unknown
	switch len(op.Items) {
	case n[OK]:
		want = OK
	case n[Failed]:
		want = Failed
	}
	require.Equal(w.t, want, d.Outcome, "%v", n)
}

// verifyWalk: a completed scan has each key that existed all the time.
func (w *shardWorld) verifyWalk(s *walk) {
	if !s.over || s.seen == nil {
		return
	}
	for i := range anchors {
		if strings.HasPrefix(anchor(i), s.prefix) {
			require.True(w.t, s.seen[anchor(i)], "CORE-17: a scan of %q missed %s", s.prefix, anchor(i))
		}
	}
}

// In a sharded cluster each operation completes exactly once with its true outcome, whatever
// happens, and CORE-1 to CORE-17 hold for each partition. Random schedules have loss, delay,
// reordering, repetition, broken links, changes of leaders, moves, old tables, expired sessions and
// scans.
func TestShardedOutcomesAreTruthful(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		w := newShardWorld(t, false)
		for range rapid.IntRange(1, 150).Draw(t, "steps") {
			w.step()
		}
		w.heal()
		w.verify()
	})
}

// CORE-25 and CORE-26: transactions over several partitions are applied once or not at all, and a
// batch of Gets never shows half of one.
func TestBatchesOverPartitionsAreAtomic(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		w := newShardWorld(t, false)
		w.twins = true
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			w.step()
		}
		w.heal()
		w.verify()
	})
}

// A client whose cluster is wiped and bootstrapped again soon reports that, truthfully, and leaves
// no trace in the new cluster.
func TestWipedClusterIsNoticed(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		w := newShardWorld(t, false)
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			w.step()
		}
		if !w.c.routes.known {
			return
		}
		for len(w.hung) > 0 {
			w.close(w.hung[0])
		}
		for node := range w.holds {
			w.restart(node, true)
		}
		wiped := w.now
		for w.c.Pending() > 0 {
			for ep := range w.up {
				w.connect(ep)
			}
			w.pump()
			w.deliverAll()
			w.pump()
			if len(w.requests) == 0 && w.c.Pending() > 0 {
				w.wake()
				w.pump()
			}
			require.Less(t, w.now-wiped, int64(1000), "operations go on for long in a cluster that is not theirs")
		}
		w.pump() // the last ones may have ended when their connections did
		w.verify()
	})
}

// Close completes everything at once and truthfully.
func TestShardedCloseCompletesEverythingTruthfully(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		w := newShardWorld(t, true)
		for range rapid.IntRange(1, 150).Draw(t, "steps") {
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
