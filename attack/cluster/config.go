package cluster

import (
	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/disk"
)

// Network says how the nodes are connected.
type Network string

const (
	// Hosts gives each node a network namespace with an address and a host name of its own, at which
	// the others reach all its ports.
	Hosts Network = "hosts"
	// Namespaces gives each node a network namespace in which the named ports of 127.0.0.1 lead to
	// the nodes that they belong to.
	Namespaces Network = "namespace"
	// Proxy puts a proxy in front of each port, so a node listens at one address and must advertise
	// another.
	Proxy Network = "proxy"
)

// Config describes a cluster.
type Config struct {
	// Dir is an empty directory for the logs and the data of the nodes.
	Dir   string
	Nodes int
	// Ports are the names of each node's ports. With Hosts, Numbers may have the numbers of some.
	Ports   []string
	Numbers map[string]uint16
	Network Network
	// Machines, if it is not nil, runs the nodes in a simulation. Network must then be Hosts.
	Machines Machines
	// PortRange has the numbers from which the ports are chosen. The default is DefaultPorts.
	PortRange PortRange
	// Disk, if it is not nil, follows the files of each node, which slows down its writes. The
	// nodes then crash at chosen points, and can lose power unless PointsOnly is set.
	Disk *disk.Options
	// Clocks gives each node a wall clock that can be shifted. Reading it becomes slower.
	Clocks bool
	// WorkDir is the working directory of the commands that belong to no node.
	WorkDir string
	// Program describes a node. New calls it once for each node, with the layout of all nodes.
	Program func(id uint64, nodes []Layout) (Program, error)
	// ExpectedExits are exit statuses, and parts of a node's last output. A node that exits with
	// one of them is started again, as a supervisor would do.
	ExpectedExits []string
	// Course records the starts, exits and pauses of the nodes.
	Course *course.Course
}

// Layout is where a node keeps its data and serves.
type Layout struct {
	ID uint64
	// Dir is the absolute path of the node's data directory, which is also its working directory.
	Dir string
	// Host is the node's name and IP its address. Both are empty unless the network is Hosts.
	Host, IP string
	// Ports has the addresses of each named port.
	Ports map[string]Address
}

// Address is a port of a node, as host:port. The fields differ only with Proxy.
type Address struct {
	// Listen is where the node must listen, and Public is where clients and other nodes find it.
	Listen, Public string
}

// Program describes the programs of one node. Its commands are run by sh.
type Program struct {
	// Init are commands that run to their end before the first start, and again after a wipe.
	// What they write is durable.
	Init []string
	// Files are written after Init, by their paths relative to the data directory.
	Files map[string]string
	// Start are the node's servers, which run side by side. If one exits, the node has died.
	Start []string
	// Restart replaces Start after the very first start, unless it is empty.
	Restart []string
}
