package server

import (
	"context"
	"errors"
	"sync"

	"github.com/holdfastdb/holdfast/kv/client"
)

// embeddedClient is the Go client through which a node serves KV.Watch and KV.List, for programs
// that do not use the Go client themselves. It is created for the first such call.
type embeddedClient struct {
	cfg    *Config
	mu     sync.Mutex
	client *client.Client
	closed bool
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
	endpoints := []string{e.cfg.Members[e.cfg.Node]}
	for _, address := range e.cfg.Members {
		if address != endpoints[0] {
			endpoints = append(endpoints, address)
		}
	}
	var err error
	e.client, err = client.Dial(context.Background(), client.Config{Endpoints: endpoints, Dialer: e.cfg.Dial, TLSDir: e.cfg.TLSDir})
	return e.client, err
}

func (e *embeddedClient) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed = true; e.client != nil {
		_ = e.client.Close() // it returns nil
	}
}
