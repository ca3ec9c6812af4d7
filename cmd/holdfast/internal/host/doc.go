// Package host checks whether a machine can run a node, before the node's first start: its disk,
// memory and open files, its addresses, and its connectivity to the other nodes.
//
// Invariants:
//
//	HOST-1  Nothing changes. The file that measures the disk is removed; a missing data directory
//	        is not created.
//	HOST-2  Each problem says what to do.
//	HOST-3  Nodes that have not been started yet are not a problem if their machines respond.
package host
