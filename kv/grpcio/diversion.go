package grpcio

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/bridge"
	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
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
	service *service.Service
	health  *Health

	mu sync.Mutex
	// returned has the clients whose next connection is refused, by clientKey.
	returned map[string]bool
}

// NewDiversion returns the Diversion of a node that is not cut off.
func NewDiversion(s *service.Service, health *Health) *Diversion {
	return &Diversion{service: s, health: health, returned: map[string]bool{}}
}

// SetCutOff must follow each call of Service.SetCutOff. It does not block. The service for
// operators stays healthy, and no service becomes healthy again once the node is stopping.
func (d *Diversion) SetCutOff(cutOff bool) {
	status := healthpb.HealthCheckResponse_SERVING
	if cutOff {
		status = healthpb.HealthCheckResponse_NOT_SERVING
	}
	for _, name := range []string{"", kvpb.KV_ServiceDesc.ServiceName, storepb.Store_ServiceDesc.ServiceName} {
		d.health.SetServingStatus(name, status)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.returned)
}

// admit is called for each new connection. d may be nil.
func (d *Diversion) admit(l *intake.Link) error {
	if d == nil || isNative(l) {
		return nil
	}
	if d.service.CutOff() {
		if d.takeReturned(l) {
			return service.ErrCutOff
		}
		// A plain HTTP client may be a liveness probe with a timeout of a second, and has no other
		// address to try.
		until := time.Now().Add(connectDelay)
		if c, ok := l.Conn().(*bridge.Conn); !ok || !c.BeginsPlain(until) {
			sleep.For(d.health.leaving, time.Until(until))
		}
	}
	context.AfterFunc(l.Context(), d.service.WhenCutOff(connectWindow, l.GoAway))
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
