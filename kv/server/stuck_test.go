package server

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// HEALTH-9. Followers whose disks hang still respond to heartbeats, so reads keep working.
func TestALeaderThatCannotCommitIsNotHealthy(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		d := onSmallDisks(t, 1, 0, smallDisk, smallDisk, smallDisk)
		require.True(t, d.write("etcd", 1))
		leader := env.NodeID(d.status(1).Groups[0].LeaderNode)
		port := d.etcdClient(leader, "a", nil)
		hanging, resume := context.WithCancel(t.Context())
		defer resume()
		for id, disk := range d.disks {
			if id != leader {
				disk.AddHook(func(op memfs.Op, name string) error {
					if op == memfs.OpSync && strings.HasSuffix(name, ".log") {
						<-hanging.Done()
					}
					return nil
				})
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), health.StuckAfter+time.Second)
		defer cancel()
		require.Error(t, port.Call(ctx, etcdtest.Put, putRequest("k", ""), &etcdpb.PutResponse{}))
		require.True(t, d.status(leader).Groups[0].Stuck)
		for _, probe := range []string{"/health", "/readyz"} {
			require.Contains(t, etcdPage(t, port, probe, http.StatusServiceUnavailable), "cannot commit")
		}

		resume()
		require.True(t, d.write("etcd", 1))
		require.False(t, d.status(leader).Groups[0].Stuck)
		d.withinAMinute("the probe succeeds", func() bool {
			code, _, _ := port.Get(t.Context(), "/health")
			return code == http.StatusOK
		})
	})
}
