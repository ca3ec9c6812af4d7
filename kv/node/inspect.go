package node

import (
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// The methods in this file are for tests that observe the node. They change nothing.

// Creating reports whether the node is writing the first record of a new replica of a group.
func (n *Node) Creating(id raft.GroupID) bool {
	g := n.groups.get(id)
	return g != nil && g.starting != 0
}

// EverHad reports whether the log has a record of a replica of a group, even a destroyed one.
func (n *Node) EverHad(id raft.GroupID) bool {
	g := n.groups.get(id)
	return g != nil && g.newest != 0
}

// StoringTable reports whether a write of the partition table is in progress or waiting.
func (n *Node) StoringTable() bool { return n.control.Agent.StoringTable() }

// DriverRecords returns the records on which the node's placement driver decides, or nil. idle is
// false while the driver writes them or has to read them again.
func (n *Node) DriverRecords() (records *placement.State, idle bool) {
	return n.control.Driver.Records()
}
