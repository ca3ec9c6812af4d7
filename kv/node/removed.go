package node

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// A removed node still has a valid certificate, so the transport lets it connect. This file decides
// what it may send and learn (NODE-30). To its groups it is a dead node, even while a configuration
// still lists its replica: a node is removed only if every group has a majority without it.

func removedIn(table *placement.State, id env.NodeID) bool {
	x := table.Node(uint64(id))
	return x != nil && x.State == placement.Removed
}

// isRemoved reports whether a node was removed from the cluster, as far as the table says.
func (a *agent) isRemoved(id env.NodeID) bool { return a.table != nil && removedIn(a.table, id) }

// accepts reports whether a payload may come from a node, given its standing in the cluster.
func (a *agent) accepts(from env.NodeID, payload []byte) bool {
	switch {
	case a.isRemoved(from):
		// The response to a report notifies it of its removal, and of the replicas to destroy. The
		// driver needs a node's readiness before it can give the reason for rejecting it.
		return isA(payload, kindReport) || isA(payload, kindLevelReady)
	case isA(payload, kindTxn):
		// A node that has just joined repeats the message, and the table catches up meanwhile.
		return a.table != nil && !a.isStranger(from)
	}
	// Other messages of unknown nodes must pass, or a node with an old table could never catch up.
	return true
}

// tableFor returns the encoded table that a node may have, or nil. Only members get the users, with
// the hashes of their passwords and tokens. A joining node gets the table once it is recorded.
func (a *agent) tableFor(id env.NodeID) []byte {
	switch {
	case a.table.Users == nil:
	case a.isStranger(id):
		return nil
	case a.isRemoved(id):
		redacted := *a.table
		redacted.Users = a.table.Users.Withhold()
		return placement.AppendTable(nil, &redacted)
	}
	return a.encoded
}
