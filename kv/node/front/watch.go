package front

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/watch"
)

const (
	// MaxWatchKeys limits the keys of one watch request.
	MaxWatchKeys = 1024
	// maxWatchWait limits how long a request waits for changes. It is also the time after which the
	// node forgets a client that has gone away.
	maxWatchWait = 30 * time.Second
	// longWatchMs is the wait from which a watch ends on a full second, so that the responses to
	// many watches, and the requests that follow them, travel together.
	longWatchMs = 4000
)

func checkWatch(req *kvpb.Request, limits *machine.Limits) error {
	if len(req.ScanPrefix) > limits.MaxKey {
		return fmt.Errorf("the prefix has %d bytes, the limit for keys is %d", len(req.ScanPrefix), limits.MaxKey)
	}
	if len(req.WatchKeys) > MaxWatchKeys {
		return fmt.Errorf("the request watches %d keys, the limit is %d: split it", len(req.WatchKeys), MaxWatchKeys)
	}
	for _, key := range req.WatchKeys {
		if len(key) == 0 || len(key) > limits.MaxKey {
			return fmt.Errorf("a watched key must be 1 to %d bytes long, got %d", limits.MaxKey, len(key))
		}
	}
	return nil
}

// watches counts the watch requests that wait in the node's replicas.
type watches struct{ count int }

// watch handles WATCH (NODE-22).
func (f *Front) watch(q *request) {
	if f.watches.count >= f.cfg.Requests.Watches {
		f.cfg.Requests.Observer.Reached(limit.Watches)
		q.rejectOverloaded()
		return
	}
	if f.cfg.sharded() {
		cluster := &f.Directory.Table().Cluster
		for _, key := range q.req.WatchKeys {
			if err := checkKey(cluster, uint64(q.replica.Group()), key); err != nil {
				q.rejectInvalid(err)
				return
			}
		}
	}
	f.watches.count++
	until := f.Host.Now().Add(min(time.Duration(q.req.WatchWaitMs)*time.Millisecond, maxWatchWait))
	if q.req.WatchWaitMs >= longWatchMs {
		until -= until % env.Instant(time.Second)
	}
	w := &watcher{request: *q, watches: &f.watches, after: q.req.WatchAfter}
	w.watch = watch.Watch{
		Keys: q.req.WatchKeys, Prefix: q.req.ScanPrefix, After: q.req.WatchAfter, Until: until,
		Credit: int(min(uint64(q.req.WatchCredit), uint64(f.cfg.Requests.WatchCredit))), Watcher: w,
	}
	f.cfg.Requests.Observer.If(limit.WatchCredit, uint64(w.watch.Credit) < uint64(q.req.WatchCredit))
	w.req = nil // A node keeps many watches for a long time, so the message must not be retained.
	switch {
	case w.after == 0:
		q.use().Read(&watchStart{watcher: w})
	case w.after > q.replica.Raft().LastIndex():
		q.use().Read(unknownPosition{w})
	default:
		q.use().Watches().Add(&w.watch)
	}
}

// watchStart is the linearizable read that gives a new watch its position. The applied index would
// not do: a new or a deposed leader has not applied all acknowledged writes, and the watch would
// report them as new.
type watchStart struct {
	*watcher
	// firstRead is the applied index at the first call of Read.
	firstRead uint64
}

// Read implements replica.Reader. A transaction is acknowledged before its participants have
// applied it, so the watch waits for prepared transactions as other reads do. It does not wait for
// those that are prepared in the meantime, which might never end on a busy prefix.
func (s *watchStart) Read(m *machine.Machine) int {
	if s.firstRead == 0 {
		s.firstRead, _ = m.Applied()
	}
	if m.OldestPrepared() > s.firstRead {
		return 0
	}
	if w := &s.watch; slices.ContainsFunc(w.Keys, m.ReadBlocked) || len(w.Keys) == 0 && m.ScanBlocked(w.Prefix) {
		return replica.Blocked
	}
	return 0
}

// ReadDone implements replica.Reader.
func (s *watchStart) ReadDone(index uint64) { s.Changed(index, nil, false) }

// ReadDropped implements replica.Reader.
func (s *watchStart) ReadDropped(why replica.Drop) { s.drop(why) }

// unknownPosition handles a watch whose position is beyond the end of the log. Either this replica
// is no longer the leader, or the position comes from a history that the cluster has lost, as when
// old copies of the data directories were put back. A linearizable read tells the two apart.
type unknownPosition struct{ *watcher }

// Read implements replica.Reader.
func (unknownPosition) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader.
func (u unknownPosition) ReadDone(uint64) { u.HistoryGone() }

// ReadDropped implements replica.Reader.
func (u unknownPosition) ReadDropped(why replica.Drop) { u.drop(why) }

// watcher converts the events of a replica's watch into responses.
type watcher struct {
	watch   watch.Watch
	watches *watches
	// after is the index of the last response.
	after uint64
	request
}

// watchResponse lets a response and its first change share one allocation.
type watchResponse struct {
	resp  kvpb.Response
	first kvpb.Change
	list  [1]*kvpb.Change
}

// Changed implements watch.Watcher.
func (w *watcher) Changed(index uint64, changes []machine.Change, more bool) {
	if !more {
		w.watches.count--
	}
	m := &watchResponse{}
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
		c, out := &changes[i], m.resp.Changes[i]
		out.Key, out.Value, out.Version, out.Erased, out.Index = c.Key, c.Value, c.Version, c.Deleted, c.Index
	}
	w.respond(&m.resp)
}

// HistoryGone implements watch.Watcher.
func (w *watcher) HistoryGone() {
	w.watches.count--
	w.reject(kvpb.Code_HISTORY_GONE, fmt.Sprintf("node %d does not have all changes after log index %d: read the current state", w.cfg.ID, w.after))
}

// WatchDropped implements watch.Watcher.
func (w *watcher) WatchDropped(why watch.Reason) { w.drop(replica.DropOf(why)) }

func (w *watcher) drop(why replica.Drop) {
	w.watches.count--
	w.dropped(why)
}
