package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Client is a connection to one Holdfast cluster. It is safe for concurrent use. Create it with
// Dial and release it with Close.
type Client struct {
	cfg    Config
	secure *dial.Secure
	start  time.Time
	box    mailbox
	calls  sync.Pool

	// core and links belong to the loop goroutine.
	core  *core.Core
	links []*link

	// unary has the connections for unary calls. They are separate from the streams.
	unary dial.Pool
	// leases tracks the goroutines that keep leases and distributed locks alive.
	leases sync.WaitGroup
	// layout is nil until the client has learned the layout of the cluster, which never changes.
	layout atomic.Pointer[core.Layout]

	addresses struct {
		sync.RWMutex
		list []string
	}

	// Canceling ctx ends all streams. Canceling closing only ends the attempts to open one.
	ctx, closing        context.Context
	cancel, stopDialing context.CancelFunc
	linksDone           sync.WaitGroup
	loopDone            chan struct{}
	closeOnce           sync.Once
}

// Dial returns a client for the cluster that cfg.Endpoints belong to. It does not wait for a
// connection; instead, each operation waits for one until its deadline. ctx applies only to Dial
// itself.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("client: dial: %w", err)
	}
	cc, err := cfg.core()
	if err != nil {
		return nil, err
	}
	c := &Client{cfg: cfg, start: time.Now(), loopDone: make(chan struct{})}
	if cfg.TLSDir != "" {
		credentials, err := secure.LoadClient(cfg.TLSDir, cfg.TokenFile)
		if err != nil {
			return nil, fmt.Errorf("client: TLSDir: %w", err)
		}
		c.secure = &dial.Secure{Credentials: credentials}
	}
	c.unary.New = func(address string) (*grpc.ClientConn, error) {
		return dial.Node(address, c.secure.Open(c.cfg.Dialer, 0, dial.DeadAfter), c.secure.TokenOptions()...)
	}
	c.core = core.New(cc, c.now())
	c.box.wake = make(chan struct{}, 1)
	c.box.limit = cc.Capacity()
	c.box.now = c.now
	c.calls.New = func() any { return &call{done: make(chan struct{}, 1)} }
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.closing, c.stopDialing = context.WithCancel(c.ctx)
	for ep, address := range cfg.Endpoints {
		if err := c.addLink(ep, address); err != nil {
			c.stopDialing()
			c.cancel()
			c.linksDone.Wait()
			return nil, err
		}
	}
	go c.loop()
	return c, nil
}

// now returns the time on the client's monotonic clock, which is never 0.
func (c *Client) now() env.Instant { return env.Instant(time.Since(c.start)) + 1 }

// Endpoint returns the address for an endpoint number from a Result, or "" if there is no such
// endpoint. After the client has disconnected from an idle node, it may reuse that node's number
// for another one.
func (c *Client) Endpoint(i int) string {
	c.addresses.RLock()
	defer c.addresses.RUnlock()
	if i < 0 || i >= len(c.addresses.list) {
		return ""
	}
	return c.addresses.list[i]
}

// knownAddresses returns the configured endpoints, followed by the nodes that the client has
// learned of. Those may be the only members that are left.
func (c *Client) knownAddresses() []string {
	c.addresses.RLock()
	defer c.addresses.RUnlock()
	known := slices.Clone(c.cfg.Endpoints)
	for _, address := range c.addresses.list {
		if address != "" && !slices.Contains(known, address) {
			known = append(known, address)
		}
	}
	return known
}

// PartitionOf returns the partition of a key, or 0 in an unsharded cluster. It does not block, so
// known is false until an operation has reached the cluster.
func (c *Client) PartitionOf(key []byte) (partition int, known bool) {
	layout := c.layout.Load()
	if layout == nil {
		return 0, false
	}
	return layout.PartitionOf(key), true
}

// closeGrace is how long Close gives the streams to send their queued requests, such as the ones
// that close sessions.
const closeGrace = 200 * time.Millisecond

// Close ends all operations in progress with ErrClosed, and stops the client's goroutines. Later
// operations fail with ErrClosed.
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		c.unary.Close()
		c.box.post(event{kind: evClose})
		<-c.loopDone
		c.leases.Wait()
		t := time.AfterFunc(closeGrace, c.cancel)
		c.linksDone.Wait()
		t.Stop()
		c.cancel()
	})
	return nil
}
