package attack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// acted is a store of three members that does what it is told, without processes.
type acted struct {
	net    *relay.Net
	course *target.Course
	// refuse is the error of each change.
	refuse error
	// forgets makes the store acknowledge puts without keeping them.
	forgets bool

	mu                       sync.Mutex
	members, running, paused []uint64
	calls                    []string
	registers                map[string]history.Result
}

func newActed() *acted {
	return &acted{members: []uint64{1, 2, 3}, running: []uint64{1, 2, 3}, registers: map[string]history.Result{}}
}

// playFake plays a plan to a fake store in virtual time. It adds a client that writes a key, and
// delays the faults until that is done.
func playFake(t *testing.T, s target.Store, p *plan.Plan) (res *Result) {
	p = p.Clone()
	p.Clients, p.Operations = 1, []plan.Operation{{Client: 1, Kind: history.Put, Key: "k", Value: "v"}}
	for i := range p.Faults {
		p.Faults[i].At += time.Microsecond
	}
	synctest.Test(t, func(t *testing.T) {
		var err error
		res, err = (&Run{Store: s, Plan: p, Scale: 1, Log: t.Logf}).Play(t.Context())
		require.NoError(t, err)
		s.Net().Close()
	})
	return res
}

func (s *acted) Begin(context.Context) error {
	s.net, s.course = relay.New(nil), target.NewCourse()
	return nil
}

// set notes a call, which adds a node to a list or removes it.
func (s *acted) set(call string, list *[]uint64, id uint64, listed bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls = append(s.calls, fmt.Sprint(call, " ", id))
	*list = slices.DeleteFunc(slices.Clone(*list), func(other uint64) bool { return other == id })
	if listed {
		*list = append(*list, id)
	}
	return nil
}

func (s *acted) get(list *[]uint64) []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return *list
}

func (s *acted) Name() string                  { return "acted" }
func (s *acted) Net() *relay.Net               { return s.net }
func (s *acted) Course() *target.Course        { return s.course }
func (s *acted) Members() []uint64             { return s.get(&s.members) }
func (s *acted) Running() []uint64             { return s.get(&s.running) }
func (s *acted) Paused() []uint64              { return s.get(&s.paused) }
func (s *acted) Died() []uint64                { return nil }
func (s *acted) Leader(context.Context) uint64 { return 0 }
func (s *acted) Log(uint64) string             { return "no log" }
func (s *acted) Close() error                  { return nil }
func (s *acted) Changes(k plan.FaultKind) bool { return k != plan.Replace }

func (s *acted) Kill(_ context.Context, id uint64) error { return s.set("kill", &s.running, id, false) }

func (s *acted) Wipe(_ context.Context, id uint64) error { return s.set("wipe", &s.running, id, false) }

func (s *acted) Start(_ context.Context, id uint64) error {
	return s.set("start", &s.running, id, true)
}

func (s *acted) Pause(_ context.Context, id uint64) error { return s.set("pause", &s.paused, id, true) }

func (s *acted) Resume(_ context.Context, id uint64) error {
	return s.set("resume", &s.paused, id, false)
}
func (s *acted) Rejoined(context.Context, uint64) error { return nil }

func (s *acted) Change(_ context.Context, f *plan.Fault, id uint64) (func(context.Context) error, error) {
	if s.refuse != nil {
		return nil, s.refuse
	}
	if f.Kind == plan.AddNode {
		s.mu.Lock()
		s.running = append(slices.Clone(s.running), id)
		s.mu.Unlock()
	}
	return nil, s.set(f.Kind.Name, &s.members, id, f.Kind != plan.RemoveNode)
}

// Client returns the store itself, which serves as long as any node runs.
func (s *acted) Client(context.Context, int, target.Patience) (target.Client, error) { return s, nil }

func (s *acted) Do(_ context.Context, in history.Input, _ target.How) (history.Result, history.Outcome, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.running) == 0 {
		return history.Result{}, history.Failed, errors.New("no node runs")
	}
	if in.Kind != history.Put {
		return s.registers[in.Key], history.OK, nil
	}
	version := s.registers[in.Key].Version + 1
	if !s.forgets {
		s.registers[in.Key] = history.Result{Found: true, Value: in.Value, Version: version}
	}
	return history.Result{Version: version}, history.OK, nil
}
