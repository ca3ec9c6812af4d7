package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// The front ends share a small heap, but none is cut for the sake of a port that the node lacks.
func TestBudgetsFitIntoTheMemory(t *testing.T) {
	const mib = 1 << 20
	budgets := func(heap int64, allPorts bool) []int64 {
		cfg := &Config{MemoryBytes: heap + storage.DefaultCache + storage.DefaultMemTables}
		if !allPorts {
			return []int64{int64(cfg.grpcBudget()) / mib}
		}
		withKeyspaces(cfg)
		cfg.RedisAddress = "127.0.0.1:0"
		return []int64{int64(cfg.grpcBudget()) / mib, cfg.frontEndBudget(service.DefaultMemory) / mib, cfg.etcdLimits().Memory / mib}
	}
	require.Equal(t, []int64{256, 256, 1024}, budgets(64<<30, true))
	require.Equal(t, []int64{256, 256, 1024}, budgets(2048*mib, true))
	require.Equal(t, []int64{75, 75, 300}, budgets(600*mib, true))
	require.Equal(t, []int64{64, 64, 64}, budgets(mib, true))
	require.Equal(t, []int64{256}, budgets(600*mib, false))
	require.Equal(t, []int64{150}, budgets(200*mib, false))
}

// Goal: a list as JSON is charged to the budget until its client has read it.
// Method: a client stops reading after more text than the encoded keys have.
func TestJSONListIsChargedUntilItsEnd(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		const keys, size = 40, 1 << 20
		c := etcdCluster(t, 1)
		a := c.etcdClient(1, "a", nil)
		for i := range keys {
			etcdPut(t, a, putRequest(fmt.Sprint(i), strings.Repeat("v", size)))
		}
		transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return c.env.dial(ctx, address) }}
		defer transport.CloseIdleConnections()
		resp := must((&http.Client{Transport: transport}).Post("http://"+c.servers[1].EtcdAddr("a")+"/v3/kv/range", "",
			strings.NewReader(`{"key":"AA==","range_end":"AA=="}`)))
		defer resp.Body.Close()
		must(io.CopyN(io.Discard, resp.Body, keys*size))
		time.Sleep(time.Second)
		require.InDelta(t, keys*size, c.servers[1].etcd.HeldBytes(), size)
		require.Greater(t, must(io.Copy(io.Discard, resp.Body)), int64(keys*size/3))
		time.Sleep(time.Second)
		require.Zero(t, c.servers[1].etcd.HeldBytes())
	})
}

// The smallest budgets still admit the largest message, so the node can say what is wrong with it.
func TestASmallNodeReceivesTheLargestMessage(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 1, func(cfg *Config) { cfg.MemoryBytes = 1 })
		req := &kvpb.Request{Kind: kvpb.RequestKind_READ, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: make([]byte, dial.MaxRequestBytes-1024)}}}
		resp := must(kvpb.NewKVClient(dialNode(t, c.members[1], nil)).Do(t.Context(), req))
		require.Equal(t, kvpb.Code_INVALID, resp.Code, resp.Message)
		require.Contains(t, resp.Message, "key")
	})
}
