// Package locks implements `holdfast lock` and `holdfast elect` on the distributed locks of
// kv/client. Package supervise runs the command that a lock protects. The tests are in package cli,
// which runs whole command lines.
package locks
