package machine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// commandRunner executes a command that the session table has found to be new.
type commandRunner interface {
	execute(c *Command, res *Result) error
}

// runOnce executes a command of a session and saves its result. If the sequence number was executed
// before, it returns the saved result instead. Duplicates are detected here, from replicated state,
// and nowhere else (MACH-4).
func (t *sessionTable) runOnce(c *Command, res *Result, runner commandRunner) error {
	s := t.keepAlive(c, res)
	if s == nil {
		return nil
	}
	if c.Seq <= s.acked {
		res.Status = StatusSeqTooOld
		return nil
	}
	at, done := s.find(c.Seq)
	if done {
		return t.loadResult(s, at, res)
	}
	if c.Seq-s.acked > t.window() || t.mustAcknowledge(s, at, c) {
		t.limits.Observer.If(limit.SessionWindow, c.Seq-s.acked > uint64(t.limits.SessionWindow))
		res.Status = StatusWindowFull
		return nil
	}
	if err := runner.execute(c, res); err != nil || res.Status == StatusBlocked {
		return err
	}
	t.saveResult(s, at, c.Seq, res)
	return nil
}

// findUnused returns a session, and the position in session.saved for the result of a sequence
// number. The session is nil if the number has been executed, or no longer can be.
func (t *sessionTable) findUnused(id, seq uint64) (s *session, at int) {
	s = t.byID[id]
	if s == nil || t.expired(s) || seq <= s.acked {
		return nil, 0
	}
	at, done := s.find(seq)
	if done {
		return nil, 0
	}
	return s, at
}

// consume saves res as the result of an unused sequence number, so that no command with that number
// will ever be executed. It reports whether the number was unused. Unlike runOnce it ignores the
// window, and does not count as activity of the session.
func (t *sessionTable) consume(id, seq uint64, res *Result) bool {
	s, at := t.findUnused(id, seq)
	if s == nil {
		return false
	}
	t.markDirty(s)
	t.saveResult(s, at, seq, res)
	return true
}

// acknowledge deletes the saved results up to and including acked. It ignores a lower value than
// before, which a delayed command carries.
func (t *sessionTable) acknowledge(s *session, acked uint64) {
	if acked <= s.acked {
		return
	}
	n := 0
	for ; n < len(s.saved) && s.saved[n].seq <= acked; n++ {
		r := &s.saved[n]
		t.inlineBytes -= r.memory()
		t.addLargeBytes(s, -r.largeBytes)
		if r.separate {
			t.deleteSeparate(s.id, r)
		}
	}
	t.results -= n
	s.saved = slices.Delete(s.saved, 0, n)
	s.acked = acked
}

// window returns how far a sequence number may be ahead of the highest one that its session has
// acknowledged. It depends only on replicated state.
func (t *sessionTable) window() uint64 {
	w := uint64(t.limits.SessionWindow)
	if t.results >= t.limits.MaxSavedResults {
		t.limits.Observer.Reached(limit.SavedResults)
		w = max(w/64, 1)
	}
	return w
}

// saveResult saves the result of sequence number seq at position at of s.saved.
func (t *sessionTable) saveResult(s *session, at int, seq uint64, res *Result) {
	r := savedResult{seq: seq, index: res.Index, encoded: t.encodeResult(res)}
	size := len(r.encoded)
	if size > maxInlineResult && t.store.atLeast(feature.LevelBounds) {
		r.largeBytes = size
		t.addLargeBytes(s, size)
	}
	if size > maxInlineResult || t.inlineBytes+size > t.limits.MaxSavedBytes {
		if !t.limits.Observer.If(limit.InlineResultBytes, size > maxInlineResult) {
			t.limits.Observer.Reached(limit.SavedBytes)
		}
		r.separate = true
		t.writeSeparate(s.id, &r)
		t.uncommitted = append(t.uncommitted, resultRef{s, seq})
	}
	t.store.produced += size
	t.results++
	t.inlineBytes += r.memory()
	s.saved = slices.Insert(s.saved, at, r)
}

// encodeResult returns the encoding of a result. The caller may keep it, but must not modify it.
func (t *sessionTable) encodeResult(res *Result) []byte {
	version := t.versions.at(res.Index)
	if size := valueBytes(res.Ops); size > maxScratch {
		const perOp = 1 + 3*binary.MaxVarintLen64
		return appendResult(make([]byte, 0, size+perOp*(1+len(res.Ops))), res, version)
	}
	if t.store.valBuf = appendResult(t.store.valBuf[:0], res, version); bytes.Equal(t.store.valBuf, plainPut) {
		return plainPut
	}
	return slices.Clone(t.store.valBuf)
}

// loadResult fills in res from the saved result at position at of s.saved.
func (t *sessionTable) loadResult(s *session, at int, res *Result) error {
	r := &s.saved[at]
	res.Duplicate, res.ResultIndex = true, r.index
	encoded := r.encoded
	if encoded == nil {
		var found bool
		var err error
		encoded, found, err = t.readSeparate(s.id, r)
		if err != nil {
			return fmt.Errorf("read the saved result of request %d of session %d: %w", r.seq, s.id, err)
		}
		if !found {
			return damagef("the saved result of request %d of session %d is missing: the data is damaged; "+rebuildAdvice, r.seq, s.id)
		}
	}
	t.store.produced += len(encoded)
	if err := decodeResult(res, encoded, t.versions.at(r.index)); err != nil {
		return damagef("the saved result of request %d of session %d is damaged: %w", r.seq, s.id, err)
	}
	return nil
}

// oldestIndex returns the lowest log index of any saved result, or MaxUint64 if there is none.
func (t *sessionTable) oldestIndex() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, s := range t.byID {
		for i := range s.saved {
			oldest = min(oldest, s.saved[i].index)
		}
	}
	return oldest
}
