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
//	SEC-3  A reload never replaces working credentials with files that do not fit together, have
//	       expired, are not valid yet, lack a usage, name somebody else or belong to an unrelated CA.
//	       Rejected files are used as soon as the reason is gone.
//	SEC-4  A connection is closed when a certificate in the other end's chain expires, or when the CA
//	       of that chain is removed from ca.crt. An outgoing connection reports that it is stale
//	       beforehand, so that new calls can avoid it.
//	SEC-5  Handshakes occupy a bounded number of processors, so that a flood of them does not stop a
//	       node. One that waits for its caller occupies none.
//	SEC-6  A certificate is valid while all certificates of its chain are. It may outlive its CA, and
//	       then expires with it.
package secure
