package stores

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/benchmarks/measure"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// replicaTimeout is how long WAIT waits for replicas, in milliseconds.
const replicaTimeout = "5000"

// ForRedisClients are Holdfast and Redis, both with a client for Redis. program and server are the
// paths of the programs holdfast and redis-server.
func ForRedisClients(program, server string) []measure.Store {
	return []measure.Store{
		holdfastForRedisClients(program),
		{Name: "redis", GetNote: "not linearizable", Command: redisCommand(server), Open: openRedis},
	}
}

// holdfastForRedisClients serves Redis clients at the client address, and gRPC
// at peerAddresses.
func holdfastForRedisClients(program string) measure.Store {
	s := holdfast("holdfast", program, 16)
	s.WritesAnywhere = true
	command, open := s.Command, s.Open
	s.Command = func(n measure.Node) []string {
		own := n.Clients[n.ID-1]
		n.Clients = peerAddresses(n.Clients)
		return append(command(n), "--redis-listen", own)
	}
	s.Open = func(_ context.Context, addresses []string) (measure.Client, error) {
		return &redisClient{address: addresses[0], shards: func(ctx context.Context) ([]measure.Shard, error) {
			c, err := open(ctx, peerAddresses(addresses))
			if err != nil {
				return nil, err
			}
			defer c.Close()
			return c.Shards(ctx)
		}}, nil
	}
	return s
}

// peerAddresses returns the addresses with the same ports on another IP address of this machine.
func peerAddresses(addresses []string) []string {
	var peers []string
	for _, a := range addresses {
		peers = append(peers, strings.Replace(a, "127.0.0.1:", "127.0.0.2:", 1))
	}
	return peers
}

// redisCommand makes the first server the primary, and the others its replicas.
func redisCommand(server string) func(measure.Node) []string {
	return func(n measure.Node) []string {
		_ = os.MkdirAll(n.Dir, 0o700) // if it fails, the server says why
		host, port, _ := net.SplitHostPort(n.Clients[n.ID-1])
		command := []string{
			server, "--bind", host, "--port", port, "--dir", n.Dir, "--save", "", "--appendonly", "yes",
			"--appendfsync", "always", "--repl-diskless-sync-delay", "0",
		}
		if n.ID > 1 {
			host, port, _ = net.SplitHostPort(n.Clients[0])
			command = append(command, "--replicaof", host+" "+port)
		}
		return command
	}
}

func openRedis(_ context.Context, addresses []string) (measure.Client, error) {
	c := &redisClient{address: addresses[0], replicas: 1}
	c.shards = func(ctx context.Context) ([]measure.Shard, error) {
		replies, err := c.exec(ctx, []string{"WAIT", "2", replicaTimeout})
		if err == nil && replies[0] != int64(2) {
			err = fmt.Errorf("the primary has %v replicas", replies[0])
		}
		return []measure.Shard{{Key: measure.Key(0), Leader: 1}}, err
	}
	return c, nil
}

// redisClient sends each pipeline on a connection that no other one uses at that time.
type redisClient struct {
	address string
	// replicas is how many of them must have the writes of a pipeline before it ends: WAIT follows.
	replicas int64
	shards   func(context.Context) ([]measure.Shard, error)

	mu   sync.Mutex
	idle []redisConn
}

type redisConn struct {
	net.Conn
	replies *bufio.Reader
}

// exec sends commands together and returns their replies. An error among them is returned as such.
func (c *redisClient) exec(ctx context.Context, commands ...[]string) ([]any, error) {
	conn, err := c.take(ctx)
	if err != nil {
		return nil, err
	}
	var request []byte
	for _, args := range commands {
		request = resp.AppendArray(request, len(args))
		for _, arg := range args {
			request = resp.AppendBulk(request, arg)
		}
	}
	deadline, _ := ctx.Deadline()
	err = conn.SetDeadline(deadline)
	if err == nil {
		_, err = conn.Write(request)
	}
	replies := make([]any, len(commands))
	for i := range replies {
		if err == nil {
			replies[i], err = resp.ReadReply(conn.replies)
		}
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	c.mu.Lock()
	c.idle = append(c.idle, conn)
	c.mu.Unlock()
	for _, reply := range replies {
		if failed, ok := reply.(resp.Error); ok {
			return nil, failed
		}
	}
	return replies, nil
}

// take returns the connection that was used last, or a new one.
func (c *redisClient) take(ctx context.Context) (redisConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.idle) - 1; last >= 0 {
		conn := c.idle[last]
		c.idle = c.idle[:last]
		return conn, nil
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.address)
	return redisConn{conn, bufio.NewReader(conn)}, err
}

// Put implements measure.Client.
func (c *redisClient) Put(ctx context.Context, key string, value []byte) error {
	return c.PutAll(ctx, []measure.Pair{{Key: key, Value: value}})
}

// PutAll implements measure.Client.
func (c *redisClient) PutAll(ctx context.Context, pairs []measure.Pair) error {
	var commands [][]string
	for _, p := range pairs {
		commands = append(commands, []string{"SET", p.Key, string(p.Value)})
	}
	_, err := c.write(ctx, commands...)
	return err
}

// write is exec for commands that write. It also waits for the replicas.
func (c *redisClient) write(ctx context.Context, commands ...[]string) ([]any, error) {
	if c.replicas == 0 {
		return c.exec(ctx, commands...)
	}
	replies, err := c.exec(ctx, append(commands, []string{"WAIT", strconv.FormatInt(c.replicas, 10), replicaTimeout})...)
	if err != nil {
		return nil, err
	}
	if n, _ := replies[len(commands)].(int64); n < c.replicas {
		return nil, fmt.Errorf("%d replicas have the writes, not %d", n, c.replicas)
	}
	return replies[:len(commands)], nil
}

// Get implements measure.Client.
func (c *redisClient) Get(ctx context.Context, key string) ([]byte, error) {
	values, err := c.GetAll(ctx, []string{key})
	if err != nil {
		return nil, err
	}
	return values[0], nil
}

// GetAll implements measure.Pipeliner.
func (c *redisClient) GetAll(ctx context.Context, keys []string) ([][]byte, error) {
	commands := make([][]string, len(keys))
	for i, key := range keys {
		commands[i] = []string{"GET", key}
	}
	replies, err := c.exec(ctx, commands...)
	values := make([][]byte, len(replies))
	for i, reply := range replies {
		values[i], _ = reply.([]byte) // nil if there is no such key
	}
	return values, err
}

// Shards implements measure.Client.
func (c *redisClient) Shards(ctx context.Context) ([]measure.Shard, error) { return c.shards(ctx) }

// Close implements measure.Client. No operation is in progress.
func (c *redisClient) Close() error {
	var err error
	for _, conn := range c.idle {
		err = errors.Join(err, conn.Close())
	}
	return err
}
