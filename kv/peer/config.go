package peer

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Config identifies a node and says where the other nodes are.
type Config struct {
	Self env.NodeID
	// Cluster is the ID of the cluster. It must be the same in the Hello of every stream.
	Cluster uint64
	// Address ("host:port") is where this node listens. It is sent to other nodes unless it is
	// empty.
	Address string
	// Addresses ("host:port") are the initial addresses of the other nodes. An entry for Self is
	// ignored. SetPeers replaces them.
	Addresses map[env.NodeID]string
	// Hints are additional addresses to try for peers whose address may be out of date.
	Hints map[env.NodeID]string
	// Seeds are the addresses of nodes whose IDs are unknown. They are asked for their IDs while a
	// peer is unreachable.
	Seeds []string
	// Bootstrap has the settings with which this node would bootstrap a cluster. It may be nil.
	Bootstrap *kvpb.Founding
	// OnPeerRun is called from any goroutine when the result of PeerRuns has changed. It must not
	// block or call the transport.
	OnPeerRun func()
	// OnRefused, if not nil, is called on the loop when a peer refuses connections (PEER-13), and
	// repeatedly for as long as it does.
	OnRefused func(env.NodeID)
	// Dial opens connections; nil means TCP.
	Dial dial.Func
	// Secure encrypts the connections and authenticates the node at the other end; nil means no
	// TLS.
	Secure *dial.Secure
	// Logger records connects, disconnects and rejections; nil means slog.Default.
	Logger *slog.Logger

	// Queues bound the send queue of each channel to one peer; 0 means the value in DefaultQueues.
	Queues [env.NumChannels]QueueBounds
	// FrameBytes is the maximum size of a frame with several messages; 0 means 1 MiB, and 256 KiB
	// for Raft snapshots.
	FrameBytes int
	// RejectedPause is the pause before a rejected stream is retried; 0 means 5 s.
	RejectedPause time.Duration
	// TemporaryFor is how long an unknown node remains a temporary peer after its last stream has
	// ended; 0 means 1 min.
	TemporaryFor time.Duration

	// Tests set these fields to override the constants with the same names.
	movedPause, acceptTimeout, reportInterval, isolatedWarningAfter time.Duration
	// deadAfter overrides dial.DeadAfter and bulkDeadAfter.
	deadAfter time.Duration
}

// QueueBounds are the limits of the send queue of one channel to one peer.
type QueueBounds struct{ Messages, Bytes int }

// DefaultQueues are the default limits. In practice control messages are bounded by their number,
// and log entries and Raft snapshots by their size. The sender of a snapshot waits for
// acknowledgements, so room for a few chunks is enough.
var DefaultQueues = [env.NumChannels]QueueBounds{
	env.ChannelControl:  {Messages: 4096, Bytes: 8 << 20},
	env.ChannelLog:      {Messages: 8192, Bytes: 32 << 20},
	env.ChannelSnapshot: {Messages: 1024, Bytes: 8 << 20},
}

func (cfg *Config) setDefaults() {
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if cfg.Dial == nil {
		cfg.Dial = dial.TCP
	}
	for i := range cfg.Queues {
		q, d := &cfg.Queues[i], DefaultQueues[i]
		q.Messages, q.Bytes = cmp.Or(q.Messages, d.Messages), cmp.Or(q.Bytes, d.Bytes)
	}
	cfg.RejectedPause = cmp.Or(cfg.RejectedPause, 5*time.Second)
	cfg.TemporaryFor = cmp.Or(cfg.TemporaryFor, time.Minute)
	cfg.movedPause = cmp.Or(cfg.movedPause, movedPause)
	cfg.acceptTimeout = cmp.Or(cfg.acceptTimeout, acceptTimeout)
	cfg.reportInterval = cmp.Or(cfg.reportInterval, reportInterval)
	cfg.isolatedWarningAfter = cmp.Or(cfg.isolatedWarningAfter, isolatedWarningAfter)
}

func (cfg *Config) validate() error {
	for id, address := range cfg.Addresses {
		if err := checkAddress(address); err != nil && id != cfg.Self {
			return fmt.Errorf("the address %q of node %d is invalid: %w; it must be HOST:PORT", address, id, err)
		}
	}
	return nil
}

// checkAddress returns an error unless address has the form "host:port".
func checkAddress(address string) error {
	if len(address) > 256 {
		return fmt.Errorf("%d bytes, the limit is 256", len(address))
	}
	_, _, err := net.SplitHostPort(address)
	return err
}
