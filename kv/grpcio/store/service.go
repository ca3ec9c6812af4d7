package store

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// Config configures a Service.
type Config struct {
	// KV authorizes, admits and counts the calls.
	KV *grpcio.KV
	// Data returns the client that executes calls on keys, and Coordination the client for leases
	// and locks.
	Data, Coordination func() (*client.Client, error)
}

// Service is the Store service of one node.
type Service struct {
	storepb.UnimplementedStoreServer
	cfg Config
	// rangeDeletes and lockCalls have one element for each such call in progress.
	rangeDeletes, lockCalls chan struct{}
	late                    lateParts

	// stopping ends the calls that wait, and closed ends all work.
	stopping, closed context.Context
	stop, close      context.CancelFunc
	// mu orders additions to running with the end of stopping.
	mu      sync.RWMutex
	running sync.WaitGroup
}

// New returns the service; Close releases it.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, rangeDeletes: make(chan struct{}, maxRangeDeletes), lockCalls: make(chan struct{}, maxLockCalls)}
	s.late.service, s.late.byLease = s, map[uint64]*latePart{}
	s.closed, s.close = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(s.closed)
	return s
}

// stopGrace is how long Stop lets calls finish, and waiters leave their queues.
const stopGrace = 2 * time.Second

// Stop rejects new calls, ends those that wait, and gives the others a short time to finish
// (PLAIN-5). Call it while the node still serves requests. Watches end with those of KV.
func (s *Service) Stop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stopGrace)
	defer cancel()
	defer context.AfterFunc(ctx, s.close)()
	s.drain()
}

// Close ends all unary calls at once, and waits for them to return.
func (s *Service) Close() {
	s.close()
	s.drain()
}

func (s *Service) drain() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.running.Wait()
	s.late.stop()
}

// enter counts a call as running, unless the service is stopping.
func (s *Service) enter() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.stopping.Err() != nil {
		return false
	}
	s.running.Add(1)
	return true
}

// call describes a unary call.
type call struct {
	in proto.Message
	// invalid is set if in could not be converted.
	invalid error
	// request is what a Go client would send. It determines the required permissions (PLAIN-1).
	request *kvpb.Request
	// wait is how much longer than other calls this one may take.
	wait time.Duration
	// coordinates is set for calls on leases and locks.
	coordinates bool
}

// execution is a call that has been authorized.
type execution struct {
	service *Service
	client  *client.Client
	from    *grpcio.Caller
	// response describes the result for the metrics and the memory limits.
	response kvpb.Response
}

// serve runs a unary call, and returns its result or its gRPC error.
func serve[R any](ctx context.Context, s *Service, c call, run func(context.Context, *execution) (*R, error)) (out *R, err error) {
	if err := checkKnown(c.in); err != nil {
		c.invalid = err
	}
	if c.invalid != nil {
		return nil, s.reject(c.request.GetKind(), c.invalid)
	}
	if !s.enter() {
		return nil, s.reject(c.request.Kind, errStopping)
	}
	defer s.running.Done()
	ctx, cancel := s.callContext(ctx, c.wait > 0)
	defer cancel()
	open := s.cfg.Data
	if c.coordinates {
		open = s.cfg.Coordination
	}
	var failed *failure
	execute := func(ctx context.Context, from *grpcio.Caller) *kvpb.Response {
		x := &execution{service: s, from: from}
		var err error
		if x.client, err = open(); err == nil {
			x.response.Code = kvpb.Code_OK
			out, err = run(ctx, x)
		}
		if err != nil {
			failed = classify(err, context.Cause(ctx))
			resp := failed.response()
			if failed.code == codes.Unknown && errors.Is(context.Cause(ctx), grpcio.ErrCutOff) {
				// The client must try another node. The response keeps the outcome unknown.
				failed = &failure{code: codes.Unavailable}
			}
			return resp
		}
		return &x.response
	}
	if err := s.cfg.KV.Delegate(ctx, grpcio.Delegated{Request: c.request, Wait: c.wait, Execute: execute}); err != nil {
		return nil, failed.refine(err)
	}
	return out, nil
}

// reject returns the gRPC error for a call that is not executed.
func (s *Service) reject(kind kvpb.RequestKind, err error) error {
	failed := classify(err, nil)
	return failed.refine(s.cfg.KV.Reject(kind, failed.response()))
}

// maxDeadlineMargin bounds how long before its deadline a call ends.
const maxDeadlineMargin = 500 * time.Millisecond

// callContext returns the context of a call. It ends when the node stops, and a little before the
// client's deadline, so that the client still learns the outcome.
func (s *Service) callContext(ctx context.Context, waits bool) (context.Context, func()) {
	endEarly := func() {}
	if deadline, ok := ctx.Deadline(); ok {
		ctx, endEarly = context.WithDeadline(ctx, beforeDeadline(deadline))
	}
	ctx, cancel := context.WithCancelCause(ctx)
	end := s.closed
	if waits {
		end = s.stopping
	}
	unregister := context.AfterFunc(end, func() { cancel(errStopping) })
	return ctx, func() {
		unregister()
		cancel(nil)
		endEarly()
	}
}

// beforeDeadline returns a time that leaves a tenth of the remaining time for a last step.
func beforeDeadline(deadline time.Time) time.Time {
	return deadline.Add(-min(max(time.Until(deadline), 0)/10, maxDeadlineMargin))
}
