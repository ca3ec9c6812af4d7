package etcd

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// waiterBytes is the approximate memory of a waiting call, and requestCopies how many times it
	// may hold its request in addition.
	waiterBytes, requestCopies = 24 << 10, 8
	// defaultWaiters is the default of Limits.Waiters. It is well below the calls that one gRPC
	// connection may have open, so there is always room for Unlock.
	defaultWaiters = 10_000
	// lobbyRequests bounds the requests that the waiting calls of a keyspace have in progress.
	lobbyRequests = 64
)

// lobby holds the calls of Lock, Campaign and Observe of one keyspace on this node, and keeps them
// from crowding out other calls (GATE-10).
type lobby struct {
	// memory counts all these calls. conns counts those over HTTP, which occupy a connection each.
	memory, conns service.Budget
	requests      semaphore.Semaphore

	mu sync.Mutex
	// queues has the waiters for each name, the oldest key first. Finding a waiter's predecessor
	// scans all keys of the name, so that is left until it is the first of its queue.
	queues map[string][]*waiter
}

func (l *lobby) init(memory, conns *service.Pool) {
	l.memory.Join(memory)
	l.conns.Join(conns)
	l.requests = semaphore.New(lobbyRequests)
	l.queues = map[string][]*waiter{}
}

// admit counts a call with a request of the given size, until release is called.
func (l *lobby) admit(ctx context.Context, size int) (release func(), err error) {
	memory := &service.Account{Budget: &l.memory}
	conn := &service.Account{Budget: &l.conns}
	release = func() {
		memory.Resize(0)
		conn.Resize(0)
	}
	overHTTP := ctx.Value(http.ServerContextKey) != nil
	if !memory.Resize(waiterBytes+requestCopies*max(0, size-service.LargeBytes)) || overHTTP && !conn.Resize(1) {
		release()
		return nil, errOverloaded
	}
	return release, nil
}

// throttled makes a request when few others are in progress. Thousands of calls may arrive, wake up
// or be canceled at once.
func (l *lobby) throttled(ctx context.Context, request func() (reply, error)) (reply, error) {
	if l.requests.Acquire(ctx) != nil {
		return reply{}, streamError(ctx, ctx.Err())
	}
	defer l.requests.Release()
	return request()
}

// join adds a waiter to its queue.
func (l *lobby) join(w *waiter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	queue := l.queues[string(w.lockName)]
	at, _ := slices.BinarySearchFunc(queue, w, func(a, b *waiter) int { return cmp.Compare(a.created, b.created) })
	l.queues[string(w.lockName)] = slices.Insert(queue, at, w)
}

func (l *lobby) isFirst(w *waiter) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.queues[string(w.lockName)][0] == w
}

// leave removes a waiter from its queue, and tells the next one if that is now the first.
func (l *lobby) leave(w *waiter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	name := string(w.lockName)
	at := slices.Index(l.queues[name], w)
	l.queues[name] = slices.Delete(l.queues[name], at, at+1)
	if len(l.queues[name]) == 0 {
		delete(l.queues, name)
	} else if at == 0 {
		sleep.Wake(l.queues[name][0].promoted)
	}
}
