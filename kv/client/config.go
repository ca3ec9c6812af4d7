package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// Config sets up a Client. Only Endpoints is required; zero fields get the defaults in parentheses.
type Config struct {
	// Endpoints are the addresses (host:port) of one or more nodes. The client adds nodes that it
	// learns of.
	Endpoints []string
	// MaxEndpoints bounds the connections (256); it should not be below the number of nodes.
	MaxEndpoints int
	// EndpointIdle is the idle time after which the client disconnects from a node that it learned
	// of in a sharded cluster (5 min). It reconnects when needed.
	EndpointIdle time.Duration
	// RequestTimeout bounds operations whose context has no deadline (10 s); negative means no
	// bound.
	RequestTimeout time.Duration
	// AttemptTimeout is how long an attempt may stay unanswered before another endpoint is tried (1
	// s).
	AttemptTimeout time.Duration
	// RetryBackoffMin and RetryBackoffMax bound the pause between attempts (10 ms, 250 ms).
	RetryBackoffMin, RetryBackoffMax time.Duration
	// MaxOutstanding bounds the operations in progress (4096), MaxQueued those that wait (65536).
	MaxOutstanding, MaxQueued int
	// SessionWindow bounds how far the sequence numbers of writes run ahead of the oldest
	// unfinished one (1024, the servers' default limit).
	SessionWindow int
	// KeepAlive is the idle time after which a session is refreshed (1 min).
	KeepAlive time.Duration
	// MaxKey, MaxValue and MaxBatch are the servers' limits (4 KiB, 1 MiB, 128 items).
	MaxKey, MaxValue, MaxBatch int
	// MaxItems bounds the items of a MultiGet or MultiPut (1024).
	MaxItems int
	// MaxClockDrift is the maximum error of any clock's rate in parts per million, as the servers'
	// --max-clock-drift (10000). Clients take leases for shorter by it, so that a slow clock does
	// no harm.
	MaxClockDrift int
	// Unsharded sends all requests to one Raft group, Partition. By default the client asks the
	// cluster whether it is sharded.
	Unsharded bool
	// Partition is the Raft group that requests go to; 0 is the only one. Another value implies
	// Unsharded.
	Partition uint64
	// Dialer opens network connections; nil means TCP.
	Dialer func(ctx context.Context, address string) (net.Conn, error)
	// TLSDir is a directory with a certificate, its key and the authorities that are trusted
	// (tls.crt, tls.key, ca.crt), as `holdfast certs create` makes it. The files are read again when
	// they change. Without it connections are neither encrypted nor authenticated.
	TLSDir string
	// TokenFile has a token from `holdfast access token`, in the place of a certificate: TLSDir then
	// only needs ca.crt. The file is read again for each connection.
	TokenFile string
	// Seed fixes random choices; 0 is a random seed.
	Seed uint64
}

const (
	defaultRequestTimeout = 10 * time.Second
	defaultMaxEndpoints   = 256
	defaultMaxClockDrift  = 10_000
	// mostClockDrift leaves a third of a lease.
	mostClockDrift = 500_000
)

func (cfg *Config) core() (core.Config, error) {
	if len(cfg.Endpoints) == 0 {
		return core.Config{}, errors.New("client: no endpoints: set Endpoints to the address of at least one node, as host:port")
	}
	for _, address := range cfg.Endpoints {
		if address == "" {
			return core.Config{}, errors.New("client: an endpoint is empty: use host:port")
		}
	}
	if cfg.TokenFile != "" && cfg.TLSDir == "" {
		return core.Config{}, errors.New("client: tokens are only sent with TLS: set TLSDir to a directory with ca.crt")
	}
	if cfg.MaxClockDrift < 0 || cfg.MaxClockDrift > mostClockDrift {
		return core.Config{}, fmt.Errorf("client: MaxClockDrift is %d, allowed are 0 to %d", cfg.MaxClockDrift, mostClockDrift)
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
