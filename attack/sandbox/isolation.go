package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// ErrNoNamespaces means that this machine cannot isolate programs. The error that wraps it gives
// the reason.
var ErrNoNamespaces = errors.New("user namespaces are not available on this machine")

// Isolation runs a program in new user, network, PID, IPC, UTS and mount namespaces (SANDBOX-5).
// The program has its own /dev/shm and /proc if the machine permits mounting them. It keeps the
// caller's user ID, except that root appears as the user nobody, since some servers refuse to run
// as root.
type Isolation struct {
	// FirstPID is a lower bound for the program's process ID. Every new namespace assigns the same
	// IDs, so a restarted server would find that the process in its stale PID file exists, unless
	// this bound differs between starts. Each skipped ID costs the creation of a thread.
	FirstPID int
	// Interface, if it is not nil, is a network interface besides loopback. It requires Prepare.
	Interface *Interface
	// Prepare, if it is not nil, is called before the program is executed.
	Prepare func(*Network) error
}

// Interface is a network interface whose packets the caller receives and sends.
type Interface struct {
	// Address is an IPv4 address with the length of its subnet.
	Address netip.Prefix
	// Hostname is the name of the host, and HostsFile a file that takes the place of /etc/hosts.
	Hostname, HostsFile string
	// Shared, if it is not nil, makes the interface carry packets for 127.0.0.1. The program then
	// sees neither the address nor the names.
	Shared *SharedLoopback
}

// SharedLoopback lets several programs share some TCP and UDP ports of 127.0.0.1.
type SharedLoopback struct {
	// Own are the ports at which the others reach this program, and Others are theirs.
	Own, Others []uint16
	// Ephemeral has the source ports of this program's connections, and OthersEphemeral has those of
	// the others. A reply can thus be routed by its port.
	Ephemeral       PortRange
	OthersEphemeral []PortRange
}

// PortRange is a range of ports, including both ends.
type PortRange struct{ First, Last uint16 }

// Network creates TCP sockets in the network namespace of a program, for as long as the program
// runs. The caller must close them. Addresses are IPv4 host:port pairs.
type Network struct {
	// Device reads and writes the packets of Isolation.Interface, one for each call. It keeps the
	// namespace alive until the caller closes it.
	Device io.ReadWriteCloser
	// adopt replaces a new socket with one from the namespace.
	adopt func(network, address string, c syscall.RawConn) error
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
	err := tryIsolation(&Isolation{})
	if errors.Is(err, ErrUnavailable) {
		return fmt.Errorf("%w: they need Linux on amd64 or arm64", ErrNoNamespaces)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoNamespaces, err)
	}
	return nil
})

// CheckInterface returns nil if an isolated program can have an interface like the given one.
func CheckInterface(i *Interface) error {
	return tryIsolation(&Isolation{Interface: i, Prepare: func(n *Network) error { return n.Device.Close() }})
}

func tryIsolation(isolation *Isolation) error {
	p, err := start(Config{Unfiltered: true, Isolation: isolation})
	if err != nil {
		return err
	}
	_, err = p.Wait()
	return err
}
