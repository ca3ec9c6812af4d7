package core

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// WatchOp asks for the changes in one partition.
type WatchOp struct {
	// Partition is 0 in an unsharded cluster. If it is negative, the operation only returns the
	// Layout of the cluster, as soon as that is known.
	Partition int
	// Keys are the keys to watch. If there are none, all keys that begin with Prefix are watched.
	Keys   [][]byte
	Prefix []byte
	// After is the log index after which changes are wanted; 0 asks for the current index. The core
	// advances it with each result.
	After uint64
	// Wait is how long the node waits for changes.
	Wait time.Duration
	// Credit is how many bytes of keys and values the node may send during Wait without another
	// request. If it is 0, the first changes end the operation.
	Credit int
	// Patience is how long the operation is retried after its first attempt has failed, or 0 for no
	// limit. These retries do not wait for changes.
	Patience time.Duration
}

// Watched is the result of a watch.
type Watched struct {
	// Changes are all changes up to Result.Index, in log order.
	Changes []*kvpb.Change
	// HistoryGone reports that the node no longer has all of the requested changes.
	HistoryGone bool
	// More reports that the operation continues and will have another result.
	More   bool
	Layout Layout
}

// Layout is the mapping from keys to partitions. It never changes during the life of a cluster.
type Layout struct{ table *table }

func (t *table) layout() Layout {
	return Layout{&table{partitions: t.partitions, seed: t.seed, tags: t.tags, cluster: t.cluster}}
}

// PartitionOf returns the partition of a key, or 0 in an unsharded cluster.
func (l Layout) PartitionOf(key []byte) int {
	if !l.table.sharded() {
		return 0
	}
	return l.table.partitionOf(key)
}

// Layout returns the layout of the cluster, if the routing table is known.
func (c *Core) Layout() (l Layout, known bool) {
	if !c.routes.known {
		return l, false
	}
	return c.routes.layout(), true
}

// limitWatchRetries starts the patience of a watch that is about to be retried. The retry asks for
// an immediate response, because a node that waits for changes cannot be told from a silent one.
func (o *op) limitWatchRetries(now env.Instant) {
	if w := o.spec.Watch; o.spec.Kind == Watch && w.Patience > 0 && o.attempts > 0 && o.deadline == 0 {
		o.deadline, w.Wait = now.Add(w.Patience), 0
	}
}

// watchContinues reports whether more responses to the current attempt will follow resp.
func (o *op) watchContinues(resp *kvpb.Response) bool {
	return resp.Watching && resp.Code == kvpb.Code_OK && o.spec.Kind == Watch && o.cur.id == resp.Id
}

// watched handles a response to the current attempt of a watch.
func (c *Core) watched(now env.Instant, o *op, ep int, resp *kvpb.Response) {
	w, more := o.spec.Watch, o.watchContinues(resp)
	switch {
	case resp.Code == kvpb.Code_CONDITION_FAILED, resp.Code == kvpb.Code_OK && resp.Index < w.After && !more:
		c.giveUp(now, o, ReasonBadAnswer, fmt.Sprintf("%s at index %d for a watch after index %d", resp.Code, resp.Index, w.After))
		return
	case resp.Code == kvpb.Code_OK && resp.ChangesAfter > w.After: // an earlier response was lost
		o.abandonAttempt()
		c.redirect(now, o)
		return
	case more && resp.Index <= w.After:
		return // a duplicate
	}
	r := resultOf(ep, o, resp)
	r.Watched = &Watched{Changes: resp.Changes, HistoryGone: resp.Code == kvpb.Code_HISTORY_GONE, More: more}
	if !more {
		c.finish(o, Completion{Outcome: OK, Result: r})
		return
	}
	w.After = resp.Index
	o.backoffs, o.redirects, o.timeouts = 0, 0, 0
	c.out.Done = append(c.out.Done, Completion{Op: o.id, Tag: o.spec.Tag, Outcome: OK, Result: r})
}
