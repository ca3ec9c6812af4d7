// Package front serves the requests of clients on one node. It routes a request to the local
// replica of its partition, validates it, passes it to that replica, and converts the outcome into
// a response.
//
// One table (kinds.go) defines, for each kind of request, how it is routed, validated and handled,
// which command it proposes, and which feature level it requires. The operations within a request
// are described by kv/kvop. Features that keep state between turns have a type of their own: large
// writes, range reads, cluster snapshots, watches, reservations, and transactions that span
// partitions.
//
// The package is deterministic. Its methods are called on the node's event loop, except for the
// Read methods of replica.Reader and the Run methods of jobs. The invariants that comments cite
// (NODE-n) are listed in kv/node, whose tests exercise this package through a whole node.
package front
