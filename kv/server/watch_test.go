package server

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// watched is what a watcher knows of some keys, whose values are ascending numbers.
type watched struct {
	last map[string]int
	// reset has the keys whose partition began again since their last change.
	reset map[string]bool
	// exact counts the changes that followed the one before.
	exact int
}

// see returns what is wrong with a change, "" if nothing is.
func (w *watched) see(e *client.Event) string {
	switch e.Kind {
	case client.EventReset:
		for key := range w.last {
			w.reset[key] = true
		}
	case client.EventPut:
		key := string(e.Key)
		n, err := strconv.Atoi(string(e.Value))
		last, known := w.last[key]
		switch {
		case err != nil || n < last, n == last && known && !w.reset[key]:
			return fmt.Sprintf("%s went from %d to %s", key, last, e.Value)
		case n == last+1:
			w.exact++
		case known && !w.reset[key]:
			return fmt.Sprintf("%s went from %d to %d, and the changes between are missing", key, last, n)
		}
		w.last[key] = n
		delete(w.reset, key)
	}
	return ""
}

// follow watches all keys until each has the last number. It begins again with its token now and
// then, like another process. began is closed when it has the present state.
func (w *watched) follow(cl *client.Client, keys, last int, began chan struct{}) (wrong string) {
	defer func() {
		if began != nil {
			close(began)
		}
	}()
	complete := func() bool {
		for _, n := range w.last {
			if n != last {
				return false
			}
		}
		return len(w.last) == keys
	}
	spec := client.WatchSpec{Prefix: []byte("key"), State: true}
	for !complete() {
		batches := 0
		for changes, err := range cl.Watch(context.Background(), spec) {
			if err != nil {
				return err.Error()
			}
			for i := range changes.Events {
				if wrong := w.see(&changes.Events[i]); wrong != "" {
					return wrong
				}
			}
			if changes.Synced && began != nil {
				close(began)
				began = nil
			}
			batches++
			if batches >= 50 && changes.Synced || complete() {
				spec.Token = changes.Token
				break
			}
		}
	}
	return ""
}

// A watch sees each change of each key once and in order, while each node restarts in turn, and
// resumes from a token (CORE-22, REP-19). Method: ascending numbers under some keys.
func TestWatchesMissNothing(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	forPartitions(t, []int{0, 4}, func(t *testing.T, partitions int) {
		c := startCluster(t, 3, withPartitions(partitions))
		c.awaitLevel()
		cl := c.connect()
		const keys = 6
		rounds := 300
		if race.Enabled {
			rounds = 90
		}
		write := func(n int) {
			for k := range keys {
				_, err := cl.Put(t.Context(), fmt.Appendf(nil, "key%d", k), fmt.Append(nil, n))
				require.NoError(t, err)
			}
		}
		write(1)
		w, began, wrong := watched{last: map[string]int{}, reset: map[string]bool{}}, make(chan struct{}), ""
		var watching sync.WaitGroup
		watching.Go(func() { wrong = w.follow(cl, keys, rounds, began) })
		<-began
		for n := 2; n <= rounds; n++ {
			if third := rounds / 3; n%third == 0 {
				id := env.NodeID(n / third)
				c.stop(id)
				c.start(id, false)
			}
			write(n)
		}
		watching.Wait()
		require.Empty(t, wrong)
		require.Greater(t, w.exact, keys*rounds/2)
	})
}

// Clients in other languages watch through any node, and learn that it stops.
func TestWatchesThroughAnyNode(t *testing.T) { inVirtualTime(t, testWatchesThroughAnyNode) }

func testWatchesThroughAnyNode(t *testing.T) {
	c := startCluster(t, 3, withPartitions(4))
	c.awaitLevel()
	cl := c.connect()
	put := func(key, value string) {
		_, err := cl.Put(t.Context(), []byte(key), []byte(value))
		require.NoError(t, err)
	}
	quiet, err := c.clients[3].Watch(t.Context(), &kvpb.WatchRequest{})
	require.NoError(t, err)
	// While a partition has no leader yet, the others already report progress. Such a token would
	// resume that partition with a reset.
	var begun *kvpb.WatchResponse
	for !begun.GetSynced() {
		begun, err = quiet.Recv()
		require.NoError(t, err)
		require.Empty(t, begun.Events)
	}
	put("a", "1")
	resumed, err := c.clients[1].Watch(t.Context(), &kvpb.WatchRequest{Token: begun.Token})
	require.NoError(t, err)
	missed, err := resumed.Recv()
	require.NoError(t, err)
	require.Equal(t, "a", string(missed.Events[0].Key), "a watch that saw no event can be resumed")

	stream, err := c.clients[2].Watch(t.Context(), &kvpb.WatchRequest{State: true})
	require.NoError(t, err)
	seen := map[string]string{}
	var token []byte
	receive := func(until func() bool) {
		for !until() {
			resp, err := stream.Recv()
			require.NoError(t, err)
			for _, e := range resp.Events {
				switch e.Kind {
				case kvpb.WatchEventKind_CHANGED:
					seen[string(e.Key)] = string(e.Value)
				case kvpb.WatchEventKind_ERASED:
					delete(seen, string(e.Key))
				}
			}
			token = resp.Token
		}
	}
	receive(func() bool { return seen["a"] == "1" })
	put("b", "2")
	receive(func() bool { return seen["b"] == "2" })

	c.stop(2)
	for err == nil {
		_, err = stream.Recv()
	}
	require.Equal(t, codes.Unavailable, status.Code(err), err)
	put("b", "3")
	stream, err = c.clients[1].Watch(t.Context(), &kvpb.WatchRequest{State: true, Token: token})
	require.NoError(t, err)
	receive(func() bool { return seen["b"] == "3" })
	stream, err = c.clients[1].Watch(t.Context(), &kvpb.WatchRequest{Keys: [][]byte{[]byte("a")}, Token: token})
	require.NoError(t, err)
	_, err = stream.Recv()
	require.Equal(t, codes.InvalidArgument, status.Code(err), err)
}

// A client that can hold fewer operations than the cluster has partitions can still watch them all.
func TestASmallClientWatchesManyPartitions(t *testing.T) {
	inVirtualTime(t, testASmallClientWatchesManyPartitions)
}

func testASmallClientWatchesManyPartitions(t *testing.T) {
	c, via := storeCluster(t, 1, func(cfg *Config) { cfg.Partitions = 8 })
	require.NoError(t, via[1].fill("", "k/", 40))
	small := c.client(client.Config{RequestTimeout: hang, MaxOutstanding: 2, MaxQueued: 1})
	for m, err := range small.WatchMap(t.Context(), client.WatchSpec{Prefix: []byte("k/")}) {
		require.NoError(t, err)
		require.Len(t, m.Pairs, 40)
		break
	}
}
