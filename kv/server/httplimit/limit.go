package httplimit

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/semaphore"
)

const (
	// grace is how long a new connection cannot be replaced, so that a burst of connections does
	// not close it before its request is read.
	grace = 100 * time.Millisecond
	// maxWait is how long an expensive request waits before it ends the oldest running one.
	maxWait = 2 * time.Second
)

// Limiter is a listener with a bounded number of connections.
type Limiter struct {
	net.Listener
	maxConns int
	// slots has an element for each expensive request that is running.
	slots semaphore.Semaphore

	mu    sync.Mutex
	conns map[net.Conn]*usage
}

// usage is what is known about a connection.
type usage struct {
	conn net.Conn
	// accepted is when the connection arrived, changed when it last began or finished a request.
	accepted, changed time.Time
	// expensive is set while it runs an expensive request.
	expensive bool
}

type usageKey struct{}

// New returns the listener that server must serve, and sets the server's ConnState and ConnContext.
// maxExpensive must be less than maxConns.
func New(server *http.Server, listener net.Listener, maxConns, maxExpensive int) *Limiter {
	l := &Limiter{Listener: listener, maxConns: maxConns, slots: semaphore.New(maxExpensive), conns: map[net.Conn]*usage{}}
	server.ConnState = l.noteState
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		l.mu.Lock()
		defer l.mu.Unlock()
		return context.WithValue(ctx, usageKey{}, l.conns[conn])
	}
	return l
}

// Accept implements net.Listener (HTTP-1).
func (l *Limiter) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	for err == nil && !l.add(conn) {
		time.Sleep(grace / 10)
	}
	return conn, err
}

// add registers a connection. It returns false if none of the others can be replaced yet.
func (l *Limiter) add(conn net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(l.conns) >= l.maxConns && !l.closeOldest(func(u *usage) bool { return !u.expensive && now.Sub(u.accepted) >= grace }) {
		return false
	}
	l.conns[conn] = &usage{conn: conn, accepted: now, changed: now}
	return true
}

// closeOldest closes the eligible connection that changed first, and reports whether there was one.
// The caller holds mu.
func (l *Limiter) closeOldest(eligible func(*usage) bool) bool {
	var oldest *usage
	for _, u := range l.conns {
		if eligible(u) && (oldest == nil || u.changed.Before(oldest.changed)) {
			oldest = u
		}
	}
	if oldest == nil {
		return false
	}
	delete(l.conns, oldest.conn)
	_ = oldest.conn.Close() // its goroutine in the server ends with an error
	return true
}

func (l *Limiter) noteState(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if state == http.StateClosed || state == http.StateHijacked {
		delete(l.conns, conn)
	} else if u := l.conns[conn]; u != nil {
		u.changed = time.Now()
	}
}

// Expensive bounds the concurrent requests of a handler that may take much memory or time (HTTP-2).
// All such handlers share the bound.
func (l *Limiter) Expensive(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The server only notices a closed connection once the body has been read, so the wait for
		// a slot also has to check whether the connection was replaced.
		u := r.Context().Value(usageKey{}).(*usage)
		if !l.acquire(r.Context(), u) {
			http.Error(w, "too many requests are in progress: try again", http.StatusServiceUnavailable)
			return
		}
		l.setExpensive(u, true)
		defer func() {
			l.setExpensive(u, false)
			l.slots.Release()
		}()
		next.ServeHTTP(w, r)
	})
}

// acquire waits for a slot. It returns false if the connection ends first.
func (l *Limiter) acquire(ctx context.Context, u *usage) bool {
	for {
		select {
		case l.slots <- struct{}{}:
			return true
		case <-ctx.Done():
			return false
		case <-time.After(maxWait):
		}
		l.mu.Lock()
		open := l.conns[u.conn] != nil
		if open {
			l.closeOldest(func(u *usage) bool { return u.expensive && time.Since(u.changed) >= maxWait })
		}
		l.mu.Unlock()
		if !open {
			return false
		}
	}
}

func (l *Limiter) setExpensive(u *usage, expensive bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	u.expensive, u.changed = expensive, time.Now()
}
