package redis

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// defaultTimeout is less than the 2 s after which some client libraries give up.
	defaultTimeout  = 1500 * time.Millisecond
	defaultMaxConns = 1024
	// admitTimeout bounds the duration of Config.Admit.
	admitTimeout = 20 * time.Second
	// acceptPause is the pause after Accept has failed, for example for lack of file descriptors.
	acceptPause = 100 * time.Millisecond
)

// Config configures a Server. Zero fields get the defaults in parentheses.
type Config struct {
	// Listener accepts the connections. The Server closes it.
	Listener net.Listener
	// Admit runs before the first command, for example to perform a TLS handshake. If it rejects
	// the client, its error is sent as the reply on the connection that it returns, if any. With
	// nil, all clients are trusted.
	Admit func(net.Conn) (net.Conn, service.Caller, error)
	// Service has the client that executes the commands, and stops the Server. Its attempts should
	// time out after AttemptTimeout.
	Service *service.Service
	// Version is the version of Holdfast that INFO reports.
	Version string
	// CountKeys returns the numbers for the keyspace section of INFO. With nil, INFO omits it.
	CountKeys func(context.Context) (KeyCount, error)
	// MaxConns bounds the connections (1024).
	MaxConns int
	// MaxHeld bounds the memory of all connections (256 MiB). The cached scripts and the cursors of
	// scans may each take a quarter of that in addition.
	MaxHeld int64
	// Timeout is the time within which each command gets a reply (1.5 s).
	Timeout time.Duration
	// MaxAtOnce lowers the number of commands that share a batch or a transaction, of those that one
	// connection executes concurrently, and of the keys in one page of a list.
	MaxAtOnce int
	Logger    *slog.Logger
}

// AttemptTimeout returns how long a request to a node may stay unanswered before it is retried, so
// that a command can still succeed within Config.Timeout.
func AttemptTimeout(timeout time.Duration) time.Duration {
	return min(cmp.Or(timeout, defaultTimeout)/3, time.Second)
}

// atOnce applies MaxAtOnce to one of the default bounds.
func (c *Config) atOnce(bound int) int { return min(cmp.Or(c.MaxAtOnce, bound), bound) }

// Server serves Redis clients.
type Server struct {
	cfg     Config
	store   *client.Client
	started time.Time
	cursors cursors
	// keyCounter caches the numbers for INFO.
	keyCounter keyCounter
	scripts    scriptCache
	// interpreters bounds the scripts that use a CPU at the same time. Scripts that turn out to be
	// slow move to slowInterpreters, which leaves half of the CPUs to everything else.
	interpreters, slowInterpreters semaphore.Semaphore
	combiner                       combiner
	// held is the memory of all connections.
	held service.Budget

	mu     sync.Mutex
	conns  map[*conn]struct{}
	lastID int64
	closed bool
	// ending is closed when no more connections are accepted.
	ending  chan struct{}
	running sync.WaitGroup
}

// Start accepts connections until Config.Service is stopped or closed. After an error the listener
// is still open.
func Start(cfg Config) (*Server, error) {
	cfg.Timeout, cfg.MaxConns = cmp.Or(cfg.Timeout, defaultTimeout), cmp.Or(cfg.MaxConns, defaultMaxConns)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	store, err := cfg.Service.Client()
	if err != nil {
		return nil, fmt.Errorf("redis: %w", err)
	}
	s := &Server{cfg: cfg, store: store, started: time.Now(), conns: map[*conn]struct{}{}, ending: make(chan struct{})}
	s.interpreters = semaphore.New(max(runtime.GOMAXPROCS(0), minInterpreters))
	s.slowInterpreters = semaphore.New(max(runtime.GOMAXPROCS(0)/2, 1))
	s.combiner = combiner{transact: store.Txn, slack: cfg.Timeout / 6, maxJobs: cfg.atOnce(maxCombined), queues: map[string]*jobQueue{}}
	s.held.Limit = cmp.Or(cfg.MaxHeld, maxHeld)
	s.scripts.maxBytes = int(s.held.Limit / 4)
	s.cursors.maxBytes = int(s.held.Limit / 4)
	cfg.Service.Attach(s)
	s.running.Go(s.accept)
	s.running.Go(s.evictStalledClients)
	return s, nil
}

// HeldBytes returns the memory of the commands and replies of all connections.
func (s *Server) HeldBytes() int64 { return s.held.Bytes() }

// Addr is the address that clients connect to.
func (s *Server) Addr() string { return s.cfg.Listener.Addr().String() }

// Drain implements service.FrontEnd (REDIS-6). It takes at most Config.Timeout plus three times
// lingerTimeout, for clients that keep sending or do not close their connection.
func (s *Server) Drain() {
	s.end((*conn).stop)
	defer time.AfterFunc(s.cfg.Timeout+3*lingerTimeout, s.Disconnect).Stop()
	s.Wait()
}

// Disconnect implements service.FrontEnd.
func (s *Server) Disconnect() { s.end((*conn).kill) }

// Wait implements service.FrontEnd.
func (s *Server) Wait() { s.running.Wait() }

func (s *Server) end(each func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		close(s.ending)
	}
	for c := range s.conns {
		each(c)
	}
	_ = s.cfg.Listener.Close() // this ends accept
}

func (s *Server) accept() {
	for {
		raw, err := s.cfg.Listener.Accept()
		if err == nil {
			s.add(raw)
			continue
		}
		select {
		case <-s.ending:
			return
		case <-time.After(acceptPause):
			s.cfg.Logger.Warn("cannot accept a Redis client", "error", err)
		}
	}
}

// add serves a connection, or rejects it if there are too many.
func (s *Server) add(raw net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.conns) >= s.cfg.MaxConns && !s.evictUnauthenticated() {
		// The send buffer of a new connection has room for this reply, so the write does not block.
		_ = raw.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = raw.Write([]byte("-ERR max number of clients reached\r\n"))
		_ = raw.Close()
		return
	}
	s.lastID++
	c := newConn(s, raw, s.lastID)
	s.conns[c] = struct{}{}
	s.running.Go(func() {
		c.serve()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	})
}

// evictUnauthenticated disconnects the oldest unauthenticated client, so that such clients cannot
// lock others out. It reports whether there was one. The caller holds mu.
func (s *Server) evictUnauthenticated() bool {
	var oldest *conn
	for c := range s.conns {
		if !c.authenticated.Load() && (oldest == nil || c.id < oldest.id) {
			oldest = c
		}
	}
	if oldest != nil {
		oldest.kill()
		delete(s.conns, oldest)
	}
	return oldest != nil
}

func (s *Server) clients() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}
