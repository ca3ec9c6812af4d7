// Package dev implements `holdfast dev`, a cluster of separate nodes in one process, for
// development and failure testing. The nodes are production nodes, except that a Cut can partition
// their network.
//
// Invariants:
//
//	DEV-1  KILL ends a node as a crash does: nothing is flushed or announced. STOP ends it
//	       gracefully. START restarts it with its data.
//	DEV-2  SPLIT breaks the connections between nodes of different sides and prevents new ones until
//	       HEAL. Clients reach all nodes.
//	DEV-3  A node that once had data does not start without it.
//	DEV-4  A directory keeps its number of partitions and its nodes, with those that joined and were
//	       removed. JOIN ends when the cluster knows the node, REMOVE when the node holds no
//	       replicas; ids are never reused.
package dev
