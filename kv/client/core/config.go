package core

import (
	"cmp"
	"fmt"
	"time"
)

// Config sets up a Core. Zero fields get the defaults in parentheses.
type Config struct {
	// Endpoints is the number of known endpoints, at least 1; their names are 0 to Endpoints-1.
	Endpoints int
	// Addresses are the addresses of the endpoints, one for each or none. With them the core can
	// follow hints, and hints with other addresses add endpoints (Output.Dials).
	Addresses []string
	// Nodes are the node ids of the endpoints, one for each or none: nodes also name themselves in
	// answers.
	Nodes []uint64
	// MaxEndpoints bounds the endpoints, including learned ones (64). In a sharded cluster it
	// should not be below the number of nodes.
	MaxEndpoints int
	// EndpointIdle is the idle time after which a learned endpoint of a sharded cluster is
	// disconnected (5 min).
	EndpointIdle time.Duration
	// Seed fixes all random choices.
	Seed uint64
	// Partition is the Raft group that all requests go to; 0 is the only one. It must be 0 if
	// Sharded.
	Partition uint64
	// Sharded makes the core ask for the routing table first, and route operations by key. If the
	// cluster is unsharded, all operations go to Partition.
	Sharded bool
	// AttemptTimeout is how long an attempt may stay unanswered before another endpoint is tried (1
	// s).
	AttemptTimeout time.Duration
	// MaxAttemptTimeout bounds the timeout of an attempt, which starts at AttemptTimeout and
	// doubles after each timeout (5 s, or AttemptTimeout if longer).
	MaxAttemptTimeout time.Duration
	// RetryBackoffMin and RetryBackoffMax bound the pause between attempts: it doubles from one to
	// the other, with a jitter of up to half (10 ms, 250 ms).
	RetryBackoffMin, RetryBackoffMax time.Duration
	// MaxOutstanding bounds the operations in progress (4096); others wait.
	MaxOutstanding int
	// MaxQueued bounds the operations that wait (65536); others fail at once (ReasonOverloaded).
	MaxQueued int
	// SessionWindow bounds how far a session's sequence numbers run ahead of the acknowledged ones
	// (1024). It should not exceed the servers' window.
	SessionWindow int
	// KeepAlive is the idle time after which a session is refreshed (1 min). It must be well below
	// the servers' session lifetime. In a sharded cluster it is up to a quarter shorter, so that
	// the sessions of all partitions are not refreshed at once.
	KeepAlive time.Duration
	// MaxKey and MaxValue bound keys and values in bytes, MaxBatch the operations of a batch (4
	// KiB, 1 MiB, 128: the servers' default limits).
	MaxKey, MaxValue, MaxBatch int
	// MaxItems bounds the items of a MultiGet or MultiPut (1024).
	MaxItems int
	// LargeBytes is the size from which a write waits for a confirmed leader, and for its share of
	// the connection (64 KiB).
	LargeBytes int
}

// withDefaults returns cfg with defaults, or what is wrong with it.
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
	cfg.MaxBatch = cmp.Or(cfg.MaxBatch, 128)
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

// Check returns why New would not accept cfg.
func (cfg Config) Check() error {
	_, err := cfg.withDefaults()
	return err
}

func (cfg Config) internalOps() int {
	if !cfg.Sharded {
		return internalOpsPerGroup
	}
	return internalOpsPerGroup*maxPartitions + 1 // and the one that asks for the routing table
}

// maxSlots bounds the operations that exist at a time: those that wait, those in progress, as many
// MultiGets and MultiPuts whose parts are in progress, and as many that have not started.
func (cfg Config) maxSlots() int { return cfg.MaxQueued + 3*cfg.MaxOutstanding + cfg.internalOps() }

// maxWatches bounds the watches that exist beside them.
func (cfg Config) maxWatches() int { return min(1<<16, int(slotMask)-cfg.maxSlots()-1) }

// Capacity is the number of operations that a Core with this configuration holds at a time.
func (cfg Config) Capacity() int {
	cfg, _ = cfg.withDefaults()
	return cfg.MaxOutstanding + cfg.MaxQueued
}
