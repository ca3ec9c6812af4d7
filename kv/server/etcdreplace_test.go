package server

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

func loadStep(step etcdpb.Load_Step) *etcdpb.Command {
	return &etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: step}}
}

// GATE-11: a replacement and a drop end the streams of their keyspace on every node, and no others.
// Node 3 only has a stream of renewals, and the watches start in the future, where no compaction
// reaches them.
func TestEtcdStreamsEndWithTheContentsOfTheirKeyspace(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		operator := c.connect()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		other := c.etcdClient(1, "b", nil)
		unaffected := etcdWatch(t, other, &etcdpb.WatchCreateRequest{Key: []byte("k")})
		require.True(t, must(unaffected()).Created)

		for _, commands := range [][]*etcdpb.Command{{loadStep(etcdpb.Load_REPLACE), loadStep(etcdpb.Load_FINISH)}, {{Drop: true}}} {
			var streams []func() error
			for node, json := range map[env.NodeID]bool{1: false, 2: true} {
				port := c.etcdClient(node, "a", nil)
				port.JSON = json
				etcdPut(t, port, putRequest("k", "v"))
				create := &etcdpb.WatchCreateRequest{Key: []byte("k"), StartRevision: 1 << 50}
				next := must(port.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: create}))
				streams = append(streams, func() error { return next(&etcdpb.WatchResponse{}) })
			}
			conn := must(dial.Node(c.servers[3].EtcdAddr("a"), c.env.dial))
			defer conn.Close()
			renewals := must(conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/etcdserverpb.Lease/LeaseKeepAlive"))
			require.NoError(t, renewals.SendMsg(&etcdpb.LeaseRequest{ID: 1}))
			streams = append(streams, func() error { return renewals.RecvMsg(&etcdpb.LeaseResponse{}) })
			for _, next := range streams {
				require.NoError(t, next())
			}

			for _, command := range commands {
				require.Zero(t, must(etcd.Send(ctx, operator, "a", command)).Failure)
			}
			for _, next := range streams {
				requireStatus(t, next(), codes.Unavailable, "has been restored, imported or dropped")
			}
		}
		etcdPut(t, other, putRequest("k", "v"))
		require.Len(t, must(unaffected()).Events, 1)
	})
}

// A client that has read a keyspace just before a restore, and ignores cancellations, must not wait
// for events that never come.
func TestEtcdStreamEndsWithItsLastCompactedWatch(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		port := c.etcdClient(1, "a", nil)
		port.JSON = true
		seen := etcdPut(t, port, putRequest("k", "v"))
		require.Zero(t, must(etcd.Send(t.Context(), c.connect(), "a", &etcdpb.Command{Drop: true})).Failure)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		create := &etcdpb.WatchCreateRequest{Key: []byte("k"), StartRevision: seen + 1}
		next := must(port.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: create}))
		resp := &etcdpb.WatchResponse{}
		require.NoError(t, next(resp))
		require.NoError(t, next(resp))
		require.NotZero(t, resp.CompactRevision)
		require.ErrorIs(t, next(resp), io.EOF)
	})
}
