package grpcio

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

// Health is the health service. Unlike gRPC's own, it ends its watches when the node stops: a
// graceful stop waits for all calls, and only the client would end a watch.
type Health struct {
	*health.Server
	leaving context.Context
	leave   context.CancelFunc
}

// NewHealth returns the service; End releases it.
func NewHealth() *Health {
	h := &Health{Server: health.NewServer()}
	h.leaving, h.leave = context.WithCancel(context.Background())
	return h
}

// End ends all watches, now and later, after sending NOT_SERVING to their clients. Call it after
// Shutdown.
func (h *Health) End() { h.leave() }

// watch is the stream of one Watch.
type watch struct {
	healthpb.Health_WatchServer
	ctx  context.Context
	last healthpb.HealthCheckResponse_ServingStatus
}

// Context implements grpc.ServerStream.
func (w *watch) Context() context.Context { return w.ctx }

// Send implements healthpb.Health_WatchServer.
func (w *watch) Send(resp *healthpb.HealthCheckResponse) error {
	w.last = resp.Status
	return w.Health_WatchServer.Send(resp)
}

// Watch implements the health service.
func (h *Health) Watch(in *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(h.leaving, cancel)()
	w := &watch{Health_WatchServer: stream, ctx: ctx}
	err := h.Server.Watch(in, w)
	if h.leaving.Err() == nil || stream.Context().Err() != nil {
		return err
	}
	if w.last != healthpb.HealthCheckResponse_NOT_SERVING && w.last != healthpb.HealthCheckResponse_SERVICE_UNKNOWN {
		_ = stream.Send(&healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_NOT_SERVING}) // the stream ends in any case
	}
	return errStopping
}

// reflection ends the streams of the reflection service when the node stops. Otherwise a graceful
// stop would wait for their clients to end them.
func (h *Health) reflection(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if !strings.HasPrefix(info.FullMethod, "/grpc.reflection.") {
		return handler(srv, stream)
	}
	// Recv can only be interrupted by returning from here.
	ended := make(chan error, 1)
	go func() { ended <- handler(srv, stream) }()
	select {
	case err := <-ended:
		return err
	case <-h.leaving.Done():
		return errStopping
	}
}
