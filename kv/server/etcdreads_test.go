package server

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// roundTrip is the virtual time that a request and its response spend on the loopback link. Nothing
// else takes any time, so the tests here count round trips with the clock.
const roundTrip = 100 * time.Microsecond

func timeOf(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

func etcdStatus(t *testing.T, c etcdtest.Client) *etcdpb.StatusResponse {
	st := &etcdpb.StatusResponse{}
	require.NoError(t, c.Call(t.Context(), etcdtest.Status, &etcdpb.Empty{}, st))
	return st
}

// settledKeyspace starts three nodes, and returns a client of the keyspace a on each, and its
// leader.
func settledKeyspace(t *testing.T, tune func(*Config)) (map[env.NodeID]etcdtest.Client, env.NodeID) {
	c, _ := storeCluster(t, 3, func(cfg *Config) {
		withKeyspaces(cfg)
		tune(cfg)
	})
	clients := map[env.NodeID]etcdtest.Client{}
	for id := range c.servers {
		clients[id] = c.etcdClient(id, "a", nil)
	}
	time.Sleep(time.Minute) // One node gathers the leaderships.
	return clients, env.NodeID(etcdStatus(t, clients[1]).Leader)
}

// Goal: a range of many pages takes one round trip between nodes, on the leader and on the
// followers, also right after a write (ETCD-14).
func TestRangesNeedOneLeadershipCheck(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const keys = 50
		clients, leader := settledKeyspace(t, func(cfg *Config) { cfg.Tuning.Etcd.Page = 2 })
		for i := range keys {
			etcdPut(t, clients[leader], putRequest(fmt.Sprint(i), "v"))
		}
		for id, c := range clients {
			revision := etcdPut(t, clients[leader], putRequest("0", "newer"))
			resp := &etcdpb.RangeResponse{}
			took := timeOf(func() { require.NoError(t, c.Call(t.Context(), etcdtest.Range, everything(), resp)) })
			require.Len(t, resp.Kvs, keys)
			require.Equal(t, revision, resp.Kvs[0].ModRevision)
			require.Equal(t, 2*roundTrip, took, "node %d", id)
		}
	})
}

// NODE-40. Method: each sync of a follower's disk takes a second, while keys are written and read.
func TestSlowFollowerDoesNotDelayReads(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var slow atomic.Uint64
		clients, leader := settledKeyspace(t, func(cfg *Config) {
			disk := memfs.NewDisk(1)
			node := uint64(cfg.Node)
			disk.AddHook(func(op memfs.Op, name string) error {
				if op == memfs.OpSync && slow.Load() == node && strings.Contains(name, "wal") {
					time.Sleep(time.Second)
				}
				return nil
			})
			cfg.FS = storage.Files(disk.Mount())
			cfg.Tuning.Etcd.Page = 1
		})
		follower := leader%3 + 1
		etcdPut(t, clients[leader], putRequest("other", ""))
		readNewest := func() time.Duration {
			revision := etcdPut(t, clients[leader], putRequest("k", ""))
			resp := &etcdpb.RangeResponse{}
			took := timeOf(func() { require.NoError(t, clients[follower].Call(t.Context(), etcdtest.Range, everything(), resp)) })
			require.Len(t, resp.Kvs, 2)
			require.Equal(t, revision, resp.Kvs[0].ModRevision)
			return took
		}

		slow.Store(uint64(follower))
		delayed := 0
		for range 50 {
			took := readNewest()
			require.Less(t, took, 30*time.Millisecond)
			if took > 10*roundTrip {
				delayed++
			}
			time.Sleep(100 * time.Millisecond)
		}
		require.Contains(t, []int{1, 2, 3}, delayed, "the follower is only tried again after a pause")
		slow.Store(0)
		time.Sleep(5 * time.Second)
		require.Equal(t, 2*roundTrip, readNewest(), "the follower serves reads again")
	})
}

// Goal: watches that are requested together share a leadership check, and miss nothing.
func TestWatchesAreCreatedTogether(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const watches = 500
		clients, leader := settledKeyspace(t, func(*Config) {})
		var requests []proto.Message
		for i := range watches {
			requests = append(requests, &etcdpb.WatchRequest{CreateRequest: &etcdpb.WatchCreateRequest{Key: []byte("k"), PrevKv: i%4 == 3}})
		}
		etcdPut(t, clients[leader], putRequest("k", "old"))
		next := must(clients[leader%3+1].Open(t.Context(), etcdtest.Watch, requests...))
		resp := &etcdpb.WatchResponse{}
		took := timeOf(func() {
			for i := range watches {
				require.NoError(t, next(resp))
				require.True(t, resp.Created)
				require.EqualValues(t, i, resp.WatchId)
			}
		})
		require.Less(t, took, watches/20*roundTrip)

		// Responses that share their encoding must still differ where their watches do.
		etcdPut(t, clients[leader], putRequest("k", "new"))
		seen := map[int64]bool{}
		for range watches {
			require.NoError(t, next(resp))
			require.Len(t, resp.Events, 1)
			require.Equal(t, "new", string(resp.Events[0].Kv.Value))
			require.Equal(t, resp.WatchId%4 == 3, resp.Events[0].PrevKv != nil)
			seen[resp.WatchId] = true
		}
		require.Len(t, seen, watches)
	})
}

// Goal: the renewals of many streams share log entries, and each gets its own response.
func TestRenewalsOfStreamsShareEntries(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const leases = 100
		clients, leader := settledKeyspace(t, func(*Config) {})
		c := clients[leader%3+1]
		for id := int64(1); id <= leases; id++ {
			require.NoError(t, c.Call(t.Context(), etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: id, TTL: 100 + id}, &etcdpb.LeaseResponse{}))
		}
		before := etcdStatus(t, c).RaftIndex
		var renewing sync.WaitGroup
		for id := int64(1); id <= leases; id++ {
			renewing.Go(func() {
				resp := &etcdpb.LeaseResponse{}
				assert.NoError(t, c.Call(t.Context(), etcdtest.KeepAlive, &etcdpb.LeaseRequest{ID: id}, resp))
				assert.Equal(t, []int64{id, 100 + id}, []int64{resp.ID, resp.TTL})
			})
		}
		renewing.Wait()
		require.Less(t, etcdStatus(t, c).RaftIndex-before, uint64(leases/5))
	})
}
