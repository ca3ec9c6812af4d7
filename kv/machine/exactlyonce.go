package machine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// expiryBurst bounds the sessions that one entry expires, so that a jump of the log time does not
// make it slow. The rest follows with later entries; activeSession already refuses them.
const expiryBurst = 64

// expireSessions deletes sessions that were inactive for longer than SessionTTL of log time.
func (m *Machine) expireSessions() {
	for range expiryBurst {
		s := m.sessions.oldest
		if s == nil || !m.expired(s) {
			return
		}
		m.dropSession(s)
	}
}

// expired uses log time only (dissertation §6.3): replicas' own clocks differ.
func (m *Machine) expired(s *session) bool {
	return m.meta.logTime-s.lastActive > int64(m.limits.SessionTTL)
}

// openSession opens the entry's session.
func (m *Machine) openSession(res *Result) {
	for len(m.sessions.byID) >= m.limits.MaxSessions {
		m.dropSession(m.sessions.oldest)
	}
	s := &session{id: m.sessionID(res.Index), lastActive: m.meta.logTime, lastIndex: res.Index}
	m.sessions.add(s)
	m.markDirty(s)
	m.chain.note(effectOpen, s.id, 0)
	res.Session = s.id
}

// dropSession deletes a session: expired, evicted or closed.
func (m *Machine) dropSession(s *session) {
	hasOwn := false
	m.sessions.results -= len(s.saved)
	m.sessions.large -= s.large
	for i := range s.saved {
		m.sessions.bytes -= s.saved[i].memory()
		hasOwn = hasOwn || s.saved[i].separate
	}
	delete(m.sessions.byID, s.id)
	m.sessions.unlink(s)
	s.dirty = false
	m.keyBuf = m.keys.session(m.keyBuf[:0], s.id)
	m.batch.Delete(m.keyBuf)
	if hasOwn {
		m.batch.DeleteRange(m.keys.savedBounds(s.id))
	}
	m.chain.note(effectDrop, s.id, uint64(len(s.saved)))
}

// activeSession returns the session and marks it as active at index, or nil if there is none or it
// has expired. It is never re-created: the client must learn that the protection is gone.
func (m *Machine) activeSession(id, index uint64) *session {
	s := m.sessions.byID[id]
	if s == nil {
		return nil
	}
	if m.expired(s) {
		m.dropSession(s)
		return nil
	}
	s.lastActive, s.lastIndex = m.meta.logTime, index
	m.sessions.unlink(s)
	m.sessions.push(s)
	m.markDirty(s)
	m.chain.note(effectTouch, s.id, s.floor)
	return s
}

func (m *Machine) markDirty(s *session) {
	if !s.dirty {
		s.dirty = true
		m.dirty = append(m.dirty, s)
	}
}

// raiseFloor deletes the saved results up to acked. The floor never sinks: a delayed command has an
// old Acked.
func (m *Machine) raiseFloor(s *session, acked uint64) {
	if acked <= s.floor {
		return
	}
	n := 0
	for ; n < len(s.saved) && s.saved[n].seq <= acked; n++ {
		r := &s.saved[n]
		m.sessions.bytes -= r.memory()
		m.sessions.addLarge(s, -r.large)
		if r.separate {
			m.deleteSeparate(s.id, r)
		}
	}
	m.sessions.results -= n
	s.saved = slices.Delete(s.saved, 0, n)
	s.floor = acked
}

// window is how far above its floor a session may go. It depends on replicated state alone.
func (m *Machine) window() uint64 {
	w := uint64(m.limits.SessionWindow)
	if m.sessions.results >= m.limits.MaxSavedResults {
		w = max(w/64, 1)
	}
	return w
}

// saveResult saves the first result of request seq, at its place in s.saved.
func (m *Machine) saveResult(s *session, at int, seq uint64, res *Result) {
	r := saved{seq: seq, index: res.Index, enc: m.encodeSaved(res)}
	if len(r.enc) > inlineResult && m.feature.level >= feature.LevelBounds {
		r.large = len(r.enc)
		m.sessions.addLarge(s, r.large)
	}
	if len(r.enc) > inlineResult || m.sessions.bytes+len(r.enc) > m.limits.MaxSavedBytes {
		r.separate = true
		m.writeSeparate(s.id, &r)
		m.separate = append(m.separate, separateResult{s, seq})
	}
	m.produced += len(r.enc)
	m.sessions.results++
	m.sessions.bytes += r.memory()
	s.saved = slices.Insert(s.saved, at, r)
}

// encodeSaved returns the encoding of a result in memory that is not scratch space.
func (m *Machine) encodeSaved(res *Result) []byte {
	own := m.restore.version(res.Index)
	if size := valueBytes(res.Ops); size > maxScratch {
		const perOp = 1 + 3*binary.MaxVarintLen64
		return appendSaved(make([]byte, 0, size+perOp*(1+len(res.Ops))), res, own)
	}
	if m.valBuf = appendSaved(m.valBuf[:0], res, own); bytes.Equal(m.valBuf, plainPut) {
		return plainPut
	}
	return slices.Clone(m.valBuf)
}

// savedResult returns the result of the first execution.
func (m *Machine) savedResult(s *session, at int, res *Result) error {
	r := &s.saved[at]
	res.Duplicate, res.ResultIndex = true, r.index
	enc := r.enc
	if enc == nil {
		var found bool
		var err error
		enc, found, err = m.readSeparate(s.id, r)
		if err != nil {
			return fmt.Errorf("read the saved result of request %d of session %d: %w", r.seq, s.id, err)
		}
		if !found {
			return damagef("the saved result of request %d of session %d is missing: the data is damaged; "+
				"remove this replica's data, and its group rebuilds it", r.seq, s.id)
		}
	}
	m.produced += len(enc)
	if err := decodeSaved(res, enc, m.restore.version(r.index)); err != nil {
		return damagef("the saved result of request %d of session %d is damaged: %w", r.seq, s.id, err)
	}
	return nil
}
