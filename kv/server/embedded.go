package server

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// embeddedClient is a Go client through which a node serves KV.Watch, KV.List and the Store
// service, for programs that do not use the Go client themselves. It is created for the first such
// call.
type embeddedClient struct {
	cfg    client.Config
	mu     sync.Mutex
	client *client.Client
	closed bool
}

// embeddedConfig returns the configuration of an embedded client, which connects with the node's
// own credentials. Its first endpoint is the node itself.
func (s *Server) embeddedConfig() client.Config {
	own, open := s.cfg.Members[s.cfg.Node], s.cfg.Dial
	if open == nil {
		open = dial.TCP
	}
	endpoints := []string{own}
	for _, id := range sortedIDs(s.cfg.Members) {
		if address := s.cfg.Members[id]; address != own {
			endpoints = append(endpoints, address)
		}
	}
	direct := func(ctx context.Context, address string) (net.Conn, error) {
		if address == own { // other machines may know this one by an address that it cannot use
			address = s.Addr()
		}
		return open(ctx, address)
	}
	return client.Config{Endpoints: endpoints, Dialer: s.secure.Open(direct, 0, dial.DeadAfter)}
}

var errStopping = errors.New("the node is stopping: use another one")

func (e *embeddedClient) open() (*client.Client, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil, errStopping
	}
	if e.client != nil {
		return e.client, nil
	}
	var err error
	e.client, err = client.Dial(context.Background(), e.cfg)
	return e.client, err
}

func (e *embeddedClient) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	if e.client != nil {
		_ = e.client.Close() // it returns nil
	}
}
