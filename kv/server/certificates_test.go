package server

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/peer"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// SEC-4 for each service: streams, watches, peers and Redis clients lose their open connections
// with their CA. Expiry closes connections in the same way; kv/secure tests it on a virtual clock.
func TestAllConnectionsEndWithTheirCA(t *testing.T) {
	t.Parallel()
	k, removed, c := newKeyring(t), newKeyring(t), newCluster(t, 1)
	trust := func(dir string, cas ...[]byte) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, secure.CAFile), slices.Concat(cas...), 0o600))
	}
	own := k.of(secure.Node, "1")
	for _, dir := range []string{own, removed.of(secure.User, "u"), removed.of(secure.Node, "2")} {
		trust(dir, k.ca.Certificate, removed.ca.Certificate)
	}
	c.tune = func(cfg *Config) { cfg.TLSDir, cfg.RedisAddress, cfg.RedisTimeout = own, "127.0.0.1:0", hang }
	s := c.start(1, true)
	staying, leaving := c.redisWith(k, k.of(secure.User, "u")), c.redisWith(k, removed.of(secure.User, "u"))
	staying.converse(`SET a 1 => OK`)
	leaving.converse(`GET a => "1"`)

	user := dialNode(t, c.members[1], removed.opener(secure.User, "u"))
	stream, err := kvpb.NewKVClient(user).Stream(t.Context())
	require.NoError(t, err)
	require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: []*kvpb.Request{{Id: 1, Kind: kvpb.RequestKind_TABLE}}}))
	_, err = stream.Recv()
	require.NoError(t, err)
	watch, err := kvpb.NewKVClient(user).Watch(t.Context(), &kvpb.WatchRequest{Prefix: []byte("a"), State: true})
	require.NoError(t, err)
	_, err = watch.Recv()
	require.NoError(t, err)

	node := dialNode(t, c.members[1], removed.opener(secure.Node, "2"))
	peerStream, err := kvpb.NewPeerClient(node).Connect(t.Context())
	require.NoError(t, err)
	require.NoError(t, peerStream.Send(&kvpb.PeerFrame{Hello: &kvpb.Hello{Protocol: peer.Protocol, Cluster: ClusterID("test"), From: 2, To: 1}}))
	hello, err := peerStream.Recv()
	require.NoError(t, err)
	require.Empty(t, hello.Hello.Refused)

	trust(own, k.ca.Certificate)
	s.secure.Credentials.Refresh()
	_, err = stream.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err), err)
	_, err = peerStream.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err), err)
	for err = nil; err == nil; { // responses may have been on their way
		_, err = watch.Recv()
	}
	require.Equal(t, codes.Unavailable, status.Code(err), err)
	_, err = resp.ReadReply(leaving.in)
	require.Error(t, err)
	eventually(t, func() bool {
		_, err := kvpb.NewKVClient(user).Get(t.Context(), &kvpb.GetRequest{Key: []byte("a")}, grpc.WaitForReady(false))
		return status.Code(err) == codes.Unauthenticated
	})
	staying.converse(`GET a => "1"`)
}
