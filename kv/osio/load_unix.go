//go:build unix

package osio

import (
	"time"

	"golang.org/x/sys/unix"
)

// processorTime returns the CPU time of this process, or 0 if it is unknown.
func processorTime() time.Duration {
	var u unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
