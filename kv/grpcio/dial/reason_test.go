package dial

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// RejectionReason reads the reason code of a current node, and derives it from the message of a
// released node, which sends none.
func TestRejectionReason(t *testing.T) {
	detailed := func(code codes.Code, resp *kvpb.Response) error {
		resp.Code = kvpb.Code_INVALID
		st, err := status.New(code, "any text").WithDetails(resp)
		require.NoError(t, err)
		return st.Err()
	}
	notPermitted := detailed(codes.PermissionDenied, &kvpb.Response{Reason: kvpb.Reason_METHOD_NOT_PERMITTED})
	for name, c := range map[string]struct {
		err  error
		want kvpb.Reason
	}{
		"current, no rule":        {detailed(codes.PermissionDenied, &kvpb.Response{Reason: kvpb.Reason_UNSUPPORTED_METHOD}), kvpb.Reason_UNSUPPORTED_METHOD},
		"current, not permitted":  {notPermitted, kvpb.Reason_METHOD_NOT_PERMITTED},
		"current, wrapped":        {fmt.Errorf("node 1: %w", notPermitted), kvpb.Reason_METHOD_NOT_PERMITTED},
		"insecure node":           {status.Error(codes.Unimplemented, "unknown method"), kvpb.Reason_UNSUPPORTED_METHOD},
		"released, no rule":       {status.Error(codes.PermissionDenied, "there is no rule for /holdfast.v1.Cluster/Recent"), kvpb.Reason_UNSUPPORTED_METHOD},
		"released, not permitted": {status.Error(codes.PermissionDenied, "user a may not call /holdfast.v1.Cluster/Status"), kvpb.Reason_METHOD_NOT_PERMITTED},
		"released, response":      {detailed(codes.InvalidArgument, &kvpb.Response{Message: "request kind 99 is not known"}), kvpb.Reason_UNSUPPORTED_REQUEST},
		"text within a key":       {status.Error(codes.PermissionDenied, `user a may not read "there is no rule for x"`), kvpb.Reason_REASON_UNSPECIFIED},
		"other denial":            {status.Error(codes.PermissionDenied, "user a was revoked"), kvpb.Reason_REASON_UNSPECIFIED},
		"other code":              {status.Error(codes.Unavailable, "there is no rule for x"), kvpb.Reason_REASON_UNSPECIFIED},
		"not a gRPC error":        {errors.New("there is no rule for x"), kvpb.Reason_REASON_UNSPECIFIED},
		"no error":                {nil, kvpb.Reason_REASON_UNSPECIFIED},
	} {
		require.Equal(t, c.want, RejectionReason(c.err), name)
	}
}
