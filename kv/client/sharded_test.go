package client

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A client that knows one node of a sharded cluster reaches all partitions, each with its own keys.
func TestKeysGoToTheirPartitions(t *testing.T) {
	f := newFakeShards(t, 3, 8)
	c := open(t, Config{}, f.nodes[1])
	keys, partitions := f.keys(200)
	var wg sync.WaitGroup
	for i, key := range keys {
		wg.Go(func() {
			res, err := c.Put(patient(t), key, key)
			require.NoError(t, err)
			require.Equal(t, (partitions[i]-1)%3+1, int(res.Node))
			res, err = c.Get(patient(t), key)
			require.NoError(t, err)
			require.Equal(t, string(key), string(res.Value))
			require.Equal(t, f.nodes[res.Node-1].address, c.Endpoint(res.Endpoint))
		})
	}
	wg.Wait()
	for p, store := range f.stores {
		for key := range store.data {
			require.Equal(t, p+1, partitions[index(key)])
		}
	}
	require.Empty(t, f.misplaced)
}

// index is the number in a key of fakeShards.keys.
func index(key string) (i int) {
	_, _ = fmt.Sscanf(key, "user%d", &i)
	return i
}

// Clients follow a partition that moves, with and without a new table.
func TestMovedPartitionIsFollowed(t *testing.T) {
	f := newFakeShards(t, 3, 4)
	c := open(t, Config{RetryBackoffMax: 20 * time.Millisecond}, f.nodes[0])
	key := f.keyIn(2)
	for i := range 12 {
		res, err := c.Put(patient(t), key, fmt.Append(nil, i))
		require.NoError(t, err)
		require.True(t, res.Applied)
		if i%3 == 0 {
			f.move(2, i%2)
		}
		if i%6 == 0 {
			f.publish(1 + i%3)
		}
	}
	require.Len(t, f.stores[1].writes, 12)
	for value, n := range f.stores[1].writes {
		require.Equal(t, 1, n, value)
	}
}

// MultiPut and MultiGet accept keys of all partitions, and each item reports how it ended: all
// succeed, one partition is silent, or a key breaks a limit.
func TestMultiOperationsReportEachItem(t *testing.T) {
	f := newFakeShards(t, 3, 4)
	c := open(t, Config{}, f.nodes[0])
	keys, partitions := f.keys(100)
	var items []Item
	for _, key := range keys {
		items = append(items, Item{Kind: KindPut, Key: key, Value: key})
	}
	put, err := c.MultiPut(patient(t), items)
	require.NoError(t, err)
	require.Len(t, put, 100)
	got, err := c.MultiGet(patient(t), append(keys, []byte("none")))
	require.NoError(t, err)
	for i, key := range keys {
		require.Equal(t, OK, put[i].Outcome)
		require.True(t, put[i].Applied)
		require.Equal(t, string(key), string(got[i].Value))
	}
	require.False(t, got[100].Found)

	f.mu.Lock()
	f.silent, f.writes = 2, make(chan struct{}, 100)
	f.mu.Unlock()
	ctx, cancel := context.WithCancel(patient(t))
	go func() {
		for range 4 {
			<-f.writes
		}
		for _, p := range []int{1, 3, 4} { // responses arrive in order, so the parts have theirs
			_, err := c.Put(ctx, f.keyIn(p), nil)
			assert.NoError(t, err)
		}
		cancel()
	}()
	put, err = c.MultiPut(ctx, items)
	require.ErrorIs(t, err, ErrOutcomeUnknown)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorContains(t, err, "check the result of each item")
	for i := range items {
		if partitions[i] == 2 {
			require.Equal(t, Unknown, put[i].Outcome)
			require.ErrorIs(t, put[i].Err, ErrOutcomeUnknown)
			continue
		}
		require.Equal(t, OK, put[i].Outcome)
		require.NoError(t, put[i].Err)
	}
	put, err = c.MultiPut(patient(t), []Item{{Kind: KindPut, Key: keys[0]}, {Kind: KindPut}})
	require.ErrorIs(t, err, ErrInvalid)
	for _, it := range put {
		require.Equal(t, Failed, it.Outcome)
		require.ErrorIs(t, it.Err, ErrInvalid)
	}
	require.Len(t, put, 2)
	require.Empty(t, f.misplaced)
}

// A scan returns each key of all partitions once, and can be continued later: with the iterator,
// and page by page with alternating clients. It also works in an unsharded cluster.
func TestScanReturnsEachKeyOnce(t *testing.T) {
	f := newFakeShards(t, 3, 4)
	single := serve(t, 1, "", newFakeStore().execute)
	for _, endpoint := range []*fakeServer{f.nodes[0], single} {
		c, other := open(t, Config{}, endpoint), open(t, Config{}, endpoint)
		keys, _ := f.keys(50)
		for _, key := range append(keys, []byte("other")) {
			_, err := c.Put(patient(t), key, key)
			require.NoError(t, err)
		}
		seen := map[string]int{}
		for p, err := range c.Scan(patient(t), []byte("user")) {
			require.NoError(t, err)
			require.Equal(t, string(p.Key), string(p.Value))
			seen[string(p.Key)]++
		}
		require.Len(t, seen, 50)
		var cursor []byte
		for i := 0; ; i++ {
			page, err := []*Client{c, other}[i%2].ScanPage(patient(t), []byte("user"), cursor, 7, WithFollower())
			require.NoError(t, err)
			require.LessOrEqual(t, len(page.Pairs), 7)
			for _, p := range page.Pairs {
				seen[string(p.Key)]++
			}
			cursor = page.Next
			if cursor == nil {
				break
			}
		}
		for _, key := range keys {
			require.Equal(t, 2, seen[string(key)])
		}
		for range c.Scan(patient(t), nil) {
			break
		}
		_, err := c.ScanPage(patient(t), []byte("user"), []byte("made up"), 0)
		require.ErrorIs(t, err, ErrInvalid)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		n := 0
		for _, err := range c.Scan(ctx, nil) {
			require.ErrorIs(t, err, context.Canceled)
			n++
		}
		require.Equal(t, 1, n)
	}
}

// CLNT-7: connections to unneeded nodes are closed, and opened again when they are needed.
func TestIdleNodesAreDisconnected(t *testing.T) {
	f := newFakeShards(t, 3, 3)
	c := open(t, Config{EndpointIdle: 20 * time.Millisecond}, f.nodes[0])
	for range 3 {
		for p := 1; p <= 3; p++ {
			_, err := c.Put(patient(t), f.keyIn(p), []byte("v"))
			require.NoError(t, err)
		}
		for _, node := range f.nodes[1:] {
			for node.openStreams() > 0 {
				select {
				case <-node.ended:
				case <-patient(t).Done():
					require.Fail(t, "it is still connected")
				}
			}
		}
		require.Equal(t, 1, f.nodes[0].openStreams(), "it was configured")
	}
}

// Endpoints of two clusters are noticed before anything is written, and the error names them.
func TestEndpointsOfTwoClustersAreNoticed(t *testing.T) {
	f, g := newFakeShards(t, 1, 2), newFakeShards(t, 1, 3)
	c := open(t, Config{AttemptTimeout: time.Minute}, f.nodes[0], g.nodes[0])
	for range 2 {
		_, err := c.Put(patient(t), []byte("k"), nil)
		require.ErrorIs(t, err, ErrWrongCluster)
		require.NotErrorIs(t, err, ErrUnavailable)
		require.NotErrorIs(t, err, ErrOutcomeUnknown)
		for _, part := range []string{f.nodes[0].address, g.nodes[0].address, "belong to different clusters", "create a new client"} {
			require.ErrorContains(t, err, part)
		}
	}
	require.Empty(t, f.writes)
	require.Empty(t, g.writes)
}

// An endpoint that refuses connections does not delay the first operation, even if the table does
// not name it.
func TestUnreachableEndpointDelaysNothing(t *testing.T) {
	f := newFakeShards(t, 1, 2)
	gone := serve(t, 9, "", nil)
	gone.stop()
	c := open(t, Config{AttemptTimeout: time.Hour}, f.nodes[0], gone)
	_, err := c.Put(patient(t), []byte("k"), nil)
	require.NoError(t, err)
}

// A client whose cluster was wiped and bootstrapped again reports that, with the node's address,
// for every operation.
func TestWipedClusterIsNoticed(t *testing.T) {
	node := func(address string, id uint64) *fakeServer {
		store := newFakeStore()
		s := serve(t, 1, address, func(req *kvpb.Request) *kvpb.Response {
			if req.ClusterId != id {
				return &kvpb.Response{Code: kvpb.Code_WRONG_CLUSTER}
			}
			return store.execute(req)
		})
		s.table.Store(&kvpb.RoutingTable{ClusterId: id})
		return s
	}
	first := node("", 1)
	c := open(t, Config{}, first)
	_, err := c.Put(patient(t), []byte("k"), nil)
	require.NoError(t, err)
	first.stop()
	node(first.address, 2)
	for range 3 {
		_, err := c.Put(patient(t), []byte("k"), nil)
		require.ErrorIs(t, err, ErrWrongCluster)
		require.ErrorContains(t, err, first.address+" belongs to another cluster than this client")
	}
}

// Unsharded, or a Partition, sends everything to one group without requesting the table.
func TestUnshardedClientAsksForNothing(t *testing.T) {
	for _, cfg := range []Config{{Unsharded: true}, {Partition: 7}} {
		store := newFakeStore()
		s := serve(t, 1, "", func(req *kvpb.Request) *kvpb.Response {
			if req.Partition != cfg.Partition {
				return &kvpb.Response{Code: kvpb.Code_INVALID, Message: fmt.Sprint("partition ", req.Partition)}
			}
			return store.execute(req)
		})
		s.table.Store(&kvpb.RoutingTable{Version: 1, Partitions: 3})
		_, err := open(t, cfg, s).Put(patient(t), []byte("k"), []byte("v"))
		require.NoError(t, err)
	}
}
