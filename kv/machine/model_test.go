package machine_test

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// model is a naive machine that shares no code with the real one: it keeps all results.
type model struct {
	limits   machine.Limits
	raised   bool // all levels from the start
	data     map[string]modelValue
	sessions []*modelSession // in order of last activity
	now      int64

	leased int64 // lease time
	leases map[uint64]modelLease

	restore             uint64 // id
	restoring, restored bool
	begun               uint64
}

type modelValue struct {
	value   string
	version uint64
	// The key expires with lease, or at the lease time deadline, unless both are 0.
	lease    uint64
	deadline int64
}

// modelMargin is added to every TTL at the highest feature level.
const modelMargin = int64(20 * time.Millisecond)

// modelLease expires at a lease time.
type modelLease struct{ ttl, deadline int64 }

type modelSession struct {
	id     uint64
	active int64
	acked  uint64
	first  map[uint64]machine.Result // every first result there ever was
}

func newModel(l machine.Limits, raised bool) *model {
	return &model{limits: l, data: map[string]modelValue{}, raised: raised, leases: map[uint64]modelLease{}}
}

// fromClient reports whether a command is an ordinary command of a client or its session.
func fromClient(kind machine.CommandKind) bool {
	return kind == machine.CmdApply || kind == machine.CmdOpenSession || kind == machine.CmdCloseSession || kind == machine.CmdKeepAlive
}

// special executes the commands that maintain the group, and rejects all others during a restore.
func (m *model) special(index uint64, c *machine.Command) machine.Status {
	switch same := m.restore == c.Session; {
	case c.Kind == machine.CmdRaiseLevel:
	case fromClient(c.Kind):
		return machine.StatusRestoring
	case same && m.restored:
		return machine.StatusRestored
	case !same && (m.restoring || c.Kind != machine.CmdBeginRestore):
		return machine.StatusOtherRestore
	case c.Kind == machine.CmdBeginRestore && !m.restoring && len(m.data) > 0:
		return machine.StatusNotEmpty
	case c.Kind == machine.CmdBeginRestore && !m.restoring && c.Seq != 0:
		m.restore, m.restoring, m.restored, m.begun = c.Session, true, false, index
	case c.Kind == machine.CmdRestore:
		for _, op := range c.Ops {
			m.data[string(op.Key)] = modelValue{value: string(op.Value), version: op.Version}
		}
	case c.Kind == machine.CmdEndRestore:
		m.restoring, m.restored = false, true
	}
	return machine.StatusOK
}

func (m *model) apply(e raft.Entry, c *machine.Command) machine.Result {
	res := machine.Result{Index: e.Index, Term: e.Term, ResultIndex: e.Index}
	if c == nil {
		return res
	}
	if c.Kind == machine.CmdAdvanceLeaseTime {
		m.advance(int64(min(c.Seq, 1e9)))
		return res
	}
	m.now = max(m.now, c.Time)
	m.sessions = slices.DeleteFunc(m.sessions, func(s *modelSession) bool {
		return m.now-s.active > int64(m.limits.SessionTTL)
	})
	if !fromClient(c.Kind) || m.restoring {
		res.Status = m.special(e.Index, c)
		return res
	}
	at := slices.IndexFunc(m.sessions, func(s *modelSession) bool { return s.id == c.Session })
	switch {
	case c.Kind == machine.CmdOpenSession:
		if len(m.sessions) == m.limits.MaxSessions {
			m.sessions = m.sessions[1:]
		}
		m.sessions = append(m.sessions, &modelSession{
			id: sessionAt(e.Index, m.raised), active: m.now, first: map[uint64]machine.Result{},
		})
		res.Session = sessionAt(e.Index, m.raised)
		return res
	case c.Session == 0 && c.Kind == machine.CmdApply:
		res.Status, res.Ops = m.execute(e.Index, c.Ops)
		return res
	case at < 0:
		res.Status = machine.StatusSessionUnknown
		return res
	}
	s := m.sessions[at]
	m.sessions = slices.Delete(m.sessions, at, at+1)
	if c.Kind == machine.CmdCloseSession {
		return res
	}
	m.sessions = append(m.sessions, s)
	s.active, s.acked = m.now, max(s.acked, c.Acked)
	if c.Kind == machine.CmdKeepAlive {
		return res
	}
	return m.once(s, e, c, res)
}

func (m *model) once(s *modelSession, e raft.Entry, c *machine.Command, res machine.Result) machine.Result {
	if c.Seq <= s.acked {
		res.Status = machine.StatusSeqTooOld
		return res
	}
	if first, done := s.first[c.Seq]; done {
		res.Status, res.Ops = first.Status, first.Ops
		res.Duplicate, res.ResultIndex = true, first.Index
		return res
	}
	open := 0
	for _, s := range m.sessions {
		for seq := range s.first {
			if seq > s.acked {
				open++
			}
		}
	}
	window := uint64(m.limits.SessionWindow)
	if open >= m.limits.MaxSavedResults {
		window = max(1, window/64)
	}
	if c.Seq > s.acked+window {
		res.Status = machine.StatusWindowFull
		return res
	}
	res.Status, res.Ops = m.execute(e.Index, c.Ops)
	s.first[c.Seq] = res
	return res
}

func (m *model) look(key []byte) machine.OpResult {
	v, ok := m.data[string(key)]
	if !ok {
		return machine.OpResult{}
	}
	return machine.OpResult{Found: true, Version: v.version, Value: []byte(v.value)}
}

func (m *model) advance(elapsed int64) {
	m.leased += elapsed
	maps.DeleteFunc(m.leases, func(_ uint64, l modelLease) bool { return l.deadline <= m.leased })
	maps.DeleteFunc(m.data, func(_ string, v modelValue) bool {
		_, there := m.leases[v.lease]
		return v.lease != 0 && !there || v.deadline != 0 && v.deadline <= m.leased
	})
}

func (m *model) left(key []byte) time.Duration {
	v := m.data[string(key)]
	if v.lease != 0 {
		v.deadline = m.leases[v.lease].deadline
	} else if v.deadline == 0 {
		return 0
	}
	return time.Duration(max(v.deadline-m.leased-modelMargin, 1e6))
}

// store writes a value with the TTL or lease of the operation.
func (m *model) store(op *kvop.Op, value string, version uint64) {
	v := modelValue{lease: op.Lease}
	if op.Expiry {
		v = m.data[string(op.Key)]
	} else if op.TTL != 0 {
		v.deadline = m.leased + int64(op.TTL) + modelMargin
	}
	v.value, v.version = value, version
	m.data[string(op.Key)] = v
}

func (m *model) expire(op *kvop.Op, version uint64) machine.OpResult {
	const never = time.Duration(1 << 62)
	is, from, to := m.look(op.Key), cmp.Or(m.left(op.Key), never), cmp.Or(op.TTL, never)
	if !is.Found || from == never && to == never ||
		op.If&kvop.IfNoTTL != 0 && from != never || op.If&kvop.IfTTL != 0 && from == never ||
		op.If&kvop.IfLonger != 0 && to <= from || op.If&kvop.IfShorter != 0 && to >= from {
		return machine.OpResult{Found: is.Found}
	}
	m.store(op, string(is.Value), version)
	return machine.OpResult{Found: true, Applied: true, Version: version}
}

// lease executes an operation on a lease, and reports whether that is possible.
func (m *model) lease(op *kvop.Op) bool {
	l, there := m.leases[op.Lease]
	expired := there && l.deadline <= m.leased // revoked: it remains until the lease time advances
	switch op.Kind {
	case kvop.RevokeLease:
		if there {
			m.leases[op.Lease] = modelLease{l.ttl, min(l.deadline, m.leased)}
		}
		return true
	case kvop.GrantLease:
		if expired {
			return false
		}
		l.ttl = int64(op.TTL)
	default:
		if !there || expired {
			return false
		}
	}
	if op.Kind != kvop.LeasedPut {
		m.leases[op.Lease] = modelLease{l.ttl, m.leased + l.ttl + modelMargin}
	}
	return true
}

func (m *model) execute(index uint64, ops []kvop.Op) (machine.Status, []machine.OpResult) {
	if m.restored && index > m.begun {
		index += drawnBase
	}
	out := make([]machine.OpResult, len(ops))
	status := machine.StatusOK
	for i, op := range ops {
		is := m.look(op.Key)
		ok := map[kvop.CondKind]bool{
			kvop.CondNone:    true,
			kvop.CondAbsent:  !is.Found,
			kvop.CondExists:  is.Found,
			kvop.CondVersion: is.Found && is.Version == op.CondVersion,
			kvop.CondValue:   is.Found && string(is.Value) == string(op.CondValue),
		}[op.Cond]
		if !ok {
			status = machine.StatusConditionFailed
			out[i] = is
			out[i].CondFailed = true
		}
	}
	if status != machine.StatusOK {
		return status, out
	}
	return m.executeAll(index, ops, out)
}

// executeAll executes operations whose conditions hold.
func (m *model) executeAll(index uint64, ops []kvop.Op, out []machine.OpResult) (machine.Status, []machine.OpResult) {
	before, leases := maps.Clone(m.data), maps.Clone(m.leases)
	undo := func() (machine.Status, []machine.OpResult) {
		m.data, m.leases = before, leases
		return machine.StatusConditionFailed, make([]machine.OpResult, len(ops))
	}
	for i, op := range ops {
		is := m.look(op.Key)
		switch op.Kind {
		case kvop.Put:
			m.store(&op, string(op.Value), index)
			out[i] = machine.OpResult{Version: index}
		case kvop.Delete:
			delete(m.data, string(op.Key))
			out[i] = machine.OpResult{Found: is.Found, Version: index}
		case kvop.Get:
			out[i] = is
			if op.Expiry {
				out[i].TTL = m.left(op.Key)
			}
		case kvop.Expire:
			out[i] = m.expire(&op, index)
			continue
		case kvop.Increment:
			sum := new(big.Int)
			if _, ok := sum.SetString(string(is.Value), 10); is.Found && !ok || is.Found && sum.String() != string(is.Value) || !sum.IsInt64() ||
				!sum.Add(sum, big.NewInt(op.Delta)).IsInt64() {
				status, out := undo()
				is.Version, is.CondFailed = m.look(op.Key).Version, true
				out[i] = is
				return status, out
			}
			m.store(&op, sum.String(), index)
			out[i] = machine.OpResult{Version: index, Value: []byte(sum.String())}
		}
		if op.Kind == kvop.RevokeLease {
			_, out[i].Found = m.leases[op.Lease]
		}
		if op.Kind >= kvop.LeasedPut {
			if op.Lease != 0 && !m.lease(&op) {
				status, out := undo()
				is.Version, is.CondFailed = m.look(op.Key).Version, true
				out[i] = is
				return status, out
			}
			if op.Kind == kvop.LeasedPut {
				m.store(&op, string(op.Value), index)
				out[i] = machine.OpResult{Version: index}
			}
		}
		out[i].Applied = true
	}
	return machine.StatusOK, out
}
