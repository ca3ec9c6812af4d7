package engine

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
)

// session is one client. It implements workload.Session, and is used by one goroutine at a time.
type session struct {
	run          *run
	number, node int
	client       driver.Client
	rand         *rand.Rand
	gate         gate
	// healed is set once the faults have ended, and final once the final reads have begun.
	healed, final bool
	// stranded is set if the client's node was down when the final reads ended.
	stranded bool
	// refusing is set if the client's node has refused its last operation, and refusal is the last
	// such error.
	refusing atomic.Bool
	refusal  error
}

func newSession(r *run, number, node int) *session {
	return &session{run: r, number: number, node: node, rand: rand.New(rand.NewPCG(r.Faults.Seed, uint64(number)))}
}

func (s *session) Client() int      { return s.number }
func (s *session) Node() int        { return s.node }
func (s *session) Rand() *rand.Rand { return s.rand }

// jitter returns a random duration with the given mean.
func (s *session) jitter(mean time.Duration) time.Duration {
	return time.Duration(2 * s.rand.Float64() * float64(mean))
}

func (s *session) Do(ctx context.Context, op driver.Op) workload.Entry {
	s.gate.wait(ctx.Done())
	s.run.pauses.offerAnywhere(ctx, s)
	id := s.run.recorder.invoke(s, op)
	// The history keeps op, so a driver that fills in the steps must not change it.
	op.Steps = slices.Clone(op.Steps)
	sent := time.Now()
	result, err := s.call(ctx, op)
	e := s.run.recorder.complete(id, result, err)
	s.run.observe(&e, s.node, sent)
	return e
}

// call performs an operation without recording it.
func (s *session) call(ctx context.Context, op driver.Op) (driver.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, s.run.Timeout)
	defer cancel()
	began := time.Now()
	result, err := s.client.Do(ctx, op)
	if result.Node < 0 || result.Node > s.run.Faults.Nodes {
		result.Node = 0
	}
	if servers := s.run.servers; servers != nil {
		// Some clients report any failure to connect as a refusal, so the node must have been reached.
		failed, definite := errors.AsType[*driver.FailedError](err)
		s.refusing.Store(definite && failed.Rule != driver.NotSent && servers.Visited(uint64(s.node)))
		if s.refusing.Load() {
			s.refusal = err
		}
		if err == nil || s.run.followersRefuse && s.refusing.Load() {
			servers.Served(uint64(s.node), began)
		}
	}
	if _, fatal := errors.AsType[*driver.FatalError](err); fatal {
		s.run.abort(fmt.Errorf("client %d: %w", s.number, err))
	}
	return result, err
}

func (s *session) Note(op driver.Op, perform func() driver.Result) workload.Entry {
	id := s.run.recorder.invoke(s, op)
	return s.run.recorder.complete(id, perform(), nil)
}

func (s *session) Critical(ctx context.Context) {
	s.run.pauses.offerCritical(ctx, s)
	s.gate.wait(ctx.Done())
}

// probeIfRejoining finds out when a restarted node serves again, even if it is a replica that
// refuses all operations of the workload. One client of each node does that.
func (s *session) probeIfRejoining(ctx context.Context) {
	r := s.run
	if r.Faults.Reactive && s.number <= r.Faults.Nodes && s.refusing.Load() && !slices.Contains(r.servers.Serving(), uint64(s.node)) {
		_, _ = s.call(ctx, r.Workload.Probe()) // The call takes note of a success.
	}
}
