// Package testcache keeps `go test` from reusing the result of a test that builds a program.
//
// The go command reruns a test if its binary has changed, or a file that it has opened. It does not
// see the files that a child process reads, such as the sources of a program under test.
package testcache
