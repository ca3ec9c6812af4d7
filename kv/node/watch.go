package node

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

const (
	// maxWatchWait bounds how long a node waits for changes. Clients that are gone are forgotten
	// then.
	maxWatchWait = 30 * time.Second
	// longWatchMs is the time from which watches end at full seconds, so that their answers, and
	// the requests that follow, travel together.
	longWatchMs = 4000
	// MaxWatchKeys bounds the keys of one request, and maxWatches the requests that a node keeps.
	MaxWatchKeys = 1024
	maxWatches   = 1 << 17
	// maxWatchCredit bounds the bytes that one request can get.
	maxWatchCredit = 1 << 20
)

// checkWatch returns what is wrong with a watch, or "".
func checkWatch(req *kvpb.Request, limits *machine.Limits) string {
	if len(req.ScanPrefix) > limits.MaxKey {
		return fmt.Sprintf("the prefix has %d bytes, the limit of keys is %d", len(req.ScanPrefix), limits.MaxKey)
	}
	if len(req.WatchKeys) > MaxWatchKeys {
		return fmt.Sprintf("the request watches %d keys, the limit is %d: split it", len(req.WatchKeys), MaxWatchKeys)
	}
	for _, key := range req.WatchKeys {
		if len(key) == 0 || len(key) > limits.MaxKey {
			return fmt.Sprintf("a watched key must be 1 to %d bytes long, got %d", limits.MaxKey, len(key))
		}
	}
	return ""
}

// watch waits for changes (NODE-22).
func (n *Node) watch(q *request) {
	if n.watching >= maxWatches {
		q.overloaded()
		return
	}
	if n.cfg.sharded() {
		for _, key := range q.req.WatchKeys {
			if message := misplaced(&n.agent.table.Cluster, uint64(q.replica.Group()), key); message != "" {
				q.refuse(kvpb.Code_INVALID, message)
				return
			}
		}
	}
	n.watching++
	until := n.host.Now().Add(min(time.Duration(q.req.WatchWaitMs)*time.Millisecond, maxWatchWait))
	if q.req.WatchWaitMs >= longWatchMs {
		until -= until % env.Instant(time.Second)
	}
	w := &watcher{request: *q, after: q.req.WatchAfter}
	w.watch = replica.Watch{
		Keys: q.req.WatchKeys, Prefix: q.req.ScanPrefix, After: q.req.WatchAfter, Until: until,
		Credit: int(min(q.req.WatchCredit, maxWatchCredit)), Watcher: w,
	}
	w.req = nil // a node keeps many watches, and for long
	if w.watch.After > q.replica.Raft().LastIndex() {
		n.use(q.replica).Read(unknownPosition{w})
		return
	}
	n.use(q.replica).Watch(&w.watch)
}

// unknownPosition handles a watch whose position is beyond the end of the log. Either this replica
// is no longer the leader, or the position comes from a history that the cluster has lost, as when
// old copies of the data directories were put back. A linearizable read tells the two apart.
type unknownPosition struct{ *watcher }

// Read implements replica.Reader.
func (unknownPosition) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader.
func (u unknownPosition) ReadDone(uint64) { u.HistoryGone() }

// ReadDropped implements replica.Reader.
func (u unknownPosition) ReadDropped(why replica.Drop) { u.WatchDropped(why) }

// watcher answers a watch. after is the index of the last answer.
type watcher struct {
	watch replica.Watch
	after uint64
	request
}

// changed is an answer, allocated together with its first change.
type changed struct {
	resp  kvpb.Response
	first kvpb.Change
	list  [1]*kvpb.Change
}

// Changed implements replica.Watcher.
func (w *watcher) Changed(index uint64, changes []machine.Change, more bool) {
	if !more {
		w.node.watching--
	}
	m := &changed{}
	m.resp.Code, m.resp.Index, m.resp.ChangesAfter, m.resp.Watching = kvpb.Code_OK, index, w.after, more
	w.after = index
	if len(changes) > 0 {
		m.list[0] = &m.first
		m.resp.Changes = m.list[:]
	}
	for i := range changes {
		if i > 0 {
			m.resp.Changes = append(m.resp.Changes, &kvpb.Change{})
		}
		c, b := &changes[i], m.resp.Changes[i]
		b.Key, b.Value, b.Version, b.Erased, b.Index = c.Key, c.Value, c.Version, c.Erased, c.Index
	}
	w.respond(&m.resp)
}

// HistoryGone implements replica.Watcher.
func (w *watcher) HistoryGone() {
	w.node.watching--
	w.refuse(kvpb.Code_HISTORY_GONE, fmt.Sprintf("node %d does not know all changes since log index %d: read the present state", w.node.cfg.ID, w.after))
}

// WatchDropped implements replica.Watcher.
func (w *watcher) WatchDropped(why replica.Drop) {
	w.node.watching--
	w.dropped(why)
}
