package workload

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// store is a correct store of registers, sets, counters and lists.
type store struct {
	values map[string][]string
	counts map[string]int64
}

func newStore() *store { return &store{map[string][]string{}, map[string]int64{}} }

func (m *store) clone() *store { return &store{maps.Clone(m.values), maps.Clone(m.counts)} }

func (m *store) serve(_ *session, op driver.Op) (r driver.Result, err error) {
	old := slices.Clip(m.values[op.Key])
	switch op.Kind {
	case driver.Read:
		r.Found = len(old) > 0
		if r.Found {
			r.Value = old[0]
		}
	case driver.Write, driver.CAS:
		r.Applied = op.Kind == driver.Write || slices.Contains(old, op.From)
		if r.Applied {
			m.values[op.Key] = []string{op.Value}
		}
	case driver.Dequeue:
		if r.Found = len(old) > 0; r.Found {
			r.Value, m.values[op.Key] = old[0], old[1:]
		}
	case driver.Insert, driver.Enqueue:
		m.values[op.Key] = append(old, op.Value)
	case driver.Members:
		r.Values = old
	case driver.Add:
		m.counts[op.Key] += op.Delta
	case driver.Count:
		r.Count = m.counts[op.Key]
	case driver.Txn:
		r.Steps = slices.Clone(op.Steps)
		for i, step := range r.Steps {
			switch old := slices.Clip(m.values[step.Key]); step.Kind {
			case driver.StepRead:
				r.Steps[i].Values = old
			case driver.StepAppend:
				m.values[step.Key] = append(old, step.Value)
			case driver.StepWrite:
				m.values[step.Key] = []string{step.Value}
			}
		}
	}
	return r, nil
}

func correct() server { return flaky(newStore().serve) }

// isolated is a store whose first node serves an old state during the fault. Its writes then hang,
// unless it accepts them, in which case they are lost.
func isolated(accepts bool) server {
	m := newStore()
	var old *store
	return func(s *session, op driver.Op) (driver.Result, error) {
		if !s.inFault() || s.Node() != 1 {
			return m.serve(s, op)
		}
		if old == nil {
			old = m.clone()
		}
		if IsWrite(&op) && !accepts {
			s.wait(2 * time.Second)
			return driver.Result{}, errTimeout
		}
		return old.serve(s, op)
	}
}

// lagging is a store whose second node answers reads from an empty state until a time.
func lagging(until time.Duration) server {
	m := newStore()
	return func(s *session, op driver.Op) (driver.Result, error) {
		if !IsWrite(&op) && s.Node() == 2 && s.now() < until {
			return newStore().serve(s, op)
		}
		return m.serve(s, op)
	}
}

const wrongRule = "status 503 is listed in failed"

// misreporting applies the writes during the fault, but reports them as failed.
func misreporting() server {
	m := newStore()
	return func(s *session, op driver.Op) (driver.Result, error) {
		r, err := m.serve(s, op)
		if IsWrite(&op) && s.inFault() {
			return driver.Result{}, driver.Failed(errors.New("unavailable"), wrongRule)
		}
		return r, err
	}
}

// snapshots runs transactions on snapshots. With firstWins, it aborts a transaction whose keys
// another has written meanwhile, which makes it snapshot isolation.
func snapshots(firstWins bool) server {
	m := newStore()
	return func(s *session, op driver.Op) (driver.Result, error) {
		snapshot := m.clone()
		s.travel()
		for _, step := range op.Steps {
			if firstWins && step.Kind != driver.StepRead && !slices.Equal(m.values[step.Key], snapshot.values[step.Key]) {
				return driver.Result{}, driver.Failed(errors.New("conflict"), "the transaction was aborted")
			}
		}
		_, _ = m.serve(s, op)
		return snapshot.serve(s, op)
	}
}

// locks is a service with one lock.
type locks struct {
	// ttl is when the lock expires, and token makes the token of the nth grant.
	ttl   time.Duration
	token func(s *session, n int64) int64

	holder  int
	expires time.Duration
	grants  int64
}

func counting(_ *session, n int64) int64 { return n }

func (l *locks) serve(s *session, op driver.Op) (driver.Result, error) {
	if s.now() > l.expires || op.Kind == driver.Release && l.holder == s.client {
		l.holder = 0
	}
	if op.Kind == driver.Release || l.holder != 0 && l.holder != s.client {
		return driver.Result{}, nil
	}
	if l.holder == 0 {
		l.grants++
	}
	l.holder, l.expires = s.client, s.now()+l.ttl
	return driver.Result{Applied: true, Token: l.token(s, l.grants)}, nil
}
