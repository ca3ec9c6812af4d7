package redis

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
)

const (
	// defaultTimeout is less than the 2 s after which the first clients give up.
	defaultTimeout  = 1500 * time.Millisecond
	defaultMaxConns = 1024
	// admitWithin is the time for Config.Admit.
	admitWithin = 5 * time.Second
	// acceptPause follows a failed accept, such as for want of file descriptors.
	acceptPause = 100 * time.Millisecond
)

// Config configures a Server. Zero fields get the defaults in parentheses.
type Config struct {
	// Listener accepts the connections. The Server closes it.
	Listener net.Listener
	// Admit does what precedes the first command, such as a handshake. If it refuses the client,
	// the error is the reply, on the connection that it returns with it, if any. nil admits
	// everybody.
	Admit func(net.Conn) (net.Conn, Access, error)
	// Guard judges the callers that Admit returns; nil without that.
	Guard *auth.Guard
	// Client says how to reach the cluster. Its timeouts are replaced.
	Client client.Config
	// Version is that of the program, for INFO.
	Version string
	// MaxConns bounds the connections (1024).
	MaxConns int
	// Timeout is the time in which each command is answered (1.5 s).
	Timeout time.Duration
	// AttemptTimeout is how long a request to a node may stay unanswered before it is repeated (a
	// third of Timeout, at most 1 s).
	AttemptTimeout time.Duration
	Logger         *slog.Logger
}

// Server serves Redis clients.
type Server struct {
	cfg     Config
	store   *client.Client
	begun   time.Time
	cursors cursors
	// held is the memory of all connections.
	held atomic.Int64
	// stopping: no more commands are executed.
	stopping atomic.Bool

	mu     sync.Mutex
	conns  map[*conn]struct{}
	lastID int64
	ended  bool
	// ending is closed when no more connections are accepted.
	ending  chan struct{}
	running sync.WaitGroup
}

// Start begins to accept connections. After an error the listener is still open.
func Start(cfg Config) (*Server, error) {
	cfg.Timeout, cfg.MaxConns = cmp.Or(cfg.Timeout, defaultTimeout), cmp.Or(cfg.MaxConns, defaultMaxConns)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	cfg.AttemptTimeout = cmp.Or(cfg.AttemptTimeout, min(cfg.Timeout/3, time.Second))
	cfg.Client.RequestTimeout, cfg.Client.AttemptTimeout = cfg.Timeout, cfg.AttemptTimeout
	store, err := client.Dial(context.Background(), cfg.Client)
	if err != nil {
		return nil, fmt.Errorf("redis: %w", err)
	}
	s := &Server{cfg: cfg, store: store, begun: time.Now(), conns: map[*conn]struct{}{}, ending: make(chan struct{})}
	s.running.Go(s.accept)
	s.running.Go(s.evictStalledClients)
	return s, nil
}

// Addr is the address that clients connect to.
func (s *Server) Addr() string { return s.cfg.Listener.Addr().String() }

// Stop ends the server after it has answered all commands (REDIS-6). That takes at most
// Config.Timeout and lingerFor twice, for clients that go on sending or do not hang up.
func (s *Server) Stop() {
	s.stopping.Store(true)
	s.end((*conn).stop)
	defer time.AfterFunc(s.cfg.Timeout+3*lingerFor, func() { s.end((*conn).kill) }).Stop()
	s.running.Wait()
	_ = s.store.Close() // it returns no error
}

// Kill ends the server like a crash: commands get no answers.
func (s *Server) Kill() {
	s.end((*conn).kill)
	_ = s.store.Close()
	s.running.Wait()
}

func (s *Server) end(each func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.ended = true
		close(s.ending)
	}
	for c := range s.conns {
		each(c)
	}
	_ = s.cfg.Listener.Close() // accept ends with it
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

// add serves a connection, or refuses it.
func (s *Server) add(raw net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended || len(s.conns) >= s.cfg.MaxConns && !s.evictUnauthenticated() {
		// A new connection has room for so little, so this does not wait.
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

// evictUnauthenticated disconnects the oldest client that has not proven who it is, so that such
// clients keep nobody out. The caller holds mu.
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
