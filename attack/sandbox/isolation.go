package sandbox

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
)

// ErrNoNamespaces means that this machine cannot isolate programs. The error that wraps it gives
// the reason.
var ErrNoNamespaces = errors.New("user namespaces are not available on this machine")

// Isolation runs a program in new user, network, PID, IPC and mount namespaces (SANDBOX-5). The
// program has its own /dev/shm and /proc if the machine permits mounting them. It keeps the
// caller's user ID, except that root appears as the user nobody, since some servers refuse to run
// as root.
type Isolation struct {
	// FirstPID is a lower bound for the program's process ID. Every new namespace assigns the same
	// IDs, so a restarted server would find that the process in its stale PID file exists, unless
	// this bound differs between starts. Each skipped ID costs the creation of a thread.
	FirstPID int
	// Prepare, if it is not nil, is called before the program is executed.
	Prepare func(*Network) error
}

// Network creates TCP sockets in the network namespace of a program, for as long as the program
// runs. The caller must close them. Addresses are IPv4 host:port pairs.
type Network struct {
	// adopt replaces a new socket with one from the namespace.
	adopt func(network, address string, c syscall.RawConn) error
}

// Listen listens at an address inside the namespace, with SO_REUSEADDR as package net sets it.
func (n *Network) Listen(address string) (net.Listener, error) {
	config := net.ListenConfig{Control: n.adopt}
	return config.Listen(context.Background(), "tcp4", address)
}

// Dial connects to an address inside the namespace.
func (n *Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	dialer := net.Dialer{Control: n.adopt}
	return dialer.DialContext(ctx, "tcp4", address)
}

// CheckIsolation returns nil if programs can be isolated on this machine. Otherwise it returns the
// reason, which wraps ErrNoNamespaces. It tries only once.
func CheckIsolation() error { return checkIsolationOnce() }

var checkIsolationOnce = sync.OnceValue(func() error {
	p, err := start(Config{Unfiltered: true, Isolation: &Isolation{}})
	if err == nil {
		_, err = p.Wait()
	}
	if errors.Is(err, ErrUnavailable) {
		return fmt.Errorf("%w: they need Linux on amd64 or arm64", ErrNoNamespaces)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoNamespaces, err)
	}
	return nil
})
