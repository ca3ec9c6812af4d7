// Package serve implements `holdfast server`, which runs one node of a production cluster, and
// `holdfast check host`, which checks a machine before the first start of its node.
//
// Invariants:
//
//	SERVE-1  SIGTERM and SIGINT shut the node down gracefully; a node that fails ends the program
//	         with exit.Failure and the reason.
//	SERVE-2  A node that lost its data does not start as a new one: an empty directory is accepted
//	         only if no responding member knows the node, or if the operator says so (--new,
//	         --rejoin). In a sharded cluster the partition table says who is known. It learns late
//	         of the initial members of the metadata group, so such a member is accepted only if
//	         the others have all committed entries.
//	SERVE-3  A node that joins with an empty directory is started only if a member of the named
//	         cluster responds, agrees on sharding, and knows the node neither as a member nor as
//	         removed; with --rejoin, only if the responding nodes know it as a member. With data,
//	         --join and --rejoin only help to find the other nodes.
//	         A node that has --advertise, and is not in --peers, joins in the same way through the
//	         nodes there, and waits until one of them is a member.
//	SERVE-4  A node of a sharded cluster logs whether the cluster accepts it, and why not.
//	SERVE-5  Settings that are wrong whatever the other nodes say are usage errors that name the
//	         flag, before anything is written; `config show server` reports the same.
//	SERVE-6  A service manager receives READY=1 when the port serves and the data is open. That does
//	         not wait for other nodes: they may be started after this one.
package serve
