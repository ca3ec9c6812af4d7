package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// BenchmarkClient measures 64 and 256 concurrent operations through one client, for one group and
// for 64 partitions. The server responds at once and shares the process, so the difference between
// callbacks (Go) and calls that block (Put, Get) is what blocking costs. Full messages save CPU at
// both ends: requests/message shows how full they are.
func BenchmarkClient(b *testing.B) {
	for _, partitions := range []uint32{0, 64} {
		for _, concurrent := range []int{64, 256} {
			for _, kind := range []core.Kind{KindPut, KindGet} {
				for _, api := range []string{"callbacks", "blocking"} {
					name := fmt.Sprintf("%s/partitions=%d/concurrent=%d/%s", kind, partitions, concurrent, api)
					b.Run(name, func(b *testing.B) { benchmarkClient(b, kind, partitions, concurrent, api == "blocking") })
				}
			}
		}
	}
}

func benchmarkClient(b *testing.B, kind core.Kind, partitions uint32, concurrent int, blocking bool) {
	s := serve(b, 1, "", func(req *kvpb.Request) *kvpb.Response {
		return &kvpb.Response{Code: kvpb.Code_OK, Session: 1, Results: []*kvpb.OpResult{{Applied: true, Version: 1}}}
	})
	if partitions > 0 {
		s.table.Store(&kvpb.RoutingTable{Version: 1, Partitions: partitions, Seed: 1})
	}
	c := open(b, Config{}, s)
	var left atomic.Int64
	left.Store(int64(b.N))
	var all sync.WaitGroup
	all.Add(concurrent)
	b.ReportAllocs()
	b.ResetTimer()
	for i := range concurrent {
		op := Op{Kind: kind, Key: fmt.Appendf(nil, "key-%012d", i)}
		if kind == KindPut {
			op.Value = make([]byte, 256)
		}
		if blocking {
			go repeat(b, c, op, &left, &all)
		} else {
			again(b, c, op, &left, &all)
		}
	}
	all.Wait()
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "ops/s")
	s.mu.Lock()
	defer s.mu.Unlock()
	b.ReportMetric(float64(b.N)/float64(s.batches), "requests/message")
}

// repeat executes the operation, one after the other, until none are left.
func repeat(b *testing.B, c *Client, op Op, left *atomic.Int64, all *sync.WaitGroup) {
	defer all.Done()
	for left.Add(-1) >= 0 {
		if _, err := c.Do(context.Background(), op); err != nil {
			b.Error(err)
			return
		}
	}
}

// again does the same with callbacks.
func again(b *testing.B, c *Client, op Op, left *atomic.Int64, all *sync.WaitGroup) {
	if left.Add(-1) < 0 {
		all.Done()
		return
	}
	c.Go(op, 0, func(_ Result, err error) {
		if err != nil {
			b.Error(err)
			all.Done()
			return
		}
		again(b, c, op, left, all)
	})
}
