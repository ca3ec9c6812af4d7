package dial

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// RejectionReason returns the reason why a node rejected a gRPC call, or
// kvpb.Reason_REASON_UNSPECIFIED if the error has none.
func RejectionReason(err error) kvpb.Reason {
	s := status.Convert(err)
	for _, detail := range s.Details() {
		if resp, ok := detail.(*kvpb.Response); ok {
			return resp.RejectionReason()
		}
	}
	switch s.Code() {
	case codes.Unimplemented:
		return kvpb.Reason_UNSUPPORTED_METHOD
	case codes.PermissionDenied:
		return kvpb.ReasonOfMessage(s.Message())
	}
	return kvpb.Reason_REASON_UNSPECIFIED
}
