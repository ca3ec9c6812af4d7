// Package secure encrypts the connections of a cluster and names both of their ends. It knows TLS
// and certificates, but not gRPC.
//
// A certificate names its owner by a URI: the cluster, a role, and a name or the id of a node. Host
// names do not count between nodes, so that a node may change its address. Credentials are the
// files ca.crt, tls.crt and tls.key of a directory, which are read again when they change. A
// caller may have a token in the place of the last two.
//
// Contract, by number:
//
//	SEC-1  A caller talks to a node only if a certificate from its authorities names a node of its
//	       own cluster, and the expected one if the caller knows its id.
//	SEC-2  A node takes a caller for who its certificate says, if that is valid and of the node's
//	       cluster. Any other caller is a stranger. Its connection stays open, so that it can be
//	       told why it is refused.
//	SEC-3  Files that do not fit together are never used: what was loaded before stays in use.
//	SEC-4  When an authority is removed from ca.crt, the connections that depended on it are closed.
//	SEC-5  Handshakes occupy a bounded number of processors, so that a flood of them does not stop a
//	       node. One that waits for its caller occupies none.
package secure
