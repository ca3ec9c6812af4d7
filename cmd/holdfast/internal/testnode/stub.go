package testnode

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Stub starts a node that only reports a fixed status and placement, and returns its address.
// placement is nil if the node knows none.
func Stub(t testing.TB, status *kvpb.NodeStatus, placement *kvpb.PlacementResponse) string {
	return grpctest.Start(t, func(s *grpc.Server) { kvpb.RegisterClusterServer(s, stub{status: status, placement: placement}) })
}

type stub struct {
	kvpb.UnimplementedClusterServer
	status    *kvpb.NodeStatus
	placement *kvpb.PlacementResponse
}

// Status implements kvpb.ClusterServer.
func (s stub) Status(context.Context, *kvpb.StatusRequest) (*kvpb.NodeStatus, error) {
	return s.status, nil
}

// Placement implements kvpb.ClusterServer.
func (s stub) Placement(context.Context, *kvpb.PlacementRequest) (*kvpb.PlacementResponse, error) {
	if s.placement == nil {
		return &kvpb.PlacementResponse{Code: kvpb.Code_UNAVAILABLE}, nil
	}
	return s.placement, nil
}
