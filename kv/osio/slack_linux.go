package osio

import (
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how much the kernel may delay a thread's wakeup in order to coalesce wakeups. The
// default is 50 µs.
const timerSlack = 4 * time.Millisecond

// restarted marks, in the environment, a program that CoarseTimers has re-executed.
const restarted = "_HOLDFAST_COARSE_TIMERS"

// CoarseTimers raises the timer slack of all threads of the process. It must be called first in
// main, and re-executes the program in the same process: a thread inherits the slack when it is
// created, and the Go runtime's monitor thread (sysmon) exists before main.
//
// That thread sleeps for only 20 µs at a time after the process has become busy. A node becomes
// busy thousands of times a second, and the monitor then takes up to a fifth of its CPU. The node's
// own timers fire later by up to the slack, a small part of a heartbeat interval.
func CoarseTimers() {
	if os.Getenv(restarted) != "" {
		_ = os.Unsetenv(restarted)
		return
	}
	runtime.LockOSThread() // the new program inherits the slack of this thread
	defer runtime.UnlockOSThread()
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	path, pathErr := os.Executable()
	if err != nil || pathErr != nil || slack >= int(timerSlack) || unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0) != nil {
		return
	}
	// If the exec fails, everything still works, only more slowly.
	_ = syscall.Exec(path, os.Args, append(os.Environ(), restarted+"=1"))
}
