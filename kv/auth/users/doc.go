// Package users defines the list of users of a secure cluster: their grants by key prefix, the
// hashes of their tokens and passwords, and the revoked names. The package is pure. The list is a
// record of the metadata group, and reaches all nodes with the table of that group. Package auth
// authorizes clients with it.
//
// # Invariants
//
//	USER-1  A List is immutable: Apply returns a new list. A nil List stands for a cluster in which
//	        no user was ever recorded.
//	USER-2  Until the first grant, every user may read and write all keys. From then on,
//	        permanently, a user may only do what its grants allow.
//	USER-3  Changes are idempotent.
//	USER-4  A list has exactly one encoding, of at most MaxBytes. It contains no token or password,
//	        only their hashes.
//	USER-5  Restoring a backup never lifts the restriction of USER-2, and lifts a revocation only
//	        where a grant would. A backup does not contain the key of the list.
//	USER-6  The users of a keyspace are distinct from all other users with their names, and their
//	        grants lie within the keyspace. They do not count for USER-2. Only AcceptCertificates
//	        makes a keyspace stop requiring users.
package users
