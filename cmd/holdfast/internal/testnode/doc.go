// Package testnode runs commands inside a test. It also runs a real node for them, and a proxy in
// front of it that injects failures. Both listen on the loopback interface, and stop when the test
// ends.
package testnode
