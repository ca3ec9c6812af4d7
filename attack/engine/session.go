package engine

import (
	"cmp"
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
	// refusing is set if the client's node has refused its last operation, and following if it did
	// so as a follower. refusal is the last such error, and wording is its wordingOf.
	refusing, following atomic.Bool
	refusal             error
	wording             string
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
	return s.record(ctx, op, false, s.call)
}

func (s *session) Spoil(ctx context.Context, op driver.Op) (e workload.Entry, sent bool) {
	spoiler, ok := s.client.(driver.Spoiler)
	if !ok || !spoiler.CanSpoil(op.Kind) {
		return e, false
	}
	return s.record(ctx, op, true, func(ctx context.Context, op driver.Op) (driver.Result, error) {
		ctx, cancel := context.WithTimeout(ctx, s.run.Timeout)
		defer cancel()
		err := spoiler.Spoil(ctx, op)
		s.abortIfFatal(err)
		if _, definite := errors.AsType[*driver.FailedError](err); !definite {
			err = driver.Failed(err, workload.Unanswered) // No response would permit an effect.
		}
		return driver.Result{}, err
	}), true
}

// record performs an operation and records it. invalid is set if every server must refuse it.
func (s *session) record(ctx context.Context, op driver.Op, invalid bool, perform driver.ClientFunc) workload.Entry {
	s.gate.wait(ctx.Done())
	s.run.pauses.offerAnywhere(ctx, s)
	id := s.run.recorder.invoke(s, op, invalid)
	// The history keeps op, so a driver that fills in the steps must not change it.
	op.Steps = slices.Clone(op.Steps)
	sent := time.Now()
	result, err := perform(ctx, op)
	e := s.run.recorder.complete(id, result, err)
	s.run.observe(&e, uint64(s.node), sent)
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
	if s.run.servers != nil {
		s.noteResponse(&op, result, err, began)
	}
	s.abortIfFatal(err)
	return result, err
}

func (s *session) abortIfFatal(err error) {
	if _, fatal := errors.AsType[*driver.FatalError](err); fatal {
		s.run.abort(fmt.Errorf("client %d: %w", s.number, err))
	}
}

func (s *session) answeringNode(result driver.Result) int { return cmp.Or(result.Node, s.node) }

// noteResponse learns whether the client's node serves, or refuses as a follower does.
func (s *session) noteResponse(op *driver.Op, result driver.Result, err error, began time.Time) {
	r := s.run
	calm := r.began.IsZero() || time.Now().Before(r.calm)
	// Some clients report any failure to connect as a refusal, so the node must have been reached.
	failed, definite := errors.AsType[*driver.FailedError](err)
	refusing := definite && failed.Rule != driver.NotSent && r.servers.Visited(uint64(s.node))
	following := false
	if refusing {
		s.refusal = err
		s.wording = wordingOf(err, workload.MainKey(op))
		following = r.followers.excuse(s.node, s.wording, calm)
	}
	s.refusing.Store(refusing)
	s.following.Store(following)
	if err == nil {
		r.followers.noteService(s.answeringNode(result), calm)
	}
	if err == nil || following {
		r.servers.Served(uint64(s.node), began)
	}
}

func (s *session) Note(op driver.Op, perform func() driver.Result) workload.Entry {
	id := s.run.recorder.invoke(s, op, false)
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
