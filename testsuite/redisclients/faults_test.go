package redisclients

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/server"
)

// trio is three nodes whose ports stay reserved while they are down.
type trio struct {
	t       *testing.T
	timeout time.Duration
	members map[env.NodeID]string
	ports   map[string]*net.TCPListener
	nodes   [3]struct {
		*server.Server
		dir, redis string
	}
	// isolated is the node that reaches no other one, 0 for none.
	isolated atomic.Uint64
}

// newTrio starts nodes that give up on a command after timeout, or after their default if it is 0.
func newTrio(t *testing.T, timeout time.Duration) *trio {
	c := &trio{t: t, timeout: timeout, members: map[env.NodeID]string{}, ports: map[string]*net.TCPListener{}}
	reserve := func() string {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		require.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		c.ports[l.Addr().String()] = l
		return l.Addr().String()
	}
	for i := range c.nodes {
		c.members[env.NodeID(i+1)], c.nodes[i].redis, c.nodes[i].dir = reserve(), reserve(), t.TempDir()
	}
	for i := range c.nodes {
		c.start(i)
	}
	return c
}

func (c *trio) start(i int) {
	n, id := &c.nodes[i], env.NodeID(i+1)
	s, err := server.Start(server.Config{
		Node: id, ClusterName: "test", Members: c.members, Dir: n.dir, New: n.Server == nil, Partitions: 4,
		RedisAddress: n.redis, RedisTimeout: c.timeout, Logger: slog.New(slog.DiscardHandler),
		Listen: func(_, address string) (net.Listener, error) {
			f, err := c.ports[address].File()
			if err != nil {
				return nil, err
			}
			defer f.Close()
			return net.FileListener(f)
		},
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial.TCP(ctx, address)
			if err != nil {
				return nil, err
			}
			return cuttable{conn, func() bool {
				alone := env.NodeID(c.isolated.Load())
				return (id == alone) != (address == c.members[alone])
			}}, nil
		},
	})
	require.NoError(c.t, err)
	c.t.Cleanup(s.Kill)
	n.Server = s
}

// cuttable is a connection that breaks when it is used across a partition.
type cuttable struct {
	net.Conn
	cut func() bool
}

func (c cuttable) Write(b []byte) (int, error) {
	if c.cut() {
		_ = c.Close()
	}
	return c.Conn.Write(b)
}

// outcome trusts UNAVAILABLE, so that a write that is applied after it is a violation.
func outcome(err error) error {
	if err != nil && strings.HasPrefix(err.Error(), "UNAVAILABLE ") {
		return checker.NotApplied(err)
	}
	return err
}

// operate records one random command on keys of a round, and reports whether it was answered.
func operate(h *checker.History, c *redis.Client, random *rand.Rand, round int64) bool {
	ctx, key, value := context.Background(), fmt.Sprint("k", round, "-", random.IntN(4)), fmt.Sprint(random.Uint64())
	var err error
	switch random.IntN(5) {
	case 0:
		put := h.Put(key, value)
		err = c.Set(ctx, key, value, redis.KeepTTL).Err()
		put.Done(outcome(err))
	case 1: // a transaction, mostly over two partitions
		other := fmt.Sprint("k", round, "-", random.IntN(4))
		first, second := h.Put(key, value), h.Put(other, value+"b")
		err = c.MSet(ctx, key, value, other, value+"b").Err()
		first.Done(outcome(err))
		second.Done(outcome(err))
	default:
		get := h.Get(key)
		if value, err = c.Get(ctx, key).Result(); errors.Is(err, redis.Nil) {
			get.Saw(nil, nil)
			return true
		}
		get.Saw(value, err)
	}
	return err == nil
}

// RCLI-3. Each node in turn is killed, and cut off with its clients; each fault lasts for a number
// of answers.
func TestGoRedisHistoriesAreLinearizable(t *testing.T) {
	c, h := newTrio(t, 0), checker.New(t)
	var answers, failures atomic.Int64
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer clients.Wait()
	defer stop()
	for i := range 9 {
		clients.Go(func() {
			r := redis.NewClient(&redis.Options{Addr: c.nodes[i%3].redis, MaxRetries: -1})
			defer r.Close()
			for random := rand.New(rand.NewPCG(1, uint64(i))); ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
				if operate(h, r, random, answers.Load()/1000) {
					answers.Add(1)
				} else {
					failures.Add(1)
				}
			}
		})
	}
	await := func(counter *atomic.Int64, more int64) {
		goal := counter.Load() + more
		require.Eventually(t, func() bool { return counter.Load() >= goal }, hang, time.Millisecond)
	}
	for i := range c.nodes {
		require.Eventually(t, func() bool { // all partitions have begun on this node
			st, err := c.nodes[i].Status(ctx)
			return err == nil && len(st.Groups) == 5
		}, hang, 10*time.Millisecond)
	}
	for i := range c.nodes {
		await(&answers, 300)
		c.isolated.Store(uint64(i + 1))
		await(&failures, 3)
		await(&answers, 300)
		c.isolated.Store(0)
		await(&answers, 300)
		c.nodes[i].Kill()
		await(&answers, 300)
		c.start(i)
	}
	await(&answers, 300)
	t.Logf("%d answers, %d failures", answers.Load(), failures.Load())
}
