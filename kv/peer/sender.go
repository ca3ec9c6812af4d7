package peer

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// maxFrameBytes is the maximum size of a frame with several payloads. snapshotFrameBytes
	// replaces it on the channel for Raft snapshots.
	maxFrameBytes      = 1 << 20
	snapshotFrameBytes = 256 << 10
	// snapshotYield bounds how long a frame of a Raft snapshot waits for log entries to go first.
	snapshotYield = 20 * time.Millisecond
)

// sendFrames sends the queued messages of a link in frames, until the stream breaks or ctx ends.
// When the queue is empty, it also reports how far this node's log is durable.
func sendFrames(ctx context.Context, local *localNode, r *remote, l *link, stream kvpb.Peer_ConnectClient) error {
	var frame kvpb.PeerFrame
	var batch []message
	var reported uint64
	reportDue, stop := local.reportTicker(l.channel)
	defer stop()
	// scratch is reused, because memory that is new to the process costs more than the copy.
	var scratch []byte
	limit := maxFrameBytes
	if l.channel == env.ChannelSnapshot {
		limit = snapshotFrameBytes
	}
	limit = cmp.Or(local.cfg.FrameBytes, limit)
	for {
		if l.channel == env.ChannelSnapshot && !r.links[env.ChannelLog].queue.awaitEmpty(ctx, snapshotYield) {
			return ctx.Err()
		}
		batch = l.queue.take(batch, limit)
		if len(batch) == 0 {
			select {
			case <-l.queue.wake:
				continue
			case <-reportDue:
				h := local.durableReport()
				if h.Durable == reported {
					continue
				}
				frame.Hello, reported = h, h.Durable
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		size := 0
		for i := range batch {
			payload := batch[i].bytes(&scratch)
			size += len(payload)
			frame.Payloads = append(frame.Payloads, payload)
		}
		if err := stream.Send(&frame); err != nil {
			return ctx.Err() // Recv returns the reason
		}
		frame.Hello = nil
		clear(frame.Payloads)
		frame.Payloads = frame.Payloads[:0]
		scratch = scratch[:0]
		if cap(scratch) > 4*maxFrameBytes {
			scratch = nil
		}
		l.counters.sentFrames.Add(1)
		l.counters.sentMessages.Add(uint64(len(batch)))
		l.counters.sentBytes.Add(uint64(size))
	}
}
