package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Client talks to one Holdfast cluster. Dial creates it, Close ends it.
type Client struct {
	cfg    Config
	secure *dial.Secure
	start  time.Time
	box    mailbox
	calls  sync.Pool

	// core and links belong to the loop goroutine.
	core  *core.Core
	links []*link

	unary unary
	// leases are the goroutines that renew leases.
	leases sync.WaitGroup

	addresses struct {
		sync.RWMutex
		list []string
	}

	// ctx ends all streams; closing ends attempts to open one.
	ctx, closing        context.Context
	cancel, stopDialing context.CancelFunc
	linksDone           sync.WaitGroup
	loopDone            chan struct{}
	closeOnce           sync.Once
}

// Dial returns a client of the cluster that the endpoints belong to. It does not wait for a
// connection; operations do, until their deadline. ctx bounds only Dial itself.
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
		credentials, err := secure.LoadCaller(cfg.TLSDir, cfg.TokenFile)
		if err != nil {
			return nil, fmt.Errorf("client: TLSDir: %w", err)
		}
		c.secure = &dial.Secure{Credentials: credentials}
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

// now is monotonic and never 0.
func (c *Client) now() env.Instant { return env.Instant(time.Since(c.start)) + 1 }

// Endpoint returns the address of an endpoint by its number in a Result, "" if there is none. After
// the client has disconnected from an idle node, its number may stand for another one.
func (c *Client) Endpoint(i int) string {
	c.addresses.RLock()
	defer c.addresses.RUnlock()
	if i < 0 || i >= len(c.addresses.list) {
		return ""
	}
	return c.addresses.list[i]
}

// closeGrace is how long Close lets streams send queued requests: at most the one that closes the
// session.
const closeGrace = 200 * time.Millisecond

// Close completes all operations (ErrClosed) and ends all goroutines of the client. Later
// operations fail.
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		c.unary.close()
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
