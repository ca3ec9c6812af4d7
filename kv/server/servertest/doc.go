// Package servertest starts real nodes inside a test, with real files and on reserved loopback
// ports. They are killed when the test ends.
//
// The tests inside package server cannot import it, because that would be an import cycle.
package servertest
