// Package work checks that the work of requests and log entries grows about linearly with what they
// touch (MACH-31, ETCD-6).
//
// The tests count work instead of timing it. They compile the state machines, the front ends and
// the client again, with a counter in every loop and function, so new code is covered without any
// effort. They then run random combinations of operations at two sizes, or crowds of two sizes that
// watch a key or wait for a lock, and compare the counts.
package work

import "sync/atomic"

// Steps counts the iterations and calls of the instrumented packages.
var Steps atomic.Int64
