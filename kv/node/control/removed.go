package control

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// A removed node still has a valid certificate, so the transport lets it connect. This file decides
// what it may send and learn (NODE-30). Its groups treat it as a dead node, even while a
// configuration still lists its replica. That is safe, because a node is only removed if every
// group has a majority without it.

func removedIn(table *placement.State, id env.NodeID) bool {
	x := table.Node(uint64(id))
	return x != nil && x.State == placement.Removed
}

// IsRemoved reports whether the table lists a node as removed from the cluster.
func (d *Directory) IsRemoved(id env.NodeID) bool { return d.table != nil && removedIn(d.table, id) }

// IsUnknown reports whether the node has a table, and that table has no record of the given node.
func (d *Directory) IsUnknown(id env.NodeID) bool {
	return d.table != nil && d.table.Node(uint64(id)) == nil
}

// Accepts reports whether a node may send this kind of message, given its standing in the cluster.
func (d *Directory) Accepts(from env.NodeID, kind envelope.Kind) bool {
	switch {
	case d.IsRemoved(from):
		// The response to a report notifies the node of its removal, and of the replicas to
		// destroy. The driver needs a node's readiness before it can give the reason for rejecting
		// it.
		return kind == envelope.KindReport || kind == envelope.KindReadiness
	case kind == envelope.KindTxn:
		// A node that has just joined repeats the message, and the table catches up meanwhile.
		return d.table != nil && !d.IsUnknown(from)
	}
	// Other messages from unknown nodes must pass, or a node with an old table could never catch
	// up.
	return true
}

// tableFor returns the encoded table that a node may see, or nil. Only members get the users, with
// the hashes of their passwords and tokens. A joining node gets the table once it is recorded.
func (d *Directory) tableFor(id env.NodeID) []byte {
	switch {
	case d.table.Users == nil:
	case d.IsUnknown(id):
		return nil
	case d.IsRemoved(id):
		redacted := *d.table
		redacted.Users = d.table.Users.Withhold()
		return placement.AppendTable(nil, &redacted)
	}
	return d.encoded
}
