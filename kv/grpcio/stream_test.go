package grpcio

import (
	"io"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/peer"
	"github.com/holdfastdb/holdfast/kv/service"
)

// writes makes a batch of puts with ids from first on.
func writes(first, n int, value []byte) *kvpb.RequestBatch {
	batch := &kvpb.RequestBatch{}
	for i := range n {
		batch.Requests = append(batch.Requests, &kvpb.Request{
			Id: uint64(first + i), Kind: kvpb.RequestKind_WRITE,
			Ops: []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("k"), Value: value}},
		})
	}
	return batch
}

// receive reads responses until n have come and returns their ids and the number of batches.
func receive(t *testing.T, stream kvpb.KV_StreamClient, n int) (ids []uint64, batches int) {
	t.Helper()
	for len(ids) < n {
		batch, err := stream.Recv()
		require.NoError(t, err)
		batches++
		for _, r := range batch.Responses {
			ids = append(ids, r.Id)
		}
	}
	return ids, batches
}

// Requests of a batch are answered, matched by id, in about as few batches. After CloseSend the
// stream ends once all are answered.
func TestStreamAnswersInBatches(t *testing.T) {
	s := startService(t, &fakeNode{id: 1}, KVConfig{MaxBatchBytes: 1 << 20})
	stream := s.stream(t)
	require.NoError(t, stream.Send(writes(1, 1000, nil)))
	ids, batches := receive(t, stream, 1000)
	require.Equal(t, 1, batches, "answers of one turn travel together")
	for i, id := range ids {
		require.Equal(t, uint64(i+1), id)
	}
	require.NoError(t, stream.Send(writes(2001, 10, nil)))
	require.NoError(t, stream.CloseSend())
	receive(t, stream, 10)
	_, err := stream.Recv()
	require.ErrorIs(t, err, io.EOF)
}

// Large answers are split into messages of bounded size.
func TestStreamBoundsMessages(t *testing.T) {
	s := startService(t, &fakeNode{id: 1}, KVConfig{})
	stream := s.stream(t)
	require.NoError(t, stream.Send(writes(1, 10, make([]byte, 25<<10))))
	_, batches := receive(t, stream, 10)
	require.Equal(t, 5, batches, "two answers of 25 KiB fit into one message")
}

// So are pages of scans.
func TestStreamBoundsMessagesOfScans(t *testing.T) {
	page := []*kvpb.Pair{{Key: []byte("k"), Value: make([]byte, 25<<10)}}
	s := startService(t, answering(&kvpb.Response{Code: kvpb.Code_OK, Pairs: page}), KVConfig{})
	stream := s.stream(t)
	require.NoError(t, stream.Send(scans(10)))
	_, batches := receive(t, stream, 10)
	require.Equal(t, 5, batches, "two pages of 25 KiB fit into one message")
}

// GRPC-6: requests above the limit are not read from the stream until earlier ones are answered.
func TestStreamBoundsOutstanding(t *testing.T) {
	const bound, total = 8, 100
	var held []func()
	most := 0
	node := &fakeNode{answer: func(req *kvpb.Request, reply func(*kvpb.Response)) {
		held = append(held, func() { reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_OK}) })
		most = max(most, len(held))
	}}
	s := startService(t, node, KVConfig{MaxOutstanding: bound})
	stream := s.stream(t)
	require.NoError(t, stream.Send(writes(1, 50, nil)))
	require.NoError(t, stream.Send(writes(51, 50, nil)))
	answered := 0
	for answered < total {
		require.NoError(t, s.loop.Call(t.Context(), func() {
			for _, reply := range held {
				reply()
			}
			answered += len(held)
			held = nil
		}))
	}
	receive(t, stream, total)
	s.stopLoop()
	require.LessOrEqual(t, most, bound)
}

// Watches may wait for long, however many there are. They are not in the way of other requests.
func TestWatchesDoNotStopAStream(t *testing.T) {
	node := &fakeNode{answer: func(req *kvpb.Request, reply func(*kvpb.Response)) {
		if req.Kind != kvpb.RequestKind_WATCH {
			reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_OK})
		}
	}}
	s := startService(t, node, KVConfig{MaxOutstanding: 2, MaxBuffered: 3 * service.LargeBytes})
	stream := s.stream(t)
	keys := [][]byte{make([]byte, service.LargeBytes)}
	for id := range uint64(9) {
		watch := &kvpb.Request{Id: 100 + id, Kind: kvpb.RequestKind_WATCH, WatchKeys: keys}
		require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: []*kvpb.Request{watch}}))
	}
	require.NoError(t, stream.Send(writes(1, 9, nil)))
	ids, _ := receive(t, stream, 9)
	require.Len(t, ids, 9)
}

// GRPC-10: answers to a watch that a client does not read are bounded. The watch is refused once,
// and the client asks again.
func TestAnswersToWatchesAreBounded(t *testing.T) {
	const buffered, answers = 64 << 10, 10_000
	value := make([]byte, 512)
	s := startService(t, &fakeNode{answer: func(req *kvpb.Request, reply func(*kvpb.Response)) {
		for i := range answers {
			reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_OK, Watching: i < answers-1, Changes: []*kvpb.Change{{Value: value}}})
		}
	}}, KVConfig{MaxBuffered: buffered})
	stream := s.stream(t)
	for id := range uint64(3) {
		require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: []*kvpb.Request{{Id: id + 1, Kind: kvpb.RequestKind_WATCH}}}))
		codes := map[kvpb.Code]int{}
		for last := false; !last; {
			batch, err := stream.Recv()
			require.NoError(t, err)
			for _, resp := range batch.Responses {
				codes[resp.Code]++
				last = last || len(resp.Changes) > 0 && !resp.Watching || codes[kvpb.Code_OVERLOADED] == 2
			}
		}
		require.Positive(t, codes[kvpb.Code_OK])
		require.LessOrEqual(t, codes[kvpb.Code_OK]*len(value), 2*buffered)
		require.LessOrEqual(t, codes[kvpb.Code_OVERLOADED], 2)
	}
	require.NoError(t, stream.CloseSend())
	_, err := stream.Recv()
	require.ErrorIs(t, err, io.EOF, "no request is left")
}

// A unary call has one answer, whatever credit it gives.
func TestUnaryWatchesHaveOneAnswer(t *testing.T) {
	s := startService(t, &fakeNode{answer: func(req *kvpb.Request, reply func(*kvpb.Response)) {
		reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_OK, Watching: req.WatchCredit > 0})
	}}, KVConfig{})
	resp, err := s.client.Do(t.Context(), &kvpb.Request{Kind: kvpb.RequestKind_WATCH, WatchCredit: 9})
	require.NoError(t, err)
	require.False(t, resp.Watching)
}

// GRPC-6: the node stops reading from a client that does not read its answers once they fill the
// buffer.
func TestStreamStopsForSlowReader(t *testing.T) {
	value := make([]byte, 256<<10)
	s := startService(t, &fakeNode{}, KVConfig{MaxBuffered: 1 << 20})
	stream := s.stream(t)
	const total = 64
	var sender sync.WaitGroup
	sender.Go(func() {
		for i := range total {
			if stream.Send(writes(i, 1, value)) != nil {
				return
			}
		}
	})
	// The window, the buffer and the batch being sent take about 16, 4 and 4 answers. Wait until
	// nothing moves.
	last, still := 0, 0
	eventually(t, func() bool {
		before := last
		last = s.requests(t)
		still++
		if last == 0 || last != before {
			still = 0
		}
		return still == 50
	})
	require.Less(t, last, total)
	ids, _ := receive(t, stream, total)
	require.Len(t, ids, total)
	sender.Wait()
}

// Stop ends a stream once its requests are answered, and says that the node is stopping.
func TestStreamEndsOnStop(t *testing.T) {
	var held []func()
	node := &fakeNode{answer: func(req *kvpb.Request, reply func(*kvpb.Response)) {
		held = append(held, func() { reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_OK}) })
	}}
	s := startService(t, node, KVConfig{})
	stream := s.stream(t)
	require.NoError(t, stream.Send(writes(1, 3, nil)))
	eventually(t, func() bool { return s.requests(t) == 3 })
	s.kv.Stop()
	s.loop.Post(func() {
		for _, reply := range held {
			reply()
		}
	})
	receive(t, stream, 3)
	_, err := stream.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err))
}

// A stream whose client is gone ends, even with unanswered requests (goleak checks the goroutines).
func TestStreamEndsWithClient(t *testing.T) {
	s := startService(t, &fakeNode{answer: func(*kvpb.Request, func(*kvpb.Response)) {}}, KVConfig{})
	conn := grpctest.Connect(t, s.address)
	stream, err := kvpb.NewKVClient(conn).Stream(t.Context())
	require.NoError(t, err)
	require.NoError(t, stream.Send(writes(1, 3, nil)))
	eventually(t, func() bool { return s.requests(t) == 3 })
	require.NoError(t, conn.Close())
}

// Requests and answers are counted by kind and code, on streams and unary calls, including unknown
// numbers.
func TestMetricsCount(t *testing.T) {
	reg := prometheus.NewRegistry()
	peers, err := peer.New(peer.Config{Self: 1, Addresses: map[env.NodeID]string{2: "127.0.0.1:1"}})
	require.NoError(t, err)
	t.Cleanup(peers.Close)
	reg.MustRegister(peers.Collector())
	s := startService(t, &fakeNode{}, KVConfig{Metrics: service.NewMetrics(reg)})
	stream := s.stream(t)
	require.NoError(t, stream.Send(writes(1, 5, nil)))
	receive(t, stream, 5)
	_, err = s.client.Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
	require.NoError(t, err)
	for _, kind := range []kvpb.RequestKind{kvpb.RequestKind_TXN, 19, 77} {
		_, err = s.client.Do(t.Context(), &kvpb.Request{Kind: kind})
		require.NoError(t, err)
	}

	families, err := reg.Gather()
	require.NoError(t, err)
	values := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			name := f.GetName()
			for _, l := range m.Label {
				name += " " + l.GetValue()
			}
			if m.Histogram != nil {
				values[name] = float64(m.Histogram.GetSampleCount())
			} else {
				values[name] = m.GetCounter().GetValue()
			}
		}
	}
	require.Equal(t, 6.0, values["holdfast_requests_total WRITE"])
	require.Equal(t, 1.0, values["holdfast_requests_total TXN"])
	require.Equal(t, 2.0, values["holdfast_requests_total REQUEST_UNSPECIFIED"])
	require.Equal(t, 9.0, values["holdfast_responses_total OK"])
	require.Contains(t, values, "holdfast_responses_total ABORTED")
	require.Equal(t, 2.0, values["holdfast_request_seconds WRITE"])
	require.Contains(t, values, "holdfast_peer_dropped_messages_total control 2")
}
