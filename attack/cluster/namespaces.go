package cluster

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/attack/netswitch"
	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// This file connects the namespaces of the networks Hosts and Namespaces to the switch.

// With Namespaces, the nodes divide these source ports among them. Linux accepts no routing rule
// for the port 65535.
const firstEphemeral, lastEphemeral = 32768, 65534

// clientHostname is the host name of commands and of the programs of clients.
const clientHostname = "client"

func hostname(id uint64) string { return fmt.Sprint("n", id) }

func prefixOf(address netip.Addr) netip.Prefix {
	return netip.PrefixFrom(address, netswitch.Subnet.Bits())
}

func (c *Cluster) hostsFile() string { return filepath.Join(c.cfg.Dir, "hosts") }

// nameHosts gives each node its name, its address and its ports, and writes the hosts file.
func (c *Cluster) nameHosts() error {
	numbers, err := c.cfg.PortRange.assign(c.cfg.Ports, c.cfg.Numbers)
	if err != nil {
		return err
	}
	hosts := []byte("127.0.0.1 localhost " + clientHostname + "\n::1 localhost\n")
	for _, n := range c.nodes {
		ip := netswitch.NodeAddress(n.ID)
		n.Host = hostname(n.ID)
		n.IP = ip.String()
		for name, number := range numbers {
			address := netip.AddrPortFrom(ip, number).String()
			n.Ports[name] = Address{Listen: address, Public: address}
		}
		hosts = fmt.Appendln(hosts, n.IP, n.Host)
	}
	return os.WriteFile(c.hostsFile(), hosts, 0o644)
}

// isolationOf returns the namespaces for one program of a node.
func (c *Cluster) isolationOf(n *node) *sandbox.Isolation {
	isolation := &sandbox.Isolation{Prepare: func(network *sandbox.Network) error { return c.attach(n, network) }}
	address := prefixOf(netswitch.NodeAddress(n.ID))
	switch {
	case c.cfg.Network == Hosts:
		isolation.Interface = &sandbox.Interface{Address: address, Hostname: n.Host, HostsFile: c.hostsFile()}
	case len(c.nodes) > 1:
		isolation.Interface = &sandbox.Interface{Address: address, Shared: c.sharedLoopback(n)}
	}
	return isolation
}

// attach connects the namespace of a node. It stays attached until the next start, so that its
// kernel refuses connections while the node is down.
func (c *Cluster) attach(n *node, network *sandbox.Network) error {
	if network.Device != nil {
		c.packets.Attach(netswitch.NodeAddress(n.ID), network.Device)
	}
	return nil
}

// Join implements process.Network.
func (c *Cluster) Join() (isolation *sandbox.Isolation, leave func()) {
	if c.cfg.Network != Hosts {
		return nil, func() {}
	}
	address := netswitch.ClientAddress(c.guests.Add(1))
	detach := func() {}
	isolation = &sandbox.Isolation{
		Interface: &sandbox.Interface{Address: prefixOf(address), Hostname: clientHostname, HostsFile: c.hostsFile()},
		Prepare: func(network *sandbox.Network) error {
			detach = c.packets.Attach(address, network.Device)
			return nil
		},
	}
	return isolation, func() { detach() }
}

func (c *Cluster) sharedLoopback(n *node) *sandbox.SharedLoopback {
	shared := &sandbox.SharedLoopback{Own: slices.Clone(n.numbers), Ephemeral: ephemeralPorts(n.ID, len(c.nodes))}
	for _, other := range c.nodes {
		if other != n {
			shared.Others = append(shared.Others, other.numbers...)
			shared.OthersEphemeral = append(shared.OthersEphemeral, ephemeralPorts(other.ID, len(c.nodes)))
		}
	}
	return shared
}

func ephemeralPorts(id uint64, nodes int) sandbox.PortRange {
	share := (lastEphemeral + 1 - firstEphemeral) / nodes
	first := firstEphemeral + share*int(id-1)
	return sandbox.PortRange{First: uint16(first), Last: uint16(first + share - 1)}
}

// loopbackOwner returns the node to which a port of 127.0.0.1 belongs, or 0.
func (c *Cluster) loopbackOwner(port uint16) (owner uint64) {
	for _, n := range c.nodes {
		if slices.Contains(n.numbers, port) {
			return n.ID
		}
		if ephemeral := ephemeralPorts(n.ID, len(c.nodes)); port >= ephemeral.First && port <= ephemeral.Last {
			owner = n.ID
		}
	}
	return owner
}
