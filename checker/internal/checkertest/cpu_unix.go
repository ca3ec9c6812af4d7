//go:build unix

package checkertest

import (
	"runtime"
	"syscall"
	"testing"
	"time"
)

// BenchmarkCPU runs check in the loop of b, and reports the CPU time of the process. That includes
// the garbage collector, and is more meaningful than elapsed time on a shared machine.
func BenchmarkCPU(b *testing.B, check func()) {
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	runtime.GC()
	begin := used()
	for b.Loop() {
		check()
	}
	b.ReportMetric((used()-begin).Seconds()/float64(b.N), "cpu-s/op")
}
