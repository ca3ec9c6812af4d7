// Package inprocess executes plans with real servers and real clients in one process: package
// kv/server with gRPC, TLS, Pebble, the Redis port and the HTTP port, and the clients of package
// testsuite/clients. They run on a network and on disks in memory (packages memnet and memfs), in
// the virtual time of testing/synctest. Package scenario schedules the faults. README.md describes
// them and the checks. The caller supplies the activities, such as those of package activity.
//
// The seed determines the plan and the Variant, but not the order of goroutines, so a run repeats
// exactly only with a schedule.
//
// # Invariants
//
//	INP-1 A crashed node is cut off from the network and then from its disk, before any of its
//	      goroutines is stopped. Nothing that it does afterwards has an effect.
//	INP-2 Faults stay within what a correct cluster must survive (PLAN-5).
//	INP-3 A run passes only if each kind of fault in its plan took effect. Kinds that cannot be
//	      injected are listed in Result.Skipped.
//	INP-4 A node that fails without cause, panics, does not start or stop, or leaves a goroutine or
//	      an open file behind is a violation. Execute returns a result even then.
//	INP-5 No verdict depends on the wall clock.
//
// # Virtual time
//
// Virtual time advances only while every goroutine is durably blocked, and waiting for a mutex does
// not count. Code in a run must therefore never sleep, or use the network, while it holds a mutex
// that another goroutine wants. For that reason only the log and Pebble's tables have slow or
// failing operations: Pebble accesses its other files with its mutex held. A run that is
// frozen in this way is abandoned. It is repeated if the mutex belongs to a library, and is a
// violation otherwise.
package inprocess
