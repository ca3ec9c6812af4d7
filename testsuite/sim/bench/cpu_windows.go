package bench

import (
	"fmt"
	"syscall"
	"time"
)

// CPU is the CPU time that this process has used.
func CPU() time.Duration {
	var created, exited, kernel, user syscall.Filetime
	self, err := syscall.GetCurrentProcess()
	if err == nil {
		err = syscall.GetProcessTimes(self, &created, &exited, &kernel, &user)
	}
	if err != nil {
		panic(fmt.Sprintf("bench: reading the CPU time: %v", err))
	}
	return span(kernel) + span(user)
}

// span is a Filetime that holds a duration, in units of 100 ns. Its method Nanoseconds is for
// points in time.
func span(t syscall.Filetime) time.Duration {
	return time.Duration(uint64(t.HighDateTime)<<32|uint64(t.LowDateTime)) * 100
}
