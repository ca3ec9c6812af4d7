//go:build simulated

package kernel

import (
	"runtime"
	"syscall"
)

// This file has everything that the kernel uses of the edited standard library. The files in
// internal/schedule/added/process describe it.

type (
	runtimeProcess = runtime.SimProcess
	call           = syscall.SimCall
)

const firstSocket = syscall.SimFirstSocket

func install(w *World)                    { syscall.Sim = w }
func enter()                              { runtime.SimEnter() }
func leave()                              { runtime.SimLeave() }
func yield()                              { runtime.SimYield() }
func current() *runtimeProcess            { return runtime.SimCurrent() }
func join(p *runtimeProcess, seed uint64) { runtime.SimJoin(p, seed) }
func outsideBubble(f func())              { runtime.SimOutside(f) }
func returnAddresses(pcs []uintptr) int   { return runtime.SimCallers(pcs) }
