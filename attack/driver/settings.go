package driver

import (
	"fmt"
	"net"
	"slices"

	"github.com/holdfastdb/holdfast/internal/suggest"
)

// Kinds returns the kinds of operations that this package defines.
func Kinds() []Kind {
	return []Kind{Read, Write, CAS, Insert, Members, Add, Count, Enqueue, Dequeue, Txn, Acquire, Release}
}

// CheckPort returns a *SettingError for the setting port, unless it is empty or among ports.
func CheckPort(port string, ports []string) error {
	if port == "" || slices.Contains(ports, port) {
		return nil
	}
	return Within(suggest.Unknown("port", port, ports), "port")
}

// CheckKinds returns an error if one of kinds is not defined by this package.
func CheckKinds(driver string, kinds []Kind) error {
	for _, kind := range kinds {
		if !slices.Contains(Kinds(), kind) {
			return Settingf("driver", "the driver %s cannot perform the operation %q", driver, kind)
		}
	}
	return nil
}

// Address returns the address of a port of the client's node. The empty name means the first port.
func (e Env) Address(port string) string {
	if port == "" && len(e.Ports) > 0 {
		port = e.Ports[0]
	}
	return e.Node.Addresses[port]
}

// NodeAt returns the ID of the node that has an address, and the name of that port. The ID is 0 if
// no node has the address. If the nodes are hosts, the address may have a host name such as n1, and
// a port without a name.
func (e Env) NodeAt(address string) (id int, port string) {
	host, number, _ := net.SplitHostPort(address)
	for _, n := range e.Nodes {
		for name, a := range n.Addresses {
			ip, ownNumber, _ := net.SplitHostPort(a)
			ownHost := !net.ParseIP(ip).IsLoopback() && (host == ip || host == fmt.Sprint("n", n.ID))
			if a == address || ownHost && number == ownNumber {
				return n.ID, name
			}
			if ownHost {
				id = n.ID
			}
		}
	}
	return id, ""
}
