package server

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// countingBudget is a client.WatchBudget with a limit.
type countingBudget struct {
	limit int64
	used  atomic.Int64
}

func (b *countingBudget) Reserve(bytes int) bool {
	if b.used.Load()+int64(bytes) > b.limit {
		return false
	}
	b.used.Add(int64(bytes))
	return true
}

func (b *countingBudget) Release(bytes int) { b.used.Add(-int64(bytes)) }

// The events that a watch holds count against its budget, which is how KV.Watch bounds them. A
// watch that keeps up gives them back, and one without room ends. Method: more partitions than are
// read at a time.
func TestWatchesStayWithinTheirBudget(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 40, 32 << 10
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	c := startCluster(t, 1, withPartitions(20)).client(client.Config{RequestTimeout: time.Hour})
	put := func(i int) {
		_, err := c.Put(ctx, fmt.Appendf(nil, "k%d", i), make([]byte, valueBytes))
		require.NoError(t, err)
	}
	for i := range keys {
		put(i)
	}
	budget, seen, written := &countingBudget{limit: (keys + 2) * valueBytes}, 0, keys
	for changes, err := range c.WatchWithin(ctx, client.WatchSpec{State: true}, budget) {
		require.NoError(t, err)
		for _, e := range changes.Events {
			if e.Kind == client.EventPut {
				require.GreaterOrEqual(t, budget.used.Load(), int64(valueBytes))
				seen++
			}
		}
		if seen >= 2*keys+4 { // together they exceed the budget
			break
		}
		if seen == written {
			put(0)
			written++
		}
	}
	require.Zero(t, budget.used.Load())

	budget = &countingBudget{limit: valueBytes / 2}
	var end error
	for _, end = range c.WatchWithin(ctx, client.WatchSpec{State: true}, budget) {
	}
	require.ErrorIs(t, end, client.ErrOverloaded)
	require.Zero(t, budget.used.Load())
}

// GRPC-10: a watch that the node serves does not keep the first pages of a state while it reads the
// next. They could fill the node's memory, and a node that is full rejects those reads.
func TestTheStateOfAWatchDoesNotFillTheNode(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 30, 128 << 10
	_, via := storeCluster(t, 1, func(cfg *Config) { cfg.Partitions, cfg.Tuning.MaxHeld = 1, 3<<20 })
	for i := range keys {
		require.NoError(t, via[1].put(fmt.Sprint("k", i), strings.Repeat("v", valueBytes), ""))
	}
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	stream, seen := must(via[1].Watch(ctx, &storepb.WatchRequest{Prefix: []byte("k"), InitialState: true})), 0
	for synced := false; !synced; {
		resp, err := stream.Recv()
		require.NoError(t, err)
		for _, e := range resp.Events {
			if e.Kind == storepb.Event_PUT {
				seen++
			}
		}
		synced = resp.Synced
	}
	require.Equal(t, keys, seen)
}
