package core

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Config configures a Core. Only Endpoints is required; other fields that are zero get their
// defaults.
type Config struct {
	// Endpoints is the number of configured endpoints, at least 1. They are numbered from 0 to
	// Endpoints-1.
	Endpoints int
	// Addresses is empty or has the address of each endpoint. With addresses the core can follow
	// leader hints, and adds an endpoint for each unknown address (Output.Dials).
	Addresses []string
	// Nodes is empty or has the node ID of each endpoint. The core also learns these IDs from
	// responses.
	Nodes []uint64
	// MaxEndpoints is the maximum number of endpoints, including learned ones. In a sharded cluster
	// it should be at least the number of nodes. The default is 64.
	MaxEndpoints int
	// EndpointIdle is how long a learned endpoint of a sharded cluster may be idle before it is
	// disconnected. The default is 5 minutes.
	EndpointIdle time.Duration
	// Seed determines all random choices.
	Seed uint64
	// Partition is the Raft group that all requests go to; 0 is the group of an unsharded cluster.
	// It must be 0 if Sharded is set.
	Partition uint64
	// Sharded makes the core fetch the routing table first, and route operations by key. If the
	// cluster turns out to be unsharded, all operations go to Partition.
	Sharded bool
	// AttemptTimeout is how long the core waits for a response before it tries another endpoint.
	// The default is 1 second.
	AttemptTimeout time.Duration
	// MaxAttemptTimeout caps the timeout of an attempt, which starts at AttemptTimeout and doubles
	// each time it expires. The default is 5 seconds, or AttemptTimeout if that is longer.
	MaxAttemptTimeout time.Duration
	// RetryBackoffMin and RetryBackoffMax are the limits of the backoff between attempts. It
	// doubles from the first to the second, and jitter shortens it by up to half. The defaults are
	// 10 ms and 250 ms.
	RetryBackoffMin, RetryBackoffMax time.Duration
	// MaxOutstanding is the maximum number of operations in progress; further operations are
	// queued. The default is 4096.
	MaxOutstanding int
	// MaxQueued is the maximum number of queued operations; further operations fail at once with
	// ReasonOverloaded. The default is 65536.
	MaxQueued int
	// SessionWindow limits how far a session's sequence numbers may run ahead of the acknowledged
	// ones. It should not exceed the servers' window. The default is 1024.
	SessionWindow int
	// KeepAlive is how long a session may be idle before it is refreshed. It must be well below the
	// servers' session lifetime. In a sharded cluster the interval is up to a quarter shorter, so
	// that the sessions of all partitions are not refreshed at once. The default is 1 minute.
	KeepAlive time.Duration
	// MaxKey and MaxValue are the maximum sizes of keys and values in bytes, and MaxBatch is the
	// maximum number of writes in a batch. The defaults match the servers' defaults: 4 KiB, 1 MiB
	// and 1,024.
	MaxKey, MaxValue, MaxBatch int
	// MaxItems is the maximum number of items in a MultiGet or MultiPut. The default is 1024.
	MaxItems int
	// LargeBytes is the size from which a write waits for a confirmed leader and for its share of
	// the connection. The default is 64 KiB.
	LargeBytes int
}

// withDefaults returns cfg with its defaults filled in, and an error if it is invalid.
func (cfg Config) withDefaults() (Config, error) {
	cfg.MaxEndpoints = cmp.Or(cfg.MaxEndpoints, 64)
	cfg.AttemptTimeout = cmp.Or(cfg.AttemptTimeout, time.Second)
	cfg.MaxAttemptTimeout = cmp.Or(cfg.MaxAttemptTimeout, max(5*time.Second, cfg.AttemptTimeout))
	cfg.RetryBackoffMin = cmp.Or(cfg.RetryBackoffMin, 10*time.Millisecond)
	cfg.RetryBackoffMax = cmp.Or(cfg.RetryBackoffMax, max(250*time.Millisecond, cfg.RetryBackoffMin))
	cfg.MaxOutstanding = cmp.Or(cfg.MaxOutstanding, 4096)
	cfg.MaxQueued = cmp.Or(cfg.MaxQueued, 1<<16)
	cfg.SessionWindow = cmp.Or(cfg.SessionWindow, 1024)
	cfg.KeepAlive = cmp.Or(cfg.KeepAlive, time.Minute)
	cfg.MaxKey = cmp.Or(cfg.MaxKey, 4<<10)
	cfg.MaxValue = cmp.Or(cfg.MaxValue, 1<<20)
	cfg.MaxBatch = cmp.Or(cfg.MaxBatch, kvop.MaxWrites)
	cfg.MaxItems = cmp.Or(cfg.MaxItems, 1024)
	cfg.LargeBytes = cmp.Or(cfg.LargeBytes, 64<<10)
	cfg.EndpointIdle = cmp.Or(cfg.EndpointIdle, 5*time.Minute)
	switch {
	case cfg.Endpoints < 1:
		return cfg, fmt.Errorf("client: at least 1 endpoint is required, got %d", cfg.Endpoints)
	case len(cfg.Addresses) != 0 && len(cfg.Addresses) != cfg.Endpoints:
		return cfg, fmt.Errorf("client: %d addresses for %d endpoints", len(cfg.Addresses), cfg.Endpoints)
	case len(cfg.Nodes) != 0 && len(cfg.Nodes) != cfg.Endpoints:
		return cfg, fmt.Errorf("client: %d node ids for %d endpoints", len(cfg.Nodes), cfg.Endpoints)
	case cfg.Sharded && cfg.Partition != 0:
		return cfg, fmt.Errorf("client: partition %d is set, but a sharded client finds partitions by key: omit it", cfg.Partition)
	case cfg.MaxAttemptTimeout < cfg.AttemptTimeout:
		return cfg, fmt.Errorf("client: the attempt timeout %v is above its maximum %v", cfg.AttemptTimeout, cfg.MaxAttemptTimeout)
	case cfg.AttemptTimeout < 0 || cfg.KeepAlive < 0 || cfg.EndpointIdle < 0:
		return cfg, fmt.Errorf("client: timeouts must not be negative: attempt %v, keep-alive %v, idle endpoint %v",
			cfg.AttemptTimeout, cfg.KeepAlive, cfg.EndpointIdle)
	case cfg.RetryBackoffMin < 0 || cfg.RetryBackoffMax < cfg.RetryBackoffMin:
		return cfg, fmt.Errorf("client: invalid retry back-off from %v to %v", cfg.RetryBackoffMin, cfg.RetryBackoffMax)
	case cfg.LargeBytes < 1:
		return cfg, fmt.Errorf("client: LargeBytes must be at least 1, got %d", cfg.LargeBytes)
	case cfg.MaxOutstanding < 1 || cfg.MaxQueued < 0 || cfg.SessionWindow < 1:
		return cfg, fmt.Errorf("client: bounds must be positive: outstanding %d, queued %d, session window %d",
			cfg.MaxOutstanding, cfg.MaxQueued, cfg.SessionWindow)
	case cfg.maxSlots() >= int(slotMask):
		return cfg, fmt.Errorf("client: 3 × MaxOutstanding (%d) + MaxQueued (%d) must be at most %d",
			cfg.MaxOutstanding, cfg.MaxQueued, int(slotMask)-cfg.internalOps()-1)
	case cfg.MaxKey < 1 || cfg.MaxValue < 0 || cfg.MaxBatch < 1 || cfg.MaxItems < 1:
		return cfg, fmt.Errorf("client: limits must be positive: key %d, value %d, batch %d, items %d",
			cfg.MaxKey, cfg.MaxValue, cfg.MaxBatch, cfg.MaxItems)
	}
	cfg.MaxEndpoints = max(cfg.MaxEndpoints, cfg.Endpoints)
	return cfg, nil
}

// Check returns an error if New would reject cfg.
func (cfg Config) Check() error {
	_, err := cfg.withDefaults()
	return err
}

// maxPart is the maximum number of items in a read request, and in one request of a MultiPut, which
// must work at every feature level.
func (cfg Config) maxPart() int { return min(cfg.MaxBatch, kvop.PortableOps) }

func (cfg Config) internalOps() int {
	if !cfg.Sharded {
		return internalOpsPerGroup
	}
	return internalOpsPerGroup*maxPartitions + 1 // plus the request for the routing table
}

// maxSlots is the maximum number of operations that exist at a time, apart from watches and
// express renewals. Besides
// the queued and the internal ones, there are up to MaxOutstanding each of active operations, of
// split operations whose parts are in progress, and of split operations whose parts have not
// started.
func (cfg Config) maxSlots() int { return cfg.MaxQueued + 3*cfg.MaxOutstanding + cfg.internalOps() }

// maxWatches is the maximum number of watches, which use the remaining slots.
func (cfg Config) maxWatches() int { return min(1<<16, int(slotMask)-cfg.maxSlots()-1) }

// maxExpress is the maximum number of renewals that bypass the queue. They use the slots that the
// watches leave.
func (cfg Config) maxExpress() int {
	return min(1<<16, int(slotMask)-cfg.maxSlots()-cfg.maxWatches()-1)
}

// Capacity returns how many submitted operations a Core with this configuration can hold at a time.
func (cfg Config) Capacity() int {
	cfg, _ = cfg.withDefaults()
	return cfg.MaxOutstanding + cfg.MaxQueued
}
