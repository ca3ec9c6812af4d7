// Package testnode runs a real node inside a test, and a proxy in front of it that injects
// failures. Both listen on the loopback interface, and stop when the test ends.
package testnode
