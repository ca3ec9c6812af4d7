package server

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/peer"
)

// Tuning lets a program that embeds a node change what operators cannot. Each zero field keeps the
// production default.
type Tuning struct {
	// SegmentBytes and TailBytes are described in wal.Options.
	SegmentBytes int64
	TailBytes    int
	// MemTableBytes, ReclaimDelay and NoWriteStalls are described in storage.PebbleOptions.
	MemTableBytes uint64
	ReclaimDelay  time.Duration
	NoWriteStalls bool
	// PeerQueues bound the send queues to each peer (peer.Config.Queues).
	PeerQueues [env.NumChannels]peer.QueueBounds
	// FrameBytes is described in peer.Config.
	FrameBytes int
	// MaxOutstanding, MaxBuffered and MaxBatchBytes bound the streams of clients (grpcio.KVConfig).
	MaxOutstanding, MaxBuffered, MaxBatchBytes int
	// MaxHeld bounds the memory for all clients together (grpcio.KVConfig).
	MaxHeld int
	// WatchResponseBytes is the size at which a response of KV.Watch takes no further events.
	WatchResponseBytes int
	// RedisAtOnce is redis.Config.MaxAtOnce.
	RedisAtOnce int
	// Etcd has the limits of the ports of keyspaces.
	Etcd etcd.Limits
	// OwnClient may change the configuration of the node's own client.
	OwnClient func(*client.Config)
	// MaxLevel is the highest feature level that the node supports.
	MaxLevel uint64
	// Clock replaces the clock of the event loop. With read leases it must continue while the
	// machine is suspended.
	Clock *osio.Clock
	// NoProcessMetrics leaves the metrics of the Go runtime and of the process out of /metrics.
	NoProcessMetrics bool
	// Node may change the configuration and the resources of kv/node, after Config was applied.
	Node func(*node.Config, *node.Deps)
	// OnPanic is described in osio.Loop. The caller must then kill the server.
	OnPanic func(value any)
}

func (t *Tuning) adjust(cfg *node.Config, deps *node.Deps) {
	cfg.Limits.MaxLevel = cmp.Or(t.MaxLevel, cfg.Limits.MaxLevel)
	if t.Node != nil {
		t.Node(cfg, deps)
	}
}
