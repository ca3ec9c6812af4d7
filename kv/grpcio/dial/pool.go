package dial

import (
	"errors"
	"sync"

	"google.golang.org/grpc"
)

// ErrPoolClosed is returned by Pool.Get after Close.
var ErrPoolClosed = errors.New("the connections are closed")

// Pool holds one connection for each address. It is safe for concurrent use.
type Pool struct {
	// New creates the connection to an address on its first use.
	New func(address string) (*grpc.ClientConn, error)

	mu     sync.Mutex
	conns  map[string]*grpc.ClientConn
	closed bool
}

// Get returns the connection to an address.
func (p *Pool) Get(address string) (*grpc.ClientConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrPoolClosed
	}
	if conn := p.conns[address]; conn != nil {
		return conn, nil
	}
	conn, err := p.New(address)
	if err != nil {
		return nil, err
	}
	if p.conns == nil {
		p.conns = map[string]*grpc.ClientConn{}
	}
	p.conns[address] = conn
	return conn, nil
}

// Drop closes the connection to an address, if there is one. The next Get opens another.
func (p *Pool) Drop(address string) {
	p.mu.Lock()
	conn := p.conns[address]
	delete(p.conns, address)
	p.mu.Unlock()
	if conn != nil {
		_ = conn.Close() // there is no buffered data to lose
	}
}

// Close closes all connections, which cancels the calls in progress.
func (p *Pool) Close() {
	p.mu.Lock()
	conns := p.conns
	p.conns, p.closed = nil, true
	p.mu.Unlock()
	for _, conn := range conns { // Close may wait for a dead node, which must not block other calls
		_ = conn.Close() // there is no buffered data to lose
	}
}
