package engine

import (
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

// maxErrorBytes is how much of a driver's error the history keeps.
const maxErrorBytes = 300

// recorder records the operations of all clients. Its lock makes the event numbers agree with real
// time (RUNNER-1).
type recorder struct {
	mu        sync.Mutex
	entries   []workload.Entry
	events    int64
	completed [history.Unknown + 1]int
}

func (r *recorder) invoke(s *session, op driver.Op, invalid bool) (id int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events++
	id = len(r.entries) + 1
	r.entries = append(r.entries, workload.Entry{
		ID: id, Client: s.number, Node: s.node, Op: op, Invalid: invalid, Outcome: history.Unknown, Final: s.final, Healed: s.healed,
		Call: r.events, Return: history.Never, CallTime: time.Now().UnixNano(),
	})
	return id
}

func (r *recorder) complete(id int, result driver.Result, err error) workload.Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := &r.entries[id-1]
	e.ReturnTime = max(e.CallTime, time.Now().UnixNano())
	if result.Node != 0 {
		e.Node = result.Node
	}
	if err == nil {
		e.Outcome, e.Result = history.OK, result
	} else {
		text := err.Error()
		e.Error = strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "?"))
	}
	if failed, ok := errors.AsType[*driver.FailedError](err); ok {
		e.Outcome, e.Rule = history.Failed, failed.Rule
	}
	if e.Outcome != history.Unknown {
		r.events++
		e.Return = r.events
	}
	r.completed[e.Outcome]++
	return *e
}

func (r *recorder) counts() (ok, failed, unknown int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.completed[history.OK], r.completed[history.Failed], r.completed[history.Unknown]
}
