// Package users has the list of who may do what in a closed cluster: grants by key prefix, hashes
// of tokens and passwords, and revoked names. It is pure. The list is a record of the metadata
// group, and reaches all nodes in the table; package access judges callers by it.
//
// Contract, by number:
//
//	USER-1  A List never changes: Apply returns another one. The nil List is that of a cluster in
//	        which nothing was recorded.
//	USER-2  Until the first grant every user may read and write all keys. From then on, for good, a
//	        user may only do what its grants say.
//	USER-3  A change that is repeated changes nothing more.
//	USER-4  A list has one encoding, of at most MaxBytes. It has no token or password, only hashes.
//	USER-5  Restoring a backup never lifts the restriction of USER-2, and ends a revocation only as
//	        a grant would. A backup does not contain the key of the list.
package users
