// Package control is the control plane of a node: everything that decides which nodes belong to
// the cluster, where the replicas are, and which feature level is in force.
//
// In a sharded cluster each partition is a Raft group, and the metadata group stores the cluster's
// records (kv/placement). An unsharded cluster has the single group TheGroup, whose members the
// operator changes by hand. A Plane consists of these parts, each of which uses only earlier ones:
//
//   - The Directory holds what the node knows about the cluster: the partition table, addresses,
//     and hints about leaders.
//   - Levels exchanges readiness for feature levels with the other nodes.
//   - The Driver runs the placement driver while the node leads the metadata group.
//   - The Agent reports to the driver, complains of nodes that cannot be reached, adopts new
//     tables, and moves the groups that the node leads.
//   - The Upgrader raises the feature level of the cluster.
//   - The Rejoiner gets new replicas for a node that lost its data.
//   - The Operator serves the requests of operators.
//   - Startup determines when the node is ready.
//   - The Confirmer determines whether the node may rely on its list of users.
//
// The package is deterministic. All methods are called on the node's event loop, and work that may
// block runs as a job of the host. The invariants that comments cite (NODE-n) are listed in
// kv/node, whose tests exercise this package through a whole node.
package control
