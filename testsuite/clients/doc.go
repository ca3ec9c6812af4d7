// Package clients executes the workloads of a plan with real clients, and checks what they saw.
//
// The simulation runs only the core of the Go client. This package uses the front ends that
// applications use: the public API of kv/client, the gRPC calls of any node, and the Redis
// protocol. The seed spreads the operations over them. Each front end derives the outcome of an
// operation from its error exactly as the documentation tells applications to.
//
// Each workload that the package executes has one file here, and list.go lists them. The package
// opens no sockets or files of its own, so it works both against real processes and inside a
// testing/synctest bubble.
//
//	run, err := clients.New(ctx, cfg)
//	defer run.Close()
//	run.Begin()
//	run.Wait()            // meanwhile the caller injects faults, and heals them
//	err = run.Finish(ctx) // the final operations must succeed
//	result := run.Check()
//
// # Invariants
//
//	REAL-1  Every workload of the simulation has a driver, or is listed as skipped.
//	REAL-2  Calls and returns are ordered by a counter, not by timestamps. A slow machine cannot
//	        cause a violation: time is used only for lower bounds, such as the life of a key, and
//	        for the spans of calls in the sequential model, which a slow machine only widens.
//	REAL-3  A write counts as failed only if its front end documents the error as "not applied".
package clients
