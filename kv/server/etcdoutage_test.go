package server

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

func etcdPage(t *testing.T, c etcdtest.Client, path string, want int) string {
	code, body, err := c.Get(t.Context(), path)
	require.NoError(t, err)
	require.Equal(t, want, code, "%s: %s", path, body)
	return body
}

// Goal: a node without a majority says what it knows, also after a restart.
func TestEtcdPortCanBeInspectedInAnOutage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		a := c.etcdClient(1, "a", nil)
		revision := etcdPut(t, a, putRequest("k", strings.Repeat("v", 10_000)))
		time.Sleep(5 * time.Second) // for the announcements
		metrics := etcdPage(t, a, "/metrics", http.StatusOK)
		require.Contains(t, metrics, "\netcd_server_has_leader 1\n")
		require.Contains(t, metrics, `grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1`)
		require.Regexp(t, `etcd_disk_wal_fsync_duration_seconds_count [1-9]`, metrics)
		require.NotContains(t, metrics, "quota")

		inspect := func(a etcdtest.Client) {
			for _, a.JSON = range []bool{false, true} {
				st := &etcdpb.StatusResponse{}
				require.NoError(t, a.Call(t.Context(), etcdtest.Status, &etcdpb.Empty{}, st))
				require.Zero(t, st.Leader)
				require.Equal(t, []string{"etcdserver: no leader"}, st.Errors)
				require.Equal(t, revision, st.Header.Revision)
				require.Greater(t, st.DbSize, int64(10_000))

				list := &etcdpb.MemberListResponse{}
				require.NoError(t, a.Call(t.Context(), etcdtest.MemberList, &etcdpb.Empty{}, list))
				require.Len(t, list.Members, 3)
			}
			err := a.Call(t.Context(), etcdtest.MemberList, &etcdpb.MemberListRequest{Linearizable: true}, &etcdpb.Empty{})
			requireStatus(t, err, codes.Unavailable, "no leader")
			etcdPage(t, a, "/health?serializable=true", http.StatusOK)
			etcdPage(t, a, "/health", http.StatusServiceUnavailable)
			require.Contains(t, etcdPage(t, a, "/metrics", http.StatusOK), "\netcd_server_has_leader 0\n")
		}
		c.kill(2)
		c.kill(3)
		inspect(a)
		c.stop(1)
		restarted := must(etcdtest.Dial(c.start(1, false).EtcdAddr("a"), c.env.dial))
		defer restarted.Close()
		inspect(restarted)
	})
}

// GATE-3. Method: watches begin before and during an outage that is longer than any timeout.
func TestEtcdWatchesOutlastAnOutage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		a := c.etcdClient(1, "a", nil)
		var watches []func() (*etcdpb.WatchResponse, error)
		for _, a.JSON = range []bool{true, false} {
			next := etcdWatch(t, a, &etcdpb.WatchCreateRequest{Key: []byte("k")})
			require.True(t, must(next()).Created)
			watches = append(watches, next)
		}
		c.kill(2)
		c.kill(3)
		late := etcdWatch(t, a, &etcdpb.WatchCreateRequest{Key: []byte("k")})
		err := a.Call(t.Context(), etcdtest.KeepAlive, &etcdpb.LeaseRequest{ID: 1}, &etcdpb.LeaseResponse{})
		requireStatus(t, err, codes.Unavailable, "request timed out")
		time.Sleep(10 * time.Second)
		c.start(2, false)
		created, err := late()
		require.NoError(t, err)
		require.True(t, created.Created)
		etcdPut(t, a, putRequest("k", "after"))
		for _, next := range append(watches, late) {
			resp, err := next()
			require.NoError(t, err)
			require.Equal(t, "after", string(resp.Events[0].Kv.Value))
		}
	})
}
