package testport

import (
	"errors"
	"fmt"
	"net"
	"time"
)

// Pool holds reservations until it is closed. The zero value is ready for use. It is not safe for
// concurrent use.
type Pool struct {
	held []net.Conn
}

// Address reserves a port, which refuses connections until a server listens on it.
func (p *Pool) Address() (string, error) {
	l, err := p.Listen()
	if err != nil {
		return "", err
	}
	address := l.Addr().String()
	if err := l.Close(); err != nil {
		return "", err
	}
	// A child process that was forked meanwhile has a copy of the listener until it calls exec.
	for start := time.Now(); time.Since(start) < time.Minute; {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return address, nil
		}
		_ = conn.Close() // The connection has carried no data.
		time.Sleep(time.Millisecond)
	}
	return "", fmt.Errorf("reserving a port: another process still listens on %s", address)
}

// Listen reserves a port and listens on it.
func (p *Pool) Listen() (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("reserving a port: %w", err)
	}
	if err := p.hold(l); err != nil {
		return nil, errors.Join(fmt.Errorf("reserving a port: %w", err), l.Close())
	}
	return l, nil
}

func (p *Pool) hold(l net.Listener) error {
	dialed, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return err
	}
	p.held = append(p.held, dialed)
	for {
		accepted, err := l.Accept()
		if err != nil {
			return err
		}
		if accepted.RemoteAddr().String() == dialed.LocalAddr().String() {
			p.held = append(p.held, accepted)
			return nil
		}
		_ = accepted.Close() // This is a client of the port's previous owner.
	}
}

// Close ends the reservations. It does not close the listeners that Listen has returned.
func (p *Pool) Close() {
	for _, conn := range p.held {
		_ = conn.Close() // The connection has carried no data.
	}
	p.held = nil
}

// T is the part of testing.TB that reservations need.
type T interface {
	Helper()
	Fatal(args ...any)
	Cleanup(func())
}

// Listen listens on a port that stays reserved until the test ends.
func Listen(t T) net.Listener {
	t.Helper()
	var p Pool
	t.Cleanup(p.Close)
	l, err := p.Listen()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // Its server may have closed it already.
	return l
}

// Address reserves a port until the test ends. It refuses connections until a server listens on it.
func Address(t T) string {
	t.Helper()
	var p Pool
	t.Cleanup(p.Close)
	address, err := p.Address()
	if err != nil {
		t.Fatal(err)
	}
	return address
}
