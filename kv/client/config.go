package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// Config configures a Client. Only Endpoints is required; other fields that are zero get their
// defaults.
type Config struct {
	// Endpoints are the addresses (host:port) of one or more nodes. The client discovers the other
	// nodes by itself.
	Endpoints []string
	// MaxEndpoints is the maximum number of connections. It should be at least the number of nodes.
	// The default is 256.
	MaxEndpoints int
	// EndpointIdle is how long the connection to a discovered node of a sharded cluster may be idle
	// before the client closes it. The client reconnects when it needs the node again. The default
	// is 5 minutes.
	EndpointIdle time.Duration
	// RequestTimeout is the timeout of operations whose context has no deadline. A negative value
	// means no timeout. The default is 10 seconds.
	RequestTimeout time.Duration
	// AttemptTimeout is how long the client waits for a response before it tries another endpoint.
	// The default is 1 second.
	AttemptTimeout time.Duration
	// RetryBackoffMin and RetryBackoffMax are the limits of the exponential backoff between
	// attempts. The defaults are 10 ms and 250 ms.
	RetryBackoffMin, RetryBackoffMax time.Duration
	// MaxOutstanding is the maximum number of operations in progress, and MaxQueued is the maximum
	// number that wait for their turn. Further operations fail with ErrOverloaded. The defaults are
	// 4096 and 65536.
	MaxOutstanding, MaxQueued int
	// SessionWindow limits how far the sequence numbers of writes may run ahead of the oldest
	// unfinished write. The default is 1024, which is also the servers' default limit.
	SessionWindow int
	// KeepAlive is how long a session may be idle before the client refreshes it. The default is 1
	// minute.
	KeepAlive time.Duration
	// MaxKey, MaxValue and MaxBatch should match the servers' limits on the size of a key, the size
	// of a value, and the writes of a batch. The defaults are 4 KiB, 1 MiB and 1,024. With its gets
	// and conditions, a batch may have 16 times MaxBatch items, but at most 4,096.
	MaxKey, MaxValue, MaxBatch int
	// MaxItems is the maximum number of items in a MultiGet or MultiPut. The default is 1024.
	MaxItems int
	// MaxClockDrift is the maximum rate error of any clock in parts per million, like the servers'
	// --max-clock-drift. The client shortens its view of each key lease accordingly, so that a slow
	// clock never makes it rely on an expired lease. The default is 10000.
	MaxClockDrift int
	// Unsharded sends all requests to the single Raft group Partition. By default the client asks
	// the cluster whether it is sharded.
	Unsharded bool
	// Partition is the Raft group that an Unsharded client uses; 0 is the group of an unsharded
	// cluster. Any other value implies Unsharded.
	Partition uint64
	// Dialer opens network connections. If it is nil, the client uses TCP.
	Dialer func(ctx context.Context, address string) (net.Conn, error)
	// Local, if set, opens the streams to the first endpoint without a network connection. It is for
	// the client that runs inside a node.
	Local func(ctx context.Context) Stream
	// TLSDir is a directory with the client's certificate, its private key and the trusted CAs
	// (tls.crt, tls.key and ca.crt), as created by `holdfast certs create`. The client reloads the
	// files when they change. Without TLSDir, connections are neither encrypted nor authenticated.
	TLSDir string
	// TokenFile is a file with a token from `holdfast access token`, which authenticates the client
	// instead of a certificate. TLSDir then only needs ca.crt. The client rereads the file for each
	// new connection.
	TokenFile string
	// Seed determines the client's choice of endpoints and its retry jitter. If it is 0, the client
	// picks a random seed.
	Seed uint64
}

const (
	defaultRequestTimeout = 10 * time.Second
	defaultMaxEndpoints   = 256
	defaultMaxClockDrift  = 10_000
	// clockDriftLimit is the maximum of MaxClockDrift. It leaves a third of each lease's TTL.
	clockDriftLimit = 500_000
)

func (cfg *Config) core() (core.Config, error) {
	if len(cfg.Endpoints) == 0 {
		return core.Config{}, errors.New("client: no endpoints: set Endpoints to the address of at least one node, as host:port")
	}
	if slices.Contains(cfg.Endpoints, "") {
		return core.Config{}, errors.New("client: an endpoint is empty: use host:port")
	}
	if cfg.TokenFile != "" && cfg.TLSDir == "" {
		return core.Config{}, errors.New("client: tokens are only sent with TLS: set TLSDir to a directory with ca.crt")
	}
	if cfg.MaxClockDrift < 0 || cfg.MaxClockDrift > clockDriftLimit {
		return core.Config{}, fmt.Errorf("client: MaxClockDrift must be between 0 and %d, got %d", clockDriftLimit, cfg.MaxClockDrift)
	}
	cfg.MaxClockDrift = cmp.Or(cfg.MaxClockDrift, defaultMaxClockDrift)
	cfg.RequestTimeout = cmp.Or(cfg.RequestTimeout, defaultRequestTimeout)
	cfg.Seed = cmp.Or(cfg.Seed, rand.Uint64())
	cfg.MaxEndpoints = cmp.Or(cfg.MaxEndpoints, defaultMaxEndpoints)
	cc := core.Config{
		Endpoints: len(cfg.Endpoints), Addresses: cfg.Endpoints, MaxEndpoints: cfg.MaxEndpoints, Seed: cfg.Seed,
		Partition: cfg.Partition, Sharded: !cfg.Unsharded && cfg.Partition == 0, MaxItems: cfg.MaxItems, EndpointIdle: cfg.EndpointIdle,
		AttemptTimeout: cfg.AttemptTimeout, RetryBackoffMin: cfg.RetryBackoffMin, RetryBackoffMax: cfg.RetryBackoffMax,
		MaxOutstanding: cfg.MaxOutstanding, MaxQueued: cfg.MaxQueued, SessionWindow: cfg.SessionWindow,
		KeepAlive: cfg.KeepAlive, MaxKey: cfg.MaxKey, MaxValue: cfg.MaxValue, MaxBatch: cfg.MaxBatch,
	}
	return cc, cc.Check()
}
