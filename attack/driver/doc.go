// Package driver is the contract between the workloads of an attack and the clients of the system
// under test. A workload issues operations, and a Client translates them into requests. The
// packages below this one are the built-in drivers.
//
// # Invariants
//
//	DRIVER-1  A Client sends a write at most once. It never retries, since a second attempt could
//	          take effect twice, and the checker would blame the server.
//	DRIVER-2  An error leaves the outcome unknown, unless it is wrapped with Failed. A Client uses
//	          Failed only if the request was not sent, or if the server's error rules out any effect.
//	DRIVER-3  A Client connects only through Env.Dial, which reaches nothing but the nodes of the
//	          run, even if a server redirects the client elsewhere.
//	DRIVER-4  Do returns soon after its context ends. A late response is never taken for the
//	          response to a later operation.
//	DRIVER-5  A failed TLS handshake means that the request was not sent. If it points to wrong
//	          settings and no server has answered the client yet, it also ends the run.
package driver
