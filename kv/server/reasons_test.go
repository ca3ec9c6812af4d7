package server

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const futureMethod = "/holdfast.v1.Cluster/Future"

func callFutureMethod(t *testing.T, conn *grpc.ClientConn) error {
	return conn.Invoke(t.Context(), futureMethod, &kvpb.StatusRequest{}, &kvpb.NodeStatus{})
}

// GRPC-12, ACCESS-1: a call that is rejected because of its method has a reason code, and still has
// the text that released clients match.
func TestRejectedMethodsHaveAReason(t *testing.T) { inVirtualTime(t, testRejectedMethodsHaveAReason) }

func testRejectedMethodsHaveAReason(t *testing.T) {
	g := newGuarded(t, 1)
	user, viewer := g.conn(1, secure.User, "app"), g.conn(1, secure.Viewer, "v")
	watch, err := kvpb.NewKVClient(viewer).Watch(t.Context(), &kvpb.WatchRequest{})
	require.NoError(t, err)
	for _, c := range []struct {
		err    error
		reason kvpb.Reason
		text   string
	}{
		{callFutureMethod(t, user), kvpb.Reason_UNSUPPORTED_METHOD, "there is no rule for " + futureMethod},
		{
			errOf(kvpb.NewClusterClient(user).Status(t.Context(), &kvpb.StatusRequest{})), kvpb.Reason_METHOD_NOT_PERMITTED,
			"user app may not call /holdfast.v1.Cluster/Status: use the certificate of a viewer or an operator",
		},
		{
			errOf(kvpb.NewClusterClient(user).Access(t.Context(), &kvpb.AccessRequest{})), kvpb.Reason_METHOD_NOT_PERMITTED,
			"user app may not call /holdfast.v1.Cluster/Access: use the certificate of an operator",
		},
		{
			errOf(watch.Recv()), kvpb.Reason_METHOD_NOT_PERMITTED,
			"viewer v may not call /holdfast.v1.KV/Watch: use the certificate of a user or an operator",
		},
	} {
		st := status.Convert(c.err)
		require.Equal(t, codes.PermissionDenied, st.Code(), c.text)
		require.Equal(t, c.text, st.Message())
		require.Len(t, st.Details(), 1, c.text)
		require.Equal(t, c.reason, st.Details()[0].(*kvpb.Response).Reason, c.text)
		require.Equal(t, c.reason, dial.RejectionReason(c.err), c.text)
		require.Equal(t, c.reason, dial.RejectionReason(status.Error(st.Code(), st.Message())), "as sent by a released node")
	}

	// Other denials have no reason code, and remain gRPC errors even for Do.
	_, err = kvpb.NewKVClient(g.conn(1, secure.User, "without-grants")).Do(t.Context(), &kvpb.Request{Kind: kvpb.RequestKind_TABLE})
	require.Equal(t, codes.PermissionDenied, status.Code(err))
	require.Equal(t, kvpb.Reason_REASON_UNSPECIFIED, dial.RejectionReason(err))
}

func TestInsecureNodeReportsAnUnsupportedMethod(t *testing.T) {
	inVirtualTime(t, testInsecureNodeReportsAnUnsupportedMethod)
}

func testInsecureNodeReportsAnUnsupportedMethod(t *testing.T) {
	c := startCluster(t, 1, nil)
	require.Equal(t, kvpb.Reason_UNSUPPORTED_METHOD, dial.RejectionReason(callFutureMethod(t, dialNode(t, c.members[1], nil))))
}

// ACCESS-1: a request that cannot be authorized because it has unknown fields or values is rejected
// as unsupported. A request for another user's key is not.
func TestUnknownFieldsAndValuesHaveAReason(t *testing.T) {
	inVirtualTime(t, testUnknownFieldsAndValuesHaveAReason)
}

func testUnknownFieldsAndValuesHaveAReason(t *testing.T) {
	g := newGuarded(t, 1)
	user, viewer := kvpb.NewKVClient(g.conn(1, secure.User, "app")), kvpb.NewKVClient(g.conn(1, secure.Viewer, "v"))
	unknownField := &kvpb.Request{Kind: kvpb.RequestKind_TABLE}
	unknownField.ProtoReflect().SetUnknown([]byte{0xf8, 0x3f, 1}) // field 1023
	write := func(kind kvpb.OpKind, key string) *kvpb.Request {
		return &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: []*kvpb.Op{{Kind: kind, Key: []byte(key)}}}
	}
	for _, c := range []struct {
		client kvpb.KVClient
		req    *kvpb.Request
		reason kvpb.Reason
		text   string
	}{
		{viewer, unknownField, kvpb.Reason_UNSUPPORTED_REQUEST, "Request has fields that this node does not know"},
		{viewer, &kvpb.Request{Kind: 99}, kvpb.Reason_UNSUPPORTED_REQUEST, "has a value that this node does not know"},
		{user, &kvpb.Request{Kind: 99}, kvpb.Reason_UNSUPPORTED_REQUEST, "no rule for the keys of requests of kind 99"},
		{user, write(99, "a/k"), kvpb.Reason_UNSUPPORTED_REQUEST, "no rule for operations of kind 99"},
		{user, write(kvpb.OpKind_PUT, "other"), kvpb.Reason_REASON_UNSPECIFIED, "user app may not write"},
	} {
		resp, err := c.client.Do(t.Context(), c.req)
		require.NoError(t, err)
		require.Equal(t, kvpb.Code_INVALID, resp.Code, c.text)
		require.Contains(t, resp.Message, c.text)
		require.Equal(t, c.reason, resp.Reason, c.text)
	}
}
