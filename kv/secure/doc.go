// Package secure encrypts the connections of a cluster and authenticates both of their ends. It
// deals with TLS and certificates, but not with gRPC.
//
// A certificate identifies its owner by a URI with the cluster, a role, and a name or a node ID.
// Host names are not verified, so that a node may change its address. Credentials are the files
// ca.crt, tls.crt and tls.key in a directory, and are reloaded when they change. A client may have
// a token instead of the last two files.
//
// # Invariants
//
//	SEC-1  A client talks to a node only if the node has a certificate from a trusted CA that names
//	       a node of the client's own cluster, and the expected node if the client knows its ID.
//	SEC-2  A node identifies a client by its certificate, if that is valid and belongs to the
//	       node's cluster. Any other client is unauthenticated. Its connection stays open, so that
//	       it can be told why its calls are rejected.
//	SEC-3  A reload never replaces working credentials with files that do not fit together, have
//	       expired, are not valid yet, lack a key usage, name another identity or belong to an
//	       unrelated CA. Rejected files are used as soon as the reason is gone.
//	SEC-4  A connection is closed when a certificate in the other end's chain expires, or when the
//	       CA of that chain is removed from ca.crt. An outgoing connection reports that it is stale
//	       beforehand, so that new calls can avoid it.
//	SEC-5  Handshakes occupy a bounded number of CPUs, so that a flood of them does not stall a
//	       node. A handshake that waits for its client occupies none.
//	SEC-6  A certificate is valid while all certificates of its chain are. If its own lifetime
//	       extends beyond its CA's, it expires with the CA.
//	SEC-7  A certificate that foreign credentials accept has a common name, but no identity in the
//	       cluster, whatever its URIs say. Such credentials may also change to an unrelated CA.
//	SEC-8  Foreign credentials accept any file of CAs that etcd accepts, if it has a certificate.
//	       They reject a chain with a serial number in ca.crl, also on open connections.
package secure
