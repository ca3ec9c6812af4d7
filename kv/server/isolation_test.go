package server

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// Goal: GRPC-15, a node without a majority ends the calls that would stay silent, still serves
// stale reads, and recovers with the cluster. Method: the two other nodes are killed.
func TestANodeWithoutAMajoritySaysSo(t *testing.T) { inVirtualTime(t, testANodeWithoutAMajoritySaysSo) }

func testANodeWithoutAMajoritySaysSo(t *testing.T) {
	c, clients := storeCluster(t, 3, nil)
	c.awaitWhole(5)
	s, ctx := clients[1], t.Context()
	c.put(1, "k", "v")
	must(s.lock(ctx, "job", s.grant(hourMs), 0))
	waiter := s.lockLater(ctx, "job", s.grant(hourMs))
	watch := must(s.Watch(ctx, &storepb.WatchRequest{Keys: [][]byte{[]byte("k")}}))
	must(watch.Recv())
	health := must(healthpb.NewHealthClient(dialNode(t, c.members[1], nil)).Watch(ctx, &healthpb.HealthCheckRequest{}))
	require.Equal(t, healthpb.HealthCheckResponse_SERVING, must(health.Recv()).Status)

	c.kill(2)
	c.kill(3)
	require.Equal(t, healthpb.HealthCheckResponse_NOT_SERVING, must(health.Recv()).Status)
	var err error
	for err == nil {
		_, err = watch.Recv()
	}
	require.Equal(t, codes.Unavailable, status.Code(err), "%v", err)
	_, err = waiter()
	require.Equal(t, codes.Unavailable, status.Code(err), "%v", err)
	_, err = s.Get(ctx, &storepb.GetRequest{Key: []byte("k")})
	requireRejected(t, err, codes.Unavailable, "cannot reach a majority")
	_, err = c.clients[1].Get(ctx, &kvpb.GetRequest{Key: []byte("k"), Stale: true})
	require.NoError(t, err)

	c.start(2, false)
	require.Equal(t, healthpb.HealthCheckResponse_SERVING, must(health.Recv()).Status)
	c.retry(func(ctx context.Context) error {
		_, err := s.Get(ctx, &storepb.GetRequest{Key: []byte("k")})
		return err
	})
}

// Goal: HUB-6, an old token resumes without a reset after every node has restarted, even across
// entries whose effect the log does not show.
func TestWatchesResumeAcrossRestarts(t *testing.T) { inVirtualTime(t, testWatchesResumeAcrossRestarts) }

func testWatchesResumeAcrossRestarts(t *testing.T) {
	c, clients := storeCluster(t, 3, nil)
	c.awaitWhole(5)
	s, ctx := clients[1], t.Context()
	for _, srv := range c.servers {
		c.await("all replicas keep a journal", func() (all bool) {
			require.NoError(t, srv.loop.Call(ctx, func() {
				all = true
				for r := range srv.node.Replicas() {
					level, _ := r.Level()
					all = all && level >= feature.LevelDeletion
				}
			}))
			return all
		})
	}
	request := &storepb.WatchRequest{Prefix: []byte("w/")}
	request.ResumeToken = must(must(s.Watch(ctx, request)).Recv()).ResumeToken

	want := map[string][]string{}
	for id := range env.NodeID(3) {
		var ops []*storepb.Operation
		for i := range 8 {
			key := fmt.Sprint("w/", i)
			ops, want[key] = append(ops, incrementOp(key)), append(want[key], fmt.Sprint(id+1))
		}
		c.retry(func(ctx context.Context) error {
			_, err := s.List(ctx, &storepb.ListRequest{Prefix: request.Prefix})
			return err
		})
		require.True(t, must(s.txn(nil, ops...)).Succeeded)
		require.False(t, must(s.txn(versionIs("w/0", 0), putOp("w/0", "rejected", ""))).Succeeded)
		if id == 1 {
			c.kill(id + 1)
		} else {
			c.stop(id + 1)
		}
		c.start(id+1, false)
		c.awaitReady(id + 1)
	}

	got, watch := map[string][]string{}, must(s.Watch(ctx, request))
	for events := 0; events < 24; {
		for _, e := range must(watch.Recv()).Events {
			require.Equal(t, storepb.Event_PUT, e.Kind)
			got[string(e.Key)] = append(got[string(e.Key)], string(e.Value))
			events++
		}
	}
	require.Equal(t, want, got)
}
