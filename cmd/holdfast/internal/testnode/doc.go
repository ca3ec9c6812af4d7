// Package testnode runs commands inside a test. It also runs a real node or a stub for them, and a
// proxy in front of the node that injects failures. They listen on the loopback interface, and stop
// when the test ends.
package testnode
