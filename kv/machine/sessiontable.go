package machine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// sessionTable is the component that owns the client sessions and their saved results (kindSession,
// kindSaved). It makes retried commands take effect exactly once.
type sessionTable struct {
	store    *store
	limits   *Limits
	versions *versionState

	byID map[uint64]*session
	// oldest and newest are the ends of the list of sessions in order of their last activity.
	oldest, newest *session
	// results counts the saved results of all sessions. inlineBytes is the size of those that are
	// kept in memory, and largeBytes is the sum of session.largeBytes.
	results, inlineBytes, largeBytes int

	// dirty lists the sessions that the current batch has changed, in order of their first change.
	dirty []*session
	// uncommitted lists the separate results that the current batch has saved.
	uncommitted []resultRef
}

// resultRef identifies a saved result.
type resultRef struct {
	session *session
	seq     uint64
}

func newSessionTable(store *store, limits *Limits, versions *versionState) *sessionTable {
	return &sessionTable{store: store, limits: limits, versions: versions, byID: map[uint64]*session{}}
}

func (t *sessionTable) load() error {
	var all []*session
	err := t.store.eachRecord(kindSession, func(r record) error {
		if len(r.rest) != 8 {
			return damagef("session key % x is damaged", r.rest)
		}
		id := binary.BigEndian.Uint64(r.rest)
		s, err := decodeSession(id, r.value)
		if err != nil {
			return damagef("the record of session %d is damaged: %w", id, err)
		}
		all = append(all, s)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the sessions: %w", err)
	}
	slices.SortFunc(all, func(a, b *session) int { return cmp.Compare(a.lastIndex, b.lastIndex) })
	for _, s := range all {
		t.add(s)
	}
	return nil
}

// open executes CmdOpenSession.
func (t *sessionTable) open(res *Result) {
	for len(t.byID) >= t.limits.MaxSessions {
		t.limits.Observer.Reached(limit.Sessions)
		t.drop(t.oldest)
	}
	s := &session{id: t.newID(res.Index), lastActive: t.store.meta.logTime, lastIndex: res.Index}
	t.add(s)
	t.markDirty(s)
	t.store.hasher.add(hashSessionOpened, s.id, 0)
	res.Session = s.id
}

// close executes CmdCloseSession.
func (t *sessionTable) close(c *Command, res *Result) {
	if s := t.touch(c.Session, res.Index); s != nil {
		t.drop(s)
	} else {
		res.Status = StatusSessionUnknown
	}
}

// keepAlive executes CmdKeepAlive, which is also the first step of every command with a sequence
// number. It returns the command's session, or sets StatusSessionUnknown and returns nil.
func (t *sessionTable) keepAlive(c *Command, res *Result) *session {
	s := t.touch(c.Session, res.Index)
	if s == nil {
		res.Status = StatusSessionUnknown
		return nil
	}
	t.acknowledge(s, c.Acked)
	return s
}

// touch marks a session as active at index and returns it. It returns nil if the session does not
// exist or has expired. A session is never re-created, because its client must learn that retries
// are no longer safe.
func (t *sessionTable) touch(id, index uint64) *session {
	s := t.byID[id]
	if s == nil {
		return nil
	}
	if t.expired(s) {
		t.drop(s)
		return nil
	}
	s.lastActive, s.lastIndex = t.store.meta.logTime, index
	t.unlink(s)
	t.push(s)
	t.markDirty(s)
	t.store.hasher.add(hashSessionTouched, s.id, s.acked)
	return s
}

// expireInactive deletes sessions that have been inactive for more than SessionTTL of log time.
func (t *sessionTable) expireInactive() {
	for range t.limits.MaxExpiredSessions {
		s := t.oldest
		if s == nil || !t.expired(s) {
			return
		}
		t.drop(s)
	}
	t.limits.Observer.Reached(limit.ExpiredSessions)
}

// expired reports whether a session has expired. It uses only the log time, because the clocks of
// the replicas differ (Raft dissertation §6.3).
func (t *sessionTable) expired(s *session) bool {
	return t.store.meta.logTime-s.lastActive > int64(t.limits.SessionTTL)
}

// add inserts a session as the most recently active one.
func (t *sessionTable) add(s *session) {
	t.byID[s.id] = s
	t.push(s)
	t.results += len(s.saved)
	t.largeBytes += s.largeBytes
	for i := range s.saved {
		t.inlineBytes += s.saved[i].memory()
	}
}

// drop deletes a session that has expired, or was evicted or closed.
func (t *sessionTable) drop(s *session) {
	hasSeparate := false
	t.results -= len(s.saved)
	t.largeBytes -= s.largeBytes
	for i := range s.saved {
		t.inlineBytes -= s.saved[i].memory()
		hasSeparate = hasSeparate || s.saved[i].separate
	}
	delete(t.byID, s.id)
	t.unlink(s)
	s.dirty = false
	t.store.deleteRecord(t.recordKey(s))
	if hasSeparate {
		t.store.deleteRecords(t.store.keys.savedBounds(s.id))
	}
	t.store.hasher.add(hashSessionDropped, s.id, uint64(len(s.saved)))
}

// push appends a session to the list as the most recently active one.
func (t *sessionTable) push(s *session) {
	s.older, s.newer = t.newest, nil
	if t.newest != nil {
		t.newest.newer = s
	} else {
		t.oldest = s
	}
	t.newest = s
}

// unlink removes a session from the list.
func (t *sessionTable) unlink(s *session) {
	if s.older != nil {
		s.older.newer = s.newer
	} else {
		t.oldest = s.newer
	}
	if s.newer != nil {
		s.newer.older = s.older
	} else {
		t.newest = s.older
	}
	s.older, s.newer = nil, nil
}

func (t *sessionTable) markDirty(s *session) {
	if !s.dirty {
		s.dirty = true
		t.dirty = append(t.dirty, s)
	}
}

// recordKey returns the engine key of a session's record, in scratch space.
func (t *sessionTable) recordKey(s *session) []byte {
	t.store.keyBuf = t.store.keys.session(t.store.keyBuf[:0], s.id)
	return t.store.keyBuf
}

// writeDirty adds the records of all changed sessions to the batch. Each is written once per batch,
// however many entries have used it.
func (t *sessionTable) writeDirty() {
	for _, s := range t.dirty {
		if !s.dirty { // dropped after it was changed
			continue
		}
		s.dirty = false
		t.store.valBuf = s.appendRecord(t.store.valBuf[:0])
		t.store.setRecord(t.recordKey(s), t.store.valBuf)
	}
	clear(t.dirty)
	t.dirty = t.dirty[:0]
}

// endBatch releases the separate results of the committed batch, which the engine now has.
func (t *sessionTable) endBatch() {
	for _, r := range t.uncommitted {
		if i, found := r.session.find(r.seq); found {
			r.session.saved[i].encoded = nil
		}
	}
	clear(t.uncommitted)
	t.uncommitted = t.uncommitted[:0]
}

// randomIDBit is set in pseudorandom session IDs. The other IDs are log indexes.
const randomIDBit = 1 << 63

// newID returns the ID of the session that the entry at index opens. From LevelClusterID on, the
// IDs of different clusters collide only by chance: a client that has not noticed that its cluster
// was re-created must not end up in another client's session. The IDs within a group are distinct,
// because mix is a bijection.
func (t *sessionTable) newID(index uint64) uint64 {
	if !t.store.atLeast(feature.LevelClusterID) {
		return index
	}
	return mix(index^mix(t.store.feature.cluster^mix(uint64(t.store.keys.group)))) | randomIDBit
}

// mix is a bijection on the low 63 bits, modelled on SplitMix64.
func mix(x uint64) uint64 {
	const mask = randomIDBit - 1
	x = (x + 0x9e3779b97f4a7c15) & mask
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9 & mask
	x = (x ^ x>>27) * 0x94d049bb133111eb & mask
	return x ^ x>>31
}
