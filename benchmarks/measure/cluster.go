package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/internal/testport"
)

const (
	servers = 3
	// connections is how many clients share the load: one could be the bottleneck.
	connections = 4
	// clusterTimeout bounds each wait for a cluster.
	clusterTimeout = 2 * time.Minute
	// operationTimeout is longer than any election.
	operationTimeout = 10 * time.Second
	// shortRest and longRest bound the wait for servers that never become idle. The compactions
	// after millions of keys need the long one, or they would slow the next measurement down.
	shortRest, longRest = 10 * time.Second, clusterTimeout
)

// cluster is a running store.
type cluster struct {
	store Store
	dir   string
	nodes []Node
	ports testport.Pool
	// running has the process of each node.
	running []*process
	// shards is the layout that settle saw last.
	shards []Shard
	// value is what probes write.
	value []byte
	// links is nil unless the bandwidth between the servers is limited.
	links *relay.Net
	// launching guards serverOfPID. It is held during a launch, since a server may connect at once.
	launching   sync.Mutex
	serverOfPID map[int]uint64
}

// startCluster starts the servers with new data in dir, and then calls await.
func startCluster(ctx context.Context, store Store, dir string, valueSize int, await func(*cluster, context.Context) error) (*cluster, error) {
	c := &cluster{store: store, dir: dir, running: make([]*process, servers), value: make([]byte, valueSize), serverOfPID: map[int]uint64{}}
	addresses := make([]string, 2*servers)
	for i := range addresses {
		var err error
		if addresses[i], err = c.ports.Address(); err != nil {
			c.stop()
			return nil, err
		}
	}
	for i := range servers {
		id := i + 1
		c.nodes = append(c.nodes, Node{
			ID: id, Dir: filepath.Join(dir, fmt.Sprint(id)), Clients: addresses[:servers], Peers: addresses[servers:],
		})
	}
	if store.bandwidth != "" {
		if err := c.limitLinks(); err != nil {
			c.stop()
			return nil, err
		}
	}
	for _, n := range c.nodes {
		if err := c.launch(n.ID); err != nil {
			c.stop()
			return nil, err
		}
	}
	if err := await(c, ctx); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

// startAnother starts a second cluster of the same store, in a subdirectory with that name.
func (c *cluster) startAnother(ctx context.Context, name string, await func(*cluster, context.Context) error) (*cluster, error) {
	dir := filepath.Join(c.dir, name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	return startCluster(ctx, c.store, dir, len(c.value), await)
}

// launch starts the server with an ID, on its existing data.
func (c *cluster) launch(id int) error {
	c.launching.Lock()
	defer c.launching.Unlock()
	p, err := startProcess(c.store.Command(c.nodes[id-1]), filepath.Join(c.dir, fmt.Sprintf("%d.log", id)))
	if err == nil {
		c.running[id-1] = p
		c.serverOfPID[p.cmd.Process.Pid] = uint64(id)
	}
	return err
}

func (c *cluster) stop() {
	for _, p := range c.running {
		if p != nil {
			p.kill()
		}
	}
	if c.links != nil {
		c.links.Close()
	}
	c.ports.Close()
}

// settle waits until all shards accept writes, and either one server leads all of them or each has
// its share.
func (c *cluster) settle(ctx context.Context) error {
	return c.retry(ctx, func(ctx context.Context) error {
		client, err := c.store.Open(ctx, c.nodes[0].Clients)
		if err != nil {
			return err
		}
		defer client.Close()
		if c.shards, err = client.Shards(ctx); err != nil {
			return err
		}
		for _, s := range c.shards {
			if err := client.Put(ctx, s.Key, c.value); err != nil {
				return err
			}
		}
		led := c.led()
		if most := slices.Max(led[:]); most < len(c.shards) && most-slices.Min(led[:]) > 1 {
			return fmt.Errorf("the servers lead %v shards", led)
		}
		return nil
	})
}

// awaitReads waits until all shards serve reads. Unlike settle, it leaves the store empty.
func (c *cluster) awaitReads(ctx context.Context) error {
	return c.retry(ctx, func(ctx context.Context) error {
		client, err := c.store.Open(ctx, c.nodes[0].Clients)
		if err != nil {
			return err
		}
		defer client.Close()
		_, err = client.Shards(ctx)
		return err
	})
}

// led returns how many shards each server leads.
func (c *cluster) led() [servers]int {
	var led [servers]int
	for _, s := range c.shards {
		led[s.Leader-1]++
	}
	return led
}

// retry repeats an attempt until it succeeds. It gives up when a server ends.
func (c *cluster) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	for {
		once, cancel := context.WithTimeout(ctx, operationTimeout)
		err := attempt(once)
		cancel()
		if err == nil {
			return nil
		}
		for _, p := range c.running {
			if ended := p.check(); ended != nil {
				return ended
			}
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// leaders are the addresses of the servers that lead: clients need no others.
func (c *cluster) leaders() []string {
	var addresses []string
	for i, shards := range c.led() {
		if shards > 0 {
			addresses = append(addresses, c.nodes[0].Clients[i])
		}
	}
	return addresses
}

// connect opens clients that are connected to the leaders.
func (c *cluster) connect(ctx context.Context) (clients []Client, disconnect func(), err error) {
	disconnect = func() {
		for _, client := range clients {
			_ = client.Close()
		}
	}
	for range connections {
		client, err := c.store.Open(ctx, c.leaders())
		if err != nil {
			disconnect()
			return nil, nil, err
		}
		clients = append(clients, client)
	}
	return clients, disconnect, nil
}

// fill writes keys, and waits until the servers are idle.
func (c *cluster) fill(ctx context.Context, clients []Client, from, to int, restLimit time.Duration) error {
	if err := fill(ctx, clients, from, to, len(c.value)); err != nil {
		return err
	}
	return c.rest(ctx, restLimit)
}

// rest waits until the servers have finished their background work, such as compactions.
func (c *cluster) rest(ctx context.Context, limit time.Duration) error {
	for begin := time.Now(); time.Since(begin) < limit && ctx.Err() == nil; {
		before := readUsage(c.running, c.dir)
		sleep.For(ctx, 300*time.Millisecond)
		after := readUsage(c.running, c.dir)
		if after.serverCPU-before.serverCPU < 0.1*after.at.Sub(before.at).Seconds() {
			break
		}
	}
	return ctx.Err()
}
