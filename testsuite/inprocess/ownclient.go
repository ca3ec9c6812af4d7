package inprocess

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// DelayOwnClient delays some of the requests and responses between a node and its own client.
// Computing takes no virtual time, so without that nothing could happen between two steps of a call
// that the node serves alone. While late is set, responses take longer than a stopping node waits.
func DelayOwnClient(most time.Duration, late *atomic.Bool) func(*client.Config) {
	return func(cfg *client.Config) {
		open := cfg.Local
		cfg.Local = func(ctx context.Context) client.Stream { return delayedStream{open(ctx), most, late} }
	}
}

type delayedStream struct {
	client.Stream
	most time.Duration
	late *atomic.Bool
}

func (s delayedStream) Send(batch *kvpb.RequestBatch) error {
	s.pause()
	return s.Stream.Send(batch)
}

func (s delayedStream) Recv() (*kvpb.ResponseBatch, error) {
	const lateBy = 4 * time.Second
	batch, err := s.Stream.Recv()
	s.pause()
	if err == nil && s.late.Load() {
		time.Sleep(lateBy)
	}
	return batch, err
}

func (s delayedStream) pause() {
	if rand.IntN(4) == 0 {
		time.Sleep(UpTo(s.most))
	}
}
