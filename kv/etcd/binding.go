package etcd

import (
	"fmt"
	"net"
	"slices"
	"strings"
)

// Binding says which keyspace the clients of an address get. Any name is a valid, empty keyspace,
// in which every lock is free, so a wrong binding gives a lock a second holder (GATE-5).
type Binding struct{ Keyspace, Host, Port string }

// BindingOf returns the binding of HOST:PORT, or of a URL without a path.
func BindingOf(keyspace, address string) Binding {
	if _, rest, isURL := strings.Cut(address, "://"); isURL {
		address = rest
	}
	host, port, _ := net.SplitHostPort(address) // an invalid address matches no port
	return Binding{Keyspace: keyspace, Host: host, Port: port}
}

// OnAllHosts reports whether b gets the clients of every IP address of its node.
func (b Binding) OnAllHosts() bool {
	return b.Port != "" && (b.Host == "" || net.ParseIP(b.Host).IsUnspecified())
}

// Rival returns the other keyspace that the bindings of one node have at the address of b, or "".
// Hosts differ between nodes and between restarts, so they only matter if one port number has
// several keyspaces.
func (b Binding) Rival(bindings []Binding) string {
	var atPort, atAddress []string
	for _, other := range bindings {
		if other.Port != b.Port {
			continue
		}
		if b.OnAllHosts() && other.Keyspace != b.Keyspace && !slices.Contains(bindings, b) {
			return other.Keyspace
		}
		atPort = append(atPort, other.Keyspace)
		if other.Host == b.Host {
			atAddress = append(atAddress, other.Keyspace)
		}
	}
	closest := atAddress
	if len(closest) == 0 {
		closest = atPort
	}
	if len(closest) == 0 || slices.Contains(closest, b.Keyspace) {
		return ""
	}
	return closest[0]
}

// Among reports whether one of the bindings has the keyspace and the port number of b.
func (b Binding) Among(bindings []Binding) bool {
	return slices.ContainsFunc(bindings, func(other Binding) bool { return other.Keyspace == b.Keyspace && other.Port == b.Port })
}

// Advice says what to do if the binding of a listener is refused.
func (b Binding) Advice() string {
	return fmt.Sprintf("correct --etcd-listen or --etcd-advertise; if this is intended, start the node once with --etcd-confirm %s=%s", b.Keyspace, b.Port)
}
