package service

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
)

const (
	// maxQueued is the queue of the client that all front ends share. It has room for the commands
	// of all Redis connections together with all calls over gRPC.
	maxQueued = 128 << 10
	// stopGrace is how long Stop lets calls finish, and waiters leave their queues.
	stopGrace = 2 * time.Second
)

// Config configures a Service.
type Config struct {
	// Client says how to reach the cluster, with the permissions of a node. With Client.Local, the
	// calls that the node serves itself pass through no socket.
	Client client.Config
	// AttemptTimeout, if set, replaces that of Client for calls on keys. It must suit the front end
	// with the shortest timeout.
	AttemptTimeout time.Duration
	// Guard knows the users. It is nil if the node is insecure.
	Guard *auth.Guard
	// RequestLog may be nil.
	RequestLog *RequestLog
}

// FrontEnd is a front end with connections of its own.
type FrontEnd interface {
	// Drain closes each connection once its commands have a response, and waits for that.
	Drain()
	// Disconnect closes all connections at once.
	Disconnect()
	// Wait returns when the commands of closed connections have ended.
	Wait()
}

// Service executes the calls of one node's clients. It is safe for concurrent use. The errors of
// the calls are of type *Error.
type Service struct {
	cfg Config
	// data executes calls on keys. coordination executes those on leases and locks, which must not
	// wait behind bulk work.
	data, coordination lazyClient
	// lists, rangeDeletes and lockCalls have one element for each such call in progress.
	lists, rangeDeletes, lockCalls semaphore.Semaphore
	late                           lateParts
	isolation                      isolation
	problems
	// cleanups maps the IDs of ended leases to their *cleanup, until its result has been reported.
	// detachedCleanups has one element for each cleanup that may outlive its call.
	cleanups         sync.Map
	detachedCleanups semaphore.Semaphore

	// stopping ends the calls that wait, and closed ends all work.
	stopping, closed context.Context
	stop, close      context.CancelFunc
	// mu orders additions to running and frontEnds with the end of stopping.
	mu        sync.RWMutex
	running   sync.WaitGroup
	frontEnds []FrontEnd
	// drained is set when the front ends have had their time to finish.
	drained bool
}

// New returns a service, which connects to the cluster with its first call. Stop or Close releases
// it.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, lists: semaphore.New(maxLists), rangeDeletes: semaphore.New(maxRangeDeletes),
		lockCalls: semaphore.New(maxLockCalls), detachedCleanups: semaphore.New(maxDetachedCleanups),
	}
	s.data.cfg, s.coordination.cfg = cfg.Client, cfg.Client
	s.data.cfg.MaxQueued = maxQueued
	if cfg.AttemptTimeout != 0 {
		s.data.cfg.AttemptTimeout = cfg.AttemptTimeout
	}
	s.late.service, s.late.byLease = s, map[uint64]*latePart{}
	s.isolation.pending = map[*alarm]struct{}{}
	s.closed, s.close = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(s.closed)
	return s
}

// Client returns the node's own client, which may read and write all keys. The service closes it.
func (s *Service) Client() (*client.Client, error) { return s.data.open() }

// Attach makes a front end stop together with the service. Call it before Stop and Close.
func (s *Service) Attach(f FrontEnd) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frontEnds = append(s.frontEnds, f)
}

// Stopping reports whether Stop or Close has been called. New calls then fail with ErrStopping.
func (s *Service) Stopping() bool { return s.stopping.Err() != nil }

// Lifetime returns a context that ends when the service begins to stop, and one that ends when the
// time for calls to finish is over.
func (s *Service) Lifetime() (stopping, closed context.Context) { return s.stopping, s.closed }

// Stop rejects new calls, ends those that wait, and gives the others a short time to finish
// (PLAIN-5). Call it while the node still serves requests.
func (s *Service) Stop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stopGrace)
	defer cancel()
	defer context.AfterFunc(ctx, s.close)()
	var draining sync.WaitGroup
	for _, f := range s.beginStopping() {
		draining.Go(f.Drain)
	}
	draining.Wait()
	s.release()
}

// Close ends all calls at once, and waits for them to return. As in a crash, the attached front
// ends do not respond to their commands.
func (s *Service) Close() {
	frontEnds := s.beginStopping()
	for _, f := range frontEnds {
		f.Disconnect()
	}
	s.close()
	s.release()
	for _, f := range frontEnds {
		f.Wait()
	}
}

func (s *Service) beginStopping() []FrontEnd {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop()
	return s.frontEnds
}

// release waits for the running calls, and closes the clients.
func (s *Service) release() {
	s.mu.Lock()
	s.drained = true
	s.mu.Unlock()
	s.running.Wait()
	s.late.stop()
	s.data.close()
	s.coordination.close()
}

// Go runs do on a goroutine for which Stop and Close wait, so it may use the node. It must end once
// the service is stopping. Go returns false instead if that has begun.
func (s *Service) Go(do func()) bool {
	if !s.enter() {
		return false
	}
	go func() {
		defer s.running.Done()
		do()
	}()
	return true
}

// enter counts a call as running, unless the service is stopping.
func (s *Service) enter() bool { return s.enterFrom(&Admission{}) }

// enterFrom is enter for a call of a front end.
func (s *Service) enterFrom(front *Admission) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.drained || s.Stopping() && !front.Drains {
		return false
	}
	s.running.Add(1)
	return true
}

// lazyClient is a Go client that is created when it is first needed. Most nodes only serve programs
// that use the Go client themselves.
type lazyClient struct {
	cfg    client.Config
	mu     sync.Mutex
	client *client.Client
	closed bool
}

func (l *lazyClient) open() (c *client.Client, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, ErrStopping
	}
	if l.client == nil {
		l.client, err = client.Dial(context.Background(), l.cfg)
	}
	return l.client, err
}

func (l *lazyClient) close() {
	l.mu.Lock()
	l.closed = true
	c := l.client
	l.mu.Unlock()
	// Close waits for the network, and calls that arrive meanwhile must fail at once.
	if c != nil {
		_ = c.Close() // it returns nil
	}
}
