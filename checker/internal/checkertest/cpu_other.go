//go:build !unix

package checkertest

import "testing"

// BenchmarkCPU runs check in the loop of b. On this system, only the elapsed time is reported.
func BenchmarkCPU(b *testing.B, check func()) {
	for b.Loop() {
		check()
	}
}
