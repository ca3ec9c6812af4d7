package dev

import (
	"context"
	"net"
	"sync"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyspaces"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/redis"
	"github.com/holdfastdb/holdfast/kv/service"
)

// defaultRedis differs from the standard Redis port, where other programs on this machine may
// expect a real Redis.
const defaultRedis = "127.0.0.1:7379"

// defaultEtcd is where etcdctl connects without arguments.
const defaultEtcd = "127.0.0.1:2379"

// Console is the web console. It is passed in because the tests of package console import this
// package.
type Console struct {
	// Listen is its default address.
	Listen string
	Serve  func(context.Context, net.Listener, connect.Options, func(*cluster.Overview)) error
}

// services run separately from the nodes, so that they keep running when a node is killed.
type services struct {
	// console, redis and etcd are their addresses, "" for none.
	console, redis, etcd string
	cancel               context.CancelFunc
	running              sync.WaitGroup
}

// start starts the console, and the ports for Redis and etcd. In a secure cluster node 1 serves
// those ports, because only nodes know the users. Call stop even after an error.
func (s *services) start(ctx context.Context, c *Cluster, o *options) error {
	ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx)) // they last as long as the nodes
	if o.console != "" && c.Sharded() {
		l, err := loopback.Listen(o.console, o.page.Listen)
		if err != nil {
			return err
		}
		s.console = l.Addr().String()
		conn := connect.Options{Endpoints: c.Endpoints(), Timeout: o.timeout}
		s.running.Go(func() {
			if err := o.page.Serve(ctx, l, conn, adviseShell); err != nil {
				c.log.Error("the console has stopped", "error", err)
			}
		})
	}
	if err := s.startEtcd(ctx, c, o); err != nil {
		return err
	}
	s.redis = c.redis
	if o.redis == "" || c.certs != nil {
		return nil
	}
	l, err := loopback.Listen(o.redis, defaultRedis)
	if err != nil {
		return err
	}
	own := service.New(service.Config{Client: client.Config{Endpoints: c.Endpoints()}, AttemptTimeout: redis.AttemptTimeout(0)})
	server, err := redis.Start(redis.Config{
		Listener: l, Version: build.Version(), Logger: c.log, CountKeys: c.keyCounter(), Service: own,
	})
	if err != nil {
		_ = l.Close()
		return err
	}
	s.redis = server.Addr()
	s.running.Go(func() {
		<-ctx.Done()
		own.Stop(context.WithoutCancel(ctx))
	})
	return nil
}

func (s *services) startEtcd(ctx context.Context, c *Cluster, o *options) error {
	if c.certs != nil && len(c.etcd) > 0 {
		s.etcd = c.servers[1].EtcdAddr(c.etcd[0].Name)
	}
	served, err := o.keyspaces()
	if len(served) == 0 || c.certs != nil || err != nil {
		return err
	}
	l, err := loopback.Listen(served[0].Address, defaultEtcd)
	if err != nil {
		return err
	}
	s.etcd = l.Addr().String()
	own := service.New(service.Config{Client: client.Config{Endpoints: c.Endpoints()}})
	// It stops with its service.
	etcd.Start(etcd.Config{
		Keyspaces: []etcd.Keyspace{{Name: served[0].Name, Listener: l, URL: "http://" + s.etcd}},
		Service:   own, Node: 1, Cluster: clusterName, Scratch: keyspaces.Scratch(), Logger: c.log,
	})
	s.running.Go(func() {
		<-ctx.Done()
		own.Stop(context.WithoutCancel(ctx))
	})
	return nil
}

func (s *services) stop() {
	s.cancel()
	s.running.Wait()
}
