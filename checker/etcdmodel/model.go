package etcdmodel

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Model is the state of a keyspace. The messages that it returns share memory with it, and must not
// be modified.
type Model struct {
	// history has an element for each revision from first on.
	history []revision
	first   int64
	// compacted is -1 before the first compaction. dropped is the revision of the last drop.
	compacted, dropped int64
	leases             map[int64]lease
	// now is the lease time, and margin is added to it when a TTL starts.
	now, margin time.Duration
	// old is set below feature level 9.
	old bool
	settings
}

// revision has all keys as they were at a revision, and the changes that it made.
type revision struct {
	keys   map[string]*etcdpb.KeyValue
	events []*etcdpb.Event
	// written is the lease time of the changes.
	written time.Duration
}

// lease has a TTL in seconds, and a deadline in milliseconds of lease time.
type lease struct{ ttl, deadline int64 }

// New returns an empty keyspace at revision 1. A lease lasts margin longer than its TTL.
func New(margin time.Duration) *Model {
	return &Model{history: make([]revision, 1), first: 1, compacted: -1, leases: map[int64]lease{}, margin: margin}
}

// NewOld is like New for a keyspace at feature level 8.
func NewOld(margin time.Duration) *Model {
	m := New(margin)
	m.old = true
	return m
}

// Upgrade raises the feature level to 9, from which on a watch can start at the current revision.
func (m *Model) Upgrade() {
	m.old = false
	m.leaveDropBehind()
}

// leaveDropBehind makes sure that the current revision is not one whose events are missing.
func (m *Model) leaveDropBehind() {
	switch {
	case m.old || m.dropped != m.Revision():
	case m.dropped == m.first: // No client of the old cluster has come near this revision.
		m.dropped--
	default:
		m.history = append(m.history, revision{written: m.now})
	}
}

// Clone returns a copy that later commands do not change.
func (m *Model) Clone() *Model {
	c := *m
	c.history, c.leases = slices.Clip(m.history), maps.Clone(m.leases)
	return &c
}

// At returns a copy with the keys of an earlier revision, or nil if the model has no such revision.
func (m *Model) At(revision int64) *Model {
	if revision < m.first || revision > m.Revision() {
		return nil
	}
	c := m.Clone()
	c.history = slices.Clip(c.history[:revision-m.first+1])
	return c
}

// Revision returns the current revision.
func (m *Model) Revision() int64 { return m.first + int64(len(m.history)) - 1 }

func (m *Model) newest() *revision { return &m.history[len(m.history)-1] }

// StartAt gives a keyspace that has no history the first revision of a restored cluster.
func (m *Model) StartAt(first int64) {
	m.first = first
	m.compacted = first
	m.dropped = first
	m.leaveDropBehind()
}

// Dropped returns the revision of the last drop, which has no events, or 0.
func (m *Model) Dropped() int64 { return m.dropped }

// FirstWatchable returns the first revision at which a new watch may start.
func (m *Model) FirstWatchable() int64 {
	if m.dropped != 0 {
		return max(m.compacted, m.dropped+1)
	}
	return max(m.compacted, 0)
}

// Key returns a key as it is now, or nil.
func (m *Model) Key(key []byte) *etcdpb.KeyValue { return m.newest().keys[string(key)] }

// Leases returns the IDs of the leases, in the order in which they expire.
func (m *Model) Leases() []int64 {
	return slices.SortedFunc(maps.Keys(m.leases), func(a, b int64) int {
		return cmp.Or(cmp.Compare(m.leases[a].deadline, m.leases[b].deadline), cmp.Compare(uint64(a), uint64(b)))
	})
}

// Events returns what a watch receives for the revisions from first to last, whether or not they
// are compacted. The start revision of the request is ignored.
func (m *Model) Events(req *etcdpb.WatchCreateRequest, first, last int64) (events []*etcdpb.Event) {
	for r := max(first, m.first); r <= min(last, m.Revision()); r++ {
		for _, e := range m.history[r-m.first].events {
			filter := etcdpb.WatchCreateRequest_NOPUT
			if e.Type == etcdpb.Event_DELETE {
				filter = etcdpb.WatchCreateRequest_NODELETE
			}
			if !req.PrevKv {
				e = &etcdpb.Event{Type: e.Type, Kv: e.Kv}
			}
			if selects(req.Key, req.RangeEnd, e.Kv.Key) && !slices.Contains(req.Filters, filter) {
				events = append(events, e)
			}
		}
	}
	return events
}

// Apply executes a command.
func (m *Model) Apply(c *etcdpb.Command) *etcdpb.Reply {
	reply := &etcdpb.Reply{}
	switch {
	case c.Op != nil:
		reply.Op, reply.Failure = m.execute(c.Op)
	case c.Compact != nil:
		reply.Failure = m.compact(c.Compact.Revision)
	case c.Grant != nil:
		if reply.Failure = m.checkGrant(c.Grant); reply.Failure == etcdpb.Failure_SUCCESS {
			reply.Leases = append(reply.Leases, m.startTTL(c.Grant.ID, max(c.Grant.TTL, 2)))
		}
	case c.Revoke != nil:
		reply.Failure = m.revoke(c.Revoke.ID)
	case len(c.Renew) > 0:
		for _, id := range c.Renew {
			resp := &etcdpb.LeaseResponse{ID: int64(id)}
			if l, exists := m.leases[resp.ID]; exists {
				resp = m.startTTL(resp.ID, l.ttl)
			}
			reply.Leases = append(reply.Leases, resp)
		}
	case c.Drop:
		m.history = append(m.history, revision{})
		m.dropped = m.Revision()
		m.leaveDropBehind()
		m.compacted = m.Revision()
		clear(m.leases)
	case c.Quota != nil || c.RetentionMs != nil:
		reply.Failure = m.configure(c)
	default:
		reply.Failure = etcdpb.Failure_MALFORMED
	}
	reply.Revision = m.Revision()
	return reply
}

// Query answers a query for a transaction or for leases. It answers one for a page with the whole
// range, sorted as requested. For the history, see Events.
func (m *Model) Query(q *etcdpb.Query) *etcdpb.Reply {
	reply := &etcdpb.Reply{Revision: m.Revision(), Compacted: m.FirstWatchable()}
	switch {
	case q.Page != nil:
		if reply.Failure = m.checkRevision(max(q.Page.Revision, 0)); reply.Failure == etcdpb.Failure_SUCCESS {
			reply.Op = &etcdpb.ResponseOp{ResponseRange: m.begin().read(q.Page)}
		}
	case q.Txn != nil:
		reply.Op, reply.Failure = m.execute(&etcdpb.RequestOp{RequestTxn: q.Txn})
	case q.Lease != nil:
		reply.Leases = append(reply.Leases, m.timeToLive(q.Lease))
	case q.Leases:
		for _, id := range m.Leases() {
			reply.Leases = append(reply.Leases, &etcdpb.LeaseResponse{ID: id})
		}
	}
	return reply
}

// Advance sets the lease time. It expires the leases that are due, until that has deleted budget
// leases and keys, and returns their IDs.
func (m *Model) Advance(now time.Duration, budget int) (expired []int64) {
	m.now = now
	if budget > 0 {
		m.noteOutdated()
	}
	for _, id := range m.Leases() {
		if budget > 0 && m.leases[id].deadline <= now.Milliseconds() {
			budget -= 1 + len(m.keysOf(id))
			m.revoke(id)
			expired = append(expired, id)
		}
	}
	return expired
}

func (m *Model) compact(revision int64) etcdpb.Failure {
	switch {
	case revision <= m.compacted:
		return etcdpb.Failure_COMPACTED
	case revision > m.Revision():
		return etcdpb.Failure_FUTURE_REVISION
	}
	m.compacted = revision
	return etcdpb.Failure_SUCCESS
}

func (m *Model) checkGrant(req *etcdpb.LeaseGrantRequest) etcdpb.Failure {
	switch _, exists := m.leases[req.ID]; {
	case m.full:
		return etcdpb.Failure_QUOTA_EXCEEDED
	case req.ID == 0:
		return etcdpb.Failure_LEASE_NOT_FOUND
	case req.TTL > 9e9:
		return etcdpb.Failure_LEASE_TTL_TOO_LARGE
	case exists:
		return etcdpb.Failure_LEASE_EXISTS
	}
	return etcdpb.Failure_SUCCESS
}

// ttlStart returns the millisecond from which a TTL that starts now counts.
func (m *Model) ttlStart() int64 { return (m.now + m.margin).Milliseconds() + 1 }

func (m *Model) startTTL(id, ttl int64) *etcdpb.LeaseResponse {
	m.leases[id] = lease{ttl: ttl, deadline: m.ttlStart() + 1000*ttl}
	return &etcdpb.LeaseResponse{ID: id, TTL: ttl}
}

func (m *Model) keysOf(id int64) (keys [][]byte) {
	for _, kv := range m.newest().find([]byte{0}, []byte{0}) {
		if kv.Lease == id {
			keys = append(keys, kv.Key)
		}
	}
	return keys
}

func (m *Model) revoke(id int64) etcdpb.Failure {
	if _, exists := m.leases[id]; !exists {
		return etcdpb.Failure_LEASE_NOT_FOUND
	}
	t := m.begin()
	for _, key := range m.keysOf(id) {
		t.delete(&etcdpb.DeleteRangeRequest{Key: key})
	}
	t.commit()
	delete(m.leases, id)
	return etcdpb.Failure_SUCCESS
}

func (m *Model) timeToLive(req *etcdpb.LeaseRequest) *etcdpb.LeaseResponse {
	l, exists := m.leases[req.ID]
	if !exists {
		return &etcdpb.LeaseResponse{ID: req.ID, TTL: -1}
	}
	resp := &etcdpb.LeaseResponse{ID: req.ID, GrantedTTL: l.ttl, TTL: max(l.deadline-m.ttlStart()-1, 0) / 1000}
	if req.Keys {
		resp.Keys = m.keysOf(req.ID)
	}
	return resp
}

// Records returns the keys and leases as a backup has them, after a record with a revision that
// must exceed those of all keys.
func (m *Model) Records(revision int64) []*etcdpb.Record {
	records := []*etcdpb.Record{{Revision: revision}}
	for _, id := range m.Leases() {
		records = append(records, &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: id, TTL: m.leases[id].ttl}})
	}
	for _, key := range slices.Sorted(maps.Keys(m.newest().keys)) {
		records = append(records, &etcdpb.Record{Kv: m.newest().keys[key]})
	}
	return records
}

// Replace executes a whole load of what Records has returned, from feature level 9 on.
func (m *Model) Replace(records []*etcdpb.Record) {
	m.Apply(&etcdpb.Command{Drop: true})
	m.Load(max(m.Revision(), records[0].Revision), records)
}

// Load gives the keyspace the keys and leases of a file, and nothing else, at a revision. If that
// is the last revision of the file, its changes can be watched.
func (m *Model) Load(first int64, records []*etcdpb.Record) {
	loaded := revision{keys: map[string]*etcdpb.KeyValue{}, written: m.now}
	m.leases = map[int64]lease{}
	for _, r := range records {
		switch {
		case r.Lease != nil:
			m.startTTL(r.Lease.ID, r.Lease.TTL)
		case r.Kv != nil:
			loaded.keys[string(r.Kv.Key)] = r.Kv
		}
		switch first {
		case r.Kv.GetModRevision():
			loaded.events = append(loaded.events, &etcdpb.Event{Kv: r.Kv})
		case r.Deleted.GetModRevision():
			loaded.events = append(loaded.events, &etcdpb.Event{Type: etcdpb.Event_DELETE, Kv: r.Deleted})
		}
	}
	m.history = []revision{loaded}
	m.StartAt(first)
}
