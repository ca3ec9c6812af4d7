// Package certs has the commands that create and inspect certificates.
//
// Invariants:
//
//	CERTS-1  The key of the CA is written only to its own directory, and no file with a key
//	         can be read by other users.
//	CERTS-2  An existing CA is used, and never replaced.
//	CERTS-3  All names and directories are checked before anything is written.
//	CERTS-4  A key is replaced only by a renewal for the same identity. A certificate that works is
//	         replaced only by one that its own ca.crt accepts, and no CA is removed from that file.
//	CERTS-5  A directory that worked also works after each step of a renewal, so a crash or a
//	         concurrent reader does no harm.
package certs
