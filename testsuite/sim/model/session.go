package model

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// SessionLimits are the limits on the sessions of a partition.
type SessionLimits struct {
	// TTL is how much log time a session may be inactive.
	TTL time.Duration
	// Count is the number of sessions at which a new one evicts the least recently used.
	Count int
	// Window is how many sequence numbers a session may have in flight. It is smaller once the
	// sessions have saved as many as Results results.
	Window, Results int
}

// defaultWindow is the default of SessionLimits.Window.
const defaultWindow = 1024

// session is a client's session.
type session struct {
	acked uint64
	used  map[uint64]bool
	gone  bool
	// lastUsed is the log time of the session's last command.
	lastUsed int64
}

// sessionTable has the sessions of a partition, and predicts when they end (MODEL-7).
type sessionTable struct {
	limits SessionLimits
	byID   map[uint64]*session
	// open has the sessions whose opening was reported and that have not ended, the least recently
	// used one first.
	open []*session
	// logTime is the highest timestamp of any command.
	logTime int64
	// results counts the results that were ever saved.
	results int
	// large is set once a result may have been large. From then on, the store may evict sessions
	// and reject commands because of the size of their results, which the model does not compute.
	large bool
}

// get returns a session. Its ID is opaque, so without reports the model learns of it only when it
// is first used.
func (t *sessionTable) get(id uint64) *session {
	if t.byID[id] == nil {
		t.byID[id] = &session{used: map[uint64]bool{}, gone: t.predicts()}
	}
	return t.byID[id]
}

func (t *sessionTable) predicts() bool { return t.limits.TTL != 0 }

// advance advances the log time to the timestamp of a command, and expires sessions.
func (t *sessionTable) advance(timestamp int64) {
	t.logTime = max(t.logTime, timestamp)
	for len(t.open) > 0 && t.logTime-t.open[0].lastUsed > int64(t.limits.TTL) {
		t.end(t.open[0])
	}
}

// begin opens a session, and evicts another if the table is full.
func (t *sessionTable) begin(id uint64) {
	if len(t.open) >= t.limits.Count && !t.large {
		t.end(t.open[0])
	}
	t.byID[id] = &session{used: map[uint64]bool{}, lastUsed: t.logTime}
	t.open = append(t.open, t.byID[id])
}

func (t *sessionTable) end(s *session) {
	s.gone = true
	t.open = slices.DeleteFunc(t.open, func(other *session) bool { return other == s })
}

// use records a command of a session, and returns that session. If the store has lost a session
// that must still exist, or has kept one that must have ended, it returns a violation.
func (t *sessionTable) use(e *Entry, c *machine.Command) (*session, *verdict.Violation) {
	s := t.get(c.Session)
	if e.Report != nil {
		switch status := e.Report.Result.Status; {
		case s.gone && status != machine.StatusSessionUnknown && status != machine.StatusInvalid:
			return s, violationf("executed/session", "entry %d has the status %q, although its session has ended", e.Index, status)
		case s.gone || status != machine.StatusSessionUnknown:
		case t.predicts() && !t.large:
			return s, violationf("session/lost", "the session of entry %d is unknown, although it was used %v ago and is one of %d",
				e.Index, time.Duration(t.logTime-s.lastUsed), len(t.open))
		default:
			t.end(s)
		}
	}
	s.acked, s.lastUsed = max(s.acked, c.Acked), t.logTime
	if i := slices.Index(t.open, s); i >= 0 {
		t.open = append(slices.Delete(t.open, i, i+1), s)
	}
	return s, nil
}

// noteResult records the result of an entry, which a session may have saved.
func (t *sessionTable) noteResult(r *machine.Result) {
	// largeResult is the size above which a result counts as large, and opOverhead is the most that
	// the result of an operation needs besides its value (docs/internals/formats.md).
	const largeResult, opOverhead = 1 << 10, 32
	size := opOverhead
	for i := range r.Ops {
		size += opOverhead + len(r.Ops[i].Value)
	}
	t.results++
	t.large = t.large || size > largeResult || r.Status == machine.StatusInvalid
}

// checkWindow requires that the store rejects a new sequence number if it is beyond the window, and
// otherwise only if the partition may have too many or too large results.
func (t *sessionTable) checkWindow(e *Entry, s *session, seq uint64) *verdict.Violation {
	if !t.predicts() || seq <= s.acked || e.Report.Result.Status == machine.StatusInvalid {
		return nil
	}
	full, beyond := e.Report.Result.Status == machine.StatusWindowFull, seq-s.acked > uint64(t.limits.Window)
	if full == beyond || full && (t.large || t.results >= t.limits.Results) {
		return nil
	}
	return violationf("session/window", "entry %d has the status %q, although its sequence number is %d ahead of the acknowledged one, and the window is %d",
		e.Index, e.Report.Result.Status, seq-s.acked, t.limits.Window)
}
