// Package work checks that the work of requests and log entries grows about linearly with what they
// touch (MACH-31, ETCD-6).
//
// The test counts work instead of timing it. It compiles the state machines again, with a counter
// in every loop and function, so new code is covered without any effort. It then runs random
// combinations of operations at two sizes, and compares the counts.
package work

// Steps counts the iterations and calls of the instrumented packages.
var Steps int
