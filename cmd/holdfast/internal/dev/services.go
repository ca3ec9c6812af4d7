package dev

import (
	"context"
	"net"
	"sync"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/redis"
)

// defaultRedis is not the port of Redis, which programs on this machine may expect there.
const defaultRedis = "127.0.0.1:7379"

// Console is the page that shows a cluster, whose tests use this package.
type Console struct {
	// Listen is its default address.
	Listen string
	Serve  func(context.Context, net.Listener, connect.Options) error
}

// services run beside the nodes, so that they go on when one is killed.
type services struct {
	// console and redis are their addresses, "" for none.
	console, redis string
	cancel         context.CancelFunc
	running        sync.WaitGroup
}

// start starts the console and the port for Redis clients. With certificates node 1 has that port,
// since only nodes know the users. Call stop also after an error.
func (s *services) start(ctx context.Context, c *Cluster, o *options) error {
	ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx)) // they last as long as the nodes
	if o.console != "" && c.Sharded() {
		l, err := loopback.Listen(o.console, o.page.Listen)
		if err != nil {
			return err
		}
		s.console = l.Addr().String()
		cluster := connect.Options{Endpoints: c.Endpoints(), Timeout: o.timeout}
		s.running.Go(func() {
			if err := o.page.Serve(ctx, l, cluster); err != nil {
				c.log.Error("the console has stopped", "error", err)
			}
		})
	}
	if s.redis = c.redis; o.redis == "" || c.certs != nil {
		return nil
	}
	l, err := loopback.Listen(o.redis, defaultRedis)
	if err != nil {
		return err
	}
	server, err := redis.Start(redis.Config{Listener: l, Version: build.Version(), Logger: c.log, Client: client.Config{Endpoints: c.Endpoints()}})
	if err != nil {
		_ = l.Close()
		return err
	}
	s.redis = server.Addr()
	s.running.Go(func() {
		<-ctx.Done()
		server.Stop()
	})
	return nil
}

func (s *services) stop() {
	s.cancel()
	s.running.Wait()
}
