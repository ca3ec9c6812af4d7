package client

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// slowLeader is the only node of a cluster. It fails each attempt at a snapshot after the next of
// its delays, and lets the attempts succeed when there are no more delays.
type slowLeader struct {
	kvpb.UnimplementedKVServer
	delays []time.Duration

	mu       sync.Mutex
	attempts []snapshotAttempt
}

type snapshotAttempt struct {
	at      time.Time
	pauseMs uint32
}

func (s *slowLeader) Do(_ context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch req.Kind {
	case kvpb.RequestKind_TABLE:
		return &kvpb.Response{Code: kvpb.Code_OK, Table: &kvpb.RoutingTable{}}, nil
	case kvpb.RequestKind_SNAPSHOT_TAKE:
		s.attempts = append(s.attempts, snapshotAttempt{time.Now(), req.SnapshotPauseMs})
		if len(s.attempts) > len(s.delays) {
			return &kvpb.Response{Code: kvpb.Code_OK}, nil
		}
		time.Sleep(s.delays[len(s.attempts)-1])
	case kvpb.RequestKind_SNAPSHOT_CONFIRM:
		if len(s.attempts) > len(s.delays) {
			return &kvpb.Response{Code: kvpb.Code_OK}, nil
		}
	}
	return &kvpb.Response{Code: kvpb.Code_SNAPSHOT_GONE}, nil
}

// Goal: a client repeats a snapshot only when the cooldown of the failed attempt has ended, and
// asks for a longer pause only if the last one has run out (FLOW-5).
func TestSnapshotIsRetriedAfterTheCooldown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		leader := &slowLeader{delays: []time.Duration{100 * ms, 300 * ms}}
		listener := bufconn.Listen(1 << 16)
		grpctest.Serve(t, listener, func(server *grpc.Server) { kvpb.RegisterKVServer(server, leader) })
		c := open(t, Config{
			Endpoints: []string{"127.0.0.1:1"}, Unsharded: true,
			Dialer: func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) },
		})

		snapshot, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		snapshot.Close()

		require.Len(t, leader.attempts, 3)
		// A cooldown is four times the pause, and the second pause has ended at its limit.
		cooldowns := []time.Duration{4 * 100 * ms, 4 * 200 * ms}
		for i, cooldown := range cooldowns {
			failedAt := leader.attempts[i].at.Add(leader.delays[i])
			require.WithinRange(t, leader.attempts[i+1].at, failedAt.Add(cooldown), failedAt.Add(cooldown+10*ms))
		}
		for i, pauseMs := range []uint32{200, 200, 600} {
			require.Equal(t, pauseMs, leader.attempts[i].pauseMs)
		}
	})
}
