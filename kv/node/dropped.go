package node

// Dropped returns the number of payloads that the node has dropped instead of passing them to one
// of its parts (NODE-4).
func (n *Node) Dropped() uint64 { return n.dropped }
