package grpcio

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// ErrCutOff is the cause with which the context of a call ends on a node that is cut off.
var ErrCutOff = errors.New("this node cannot reach a majority of the cluster: use another one, " +
	"or check with `holdfast status` that a majority of the nodes is up")

const (
	// cutOffGrace is how long a call may run on a node that is cut off. Its partition may still
	// work, or the node may be about to notice that it is back.
	cutOffGrace = 300 * time.Millisecond
	// connectDelay is how long a new connection waits. gRPC clients try their next address after
	// 250 ms, so this is enough to pass over three nodes that are cut off.
	connectDelay = 800 * time.Millisecond
	// connectWindow is how long such a connection then takes calls. It is enough for the calls that
	// have waited for it.
	connectWindow = 50 * time.Millisecond
	// maxReturned bounds Diversion.returned.
	maxReturned = 4096
)

// Diversion sends standard gRPC clients to other nodes while their node is cut off (GRPC-15).
//
// GOAWAY alone does not do that: a client reconnects to the first address that accepts it, which is
// probably the same node. Refusing its connections would also lock out health checks, and clients
// that have no other address and need to learn the outcome of their calls. So a new connection is
// delayed until a client with several addresses has found another node, and is then only used
// briefly. A client that comes back all the same may be one that tries only one address at a time,
// so its next connection is refused. Native connections are left alone.
type Diversion struct {
	health *Health

	// cutOff only changes while mu is held.
	cutOff atomic.Bool
	mu     sync.Mutex
	// pending are the calls to end and the connections to close if the node is cut off.
	pending map[*diverted]struct{}
	// returned has the clients whose next connection is refused, by clientKey.
	returned map[string]bool
}

// diverted is an action that runs once the node has been cut off for delay.
type diverted struct {
	delay  time.Duration
	action func()
	// timer is nil unless the node is cut off.
	timer *time.Timer
}

// arm starts or stops the timer.
func (x *diverted) arm(cutOff bool) {
	switch {
	case cutOff && x.timer == nil:
		x.timer = time.AfterFunc(x.delay, x.action)
	case !cutOff && x.timer != nil:
		x.timer.Stop()
		x.timer = nil
	}
}

// NewDiversion returns the Diversion of a node that is not cut off.
func NewDiversion(health *Health) *Diversion {
	return &Diversion{health: health, pending: map[*diverted]struct{}{}, returned: map[string]bool{}}
}

// SetCutOff begins or ends the diversion. It does not block. The service for operators stays
// healthy, and no service becomes healthy again once the node is stopping.
func (d *Diversion) SetCutOff(cutOff bool) {
	status := healthpb.HealthCheckResponse_SERVING
	if cutOff {
		status = healthpb.HealthCheckResponse_NOT_SERVING
	}
	for _, service := range []string{"", kvpb.KV_ServiceDesc.ServiceName, storepb.Store_ServiceDesc.ServiceName} {
		d.health.SetServingStatus(service, status)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cutOff.Store(cutOff)
	clear(d.returned)
	for x := range d.pending {
		x.arm(cutOff)
	}
}

// whenCutOff runs action whenever the node has been cut off for delay, until forget is called.
func (d *Diversion) whenCutOff(delay time.Duration, action func()) (forget func()) {
	x := &diverted{delay: delay, action: action}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending[x] = struct{}{}
	x.arm(d.cutOff.Load())
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.pending, x)
		x.arm(false)
	}
}

// untilCutOff returns the context for a call. d may be nil.
func (d *Diversion) untilCutOff(ctx context.Context) (context.Context, context.CancelFunc) {
	if d == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	returned := d.cutOff.Load()
	forget := d.whenCutOff(cutOffGrace, func() {
		if returned {
			d.noteReturned(intake.LinkOf(ctx))
		}
		cancel(ErrCutOff)
	})
	return ctx, func() {
		forget()
		cancel(nil)
	}
}

// admit is called for each new connection. d may be nil.
func (d *Diversion) admit(l *intake.Link) error {
	if d == nil || isNative(l) {
		return nil
	}
	if d.cutOff.Load() {
		if d.takeReturned(l) {
			return ErrCutOff
		}
		sleep.For(d.health.leaving, connectDelay)
	}
	context.AfterFunc(l.Context(), d.whenCutOff(connectWindow, l.GoAway))
	return nil
}

// clientKey identifies a client across its connections, as well as that is possible.
func clientKey(l *intake.Link) string {
	host, _, _ := net.SplitHostPort(l.RemoteAddr().String())
	return fmt.Sprint(host, l.Settings)
}

// noteReturned records that a client has made a call although the node was cut off. It ignores the
// libraries for Go and Node.js, which send at most one setting, because a delay makes them try
// other addresses. Java and the older versions of the C library need a refusal.
func (d *Diversion) noteReturned(l *intake.Link) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l != nil && len(l.Settings) > 1 && len(d.returned) < maxReturned {
		d.returned[clientKey(l)] = true
	}
}

// takeReturned reports whether a connection is the first one of its client since noteReturned.
func (d *Diversion) takeReturned(l *intake.Link) bool {
	key := clientKey(l)
	d.mu.Lock()
	defer d.mu.Unlock()
	defer delete(d.returned, key)
	return d.returned[key]
}
