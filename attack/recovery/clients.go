package recovery

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// MaxClients bounds the clients of a load, and so its writes in flight.
const MaxClients = 4000

const (
	// keys is the number of registers that the load writes. No workload reads them.
	keys = 64
	// values is the number of different values.
	values = 1 << 20
)

var errNoClient = errors.New("the load has no free client")

// clients sends writes to the nodes in turn. A driver's client performs one operation at a time, so
// another one is opened whenever all clients of a node are busy.
type clients struct {
	open func(node int) (driver.Client, error)
	// digits is the random text from which the values are cut.
	digits string

	mu sync.Mutex
	// idle has a stack of clients for each node.
	idle           [][]driver.Client
	opened, writes int
}

func newClients(cfg Config) *clients {
	digits := make([]byte, values+cfg.Load.Size)
	for i := range digits {
		digits[i] = '1' + rand.N[byte](9)
	}
	return &clients{open: cfg.Open, digits: string(digits), idle: make([][]driver.Client, cfg.Nodes)}
}

func (c *clients) write(ctx context.Context) error {
	node, client, err := c.take()
	if err == nil && client == nil {
		client, err = c.open(node + 1)
	}
	if err != nil {
		return errors.Join(errNoClient, err)
	}
	value := c.digits[rand.N(values):][:len(c.digits)-values]
	_, err = client.Do(ctx, driver.Op{Kind: driver.Write, Key: fmt.Sprint("load-", rand.N(keys)), Value: value})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle[node] = append(c.idle[node], client)
	return err
}

// take returns the index of the next node, and an idle client for it, or nil if the caller is to
// open one.
func (c *clients) take() (node int, client driver.Client, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	node = c.writes % len(c.idle)
	c.writes++
	if idle := c.idle[node]; len(idle) > 0 {
		c.idle[node] = idle[:len(idle)-1]
		return node, idle[len(idle)-1], nil
	}
	if c.opened == MaxClients {
		return 0, nil, fmt.Errorf("%d clients are open", MaxClients)
	}
	c.opened++
	return node, nil, nil
}

// close requires that no write is in flight.
func (c *clients) close() {
	var all sync.WaitGroup
	for _, idle := range c.idle {
		for _, client := range idle {
			// Closing a connection that a fault has broken often fails, and loses nothing.
			all.Go(func() { _ = client.Close() })
		}
	}
	all.Wait()
}
