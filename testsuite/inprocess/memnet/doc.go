// Package memnet is a TCP-like network in memory, for real servers and clients that run in one
// process. Links delay, hold back and throttle bytes, and break connections at any byte. Machines
// lose power, and their processes are killed. The package opens no sockets and starts no
// goroutines.
//
// # Invariants
//
//	MNET-1 A connection delivers a prefix of the bytes that were written to it, in order. It ends
//	       with io.EOF only if it has delivered all of them.
//	MNET-2 Every operation that waits is durably blocking in the sense of testing/synctest, so
//	       virtual time advances while it waits.
//	MNET-3 A blocked link delivers nothing, and loses nothing unless a connection times out.
//	MNET-4 Once a process has ended, nothing that it writes reaches anybody. Its peers notice a kill
//	       at once. They notice a power loss only when they send to the restarted machine, or time
//	       out.
//	MNET-5 Errors are those of package net: a *net.OpError around a syscall.Errno, net.ErrClosed or
//	       os.ErrDeadlineExceeded.
//	MNET-6 Once a write has reported a reset, reads do not block, even in a paused process. gRPC
//	       relies on that: it retries calls without a pause until its reader sees the error too.
package memnet
