//go:build linux && (amd64 || arm64) && !simulated

package kernel

import (
	"syscall"
	"unsafe"
)

// This file lets tools check the kernel without the edits of the standard library. None of it runs.

type runtimeProcess struct {
	Kernel                    any
	PID                       int
	Paused, Dead, Buried      bool
	ClockOffset, ShiftedReads int64
	Locks                     []struct {
		Mutex   unsafe.Pointer
		Reading bool
		Callers [4]uintptr
	}
}

func (*runtimeProcess) Wake()        {}
func (*runtimeProcess) AwaitResume() {}

type call struct {
	Number uintptr
	Args   [6]uintptr
}

func (*call) Pointer(int) unsafe.Pointer        { return nil }
func (*call) Execute() (uintptr, syscall.Errno) { return 0, syscall.ENOSYS }

const firstSocket = 1 << 24

func install(*World)                {}
func enter()                        {}
func leave()                        {}
func yield()                        {}
func current() *runtimeProcess      { return new(runtimeProcess) }
func join(*runtimeProcess, uint64)  {}
func outsideBubble(f func())        { f() }
func returnAddresses([]uintptr) int { return 0 }
