// Package cluster runs the nodes of an attack, and the network between them.
//
// Node N keeps its data in the directory nodeN and its output in the file nodeN.log. The directory
// nodeN.crashes has a copy of the data as each crash left it.
//
// With Hosts and Namespaces, each start of a node creates a network namespace, whose packets go
// through a netswitch.Switch. So servers that learn addresses from each other cannot bypass the
// faults, and the sender of each packet is known. With Hosts, commands and the programs of clients
// get such a namespace too. Otherwise they run on the host's loopback, where a relay.Net listens at
// the public addresses for the whole run. With Proxy, the nodes also run there, and the relay looks
// up the process that has opened each connection.
//
// With Config.Machines, a simulation takes the place of the processes, the namespaces and the
// switch. The data directories, the crashes and the logs are handled in the same way.
//
// # Invariants
//
//	CLUSTER-1  Unless the network is Proxy, the packets of a node reach only the cluster's own
//	           namespaces. With Hosts, so do those of commands and guests.
//	CLUSTER-2  Dial only connects to the cluster's own nodes. If it fails, nothing was sent.
//	CLUSTER-3  A fault reaches all processes of a node, and a method that returns nil took effect.
//	CLUSTER-4  Exits lists exactly the nodes that ended without Kill, Stop, LosePower or Close.
//	CLUSTER-5  Wipe and Corrupt change nothing outside the node's directory, and follow no link.
//	CLUSTER-6  If the caller dies before Close, even by SIGKILL, all processes, sockets, mounts and
//	           data directories are removed. The logs remain.
//
// # Limits
//
// The switch carries only IPv4, and the relay only TCP. A connection through the relay to a node
// that runs but does not listen is accepted and then reset; only Dial reports the refusal. With
// Proxy, a connection that its sender has already closed when the relay looks it up counts as a
// client's, and so passes a partition. Also with Proxy, nodes share the host's /dev/shm and System
// V IPC, where a killed server may leave objects. Files that a server writes outside its directory
// are never removed, except that in a namespace each node has its own TMPDIR for the length of the
// run.
package cluster
