//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"fmt"
	"maps"
	"runtime/pprof"
	"slices"
	"strings"
	"time"
	"unsafe"
)

// Findings are the places at which a run has differed from real machines.
type Findings struct {
	// Unsupported names each system call that has failed because it is not simulated (KERNEL-2).
	Unsupported []string
	// Shared has the full name of each function that has locked a package-level variable on one
	// node after another node had, and then its place.
	Shared map[string]string
}

type findings struct {
	unsupported map[string]bool
	shared      map[string]string
	// firstUser has the first node that has locked each package-level mutex, or 0 once it is known
	// to be shared.
	firstUser map[unsafe.Pointer]uint64
}

func newFindings() findings {
	return findings{unsupported: map[string]bool{}, shared: map[string]string{}, firstUser: map[unsafe.Pointer]uint64{}}
}

// Findings returns the findings so far.
func (w *World) Findings() Findings {
	return Findings{Unsupported: slices.Sorted(maps.Keys(w.findings.unsupported)), Shared: w.findings.shared}
}

// noteUnsupported records the caller's system call. Go has no table of their names, so it takes the
// name of the function that has made the call, and adds a detail.
func (w *World) noteUnsupported(detail string) {
	var pcs [32]uintptr
	n := returnAddresses(pcs[:])
	name := "a system call"
	for _, f := range w.places.callers(pcs[:n]) {
		if strings.Contains(f.function, "Syscall") || f.function == "syscall.simCall" {
			continue
		}
		if hasAnyPrefix(f.function, "syscall.", "internal/syscall/unix.", "golang.org/x/sys/unix.") {
			name = strings.ToLower(f.function[strings.LastIndex(f.function, ".")+1:])
		}
		break
	}
	user := slices.DeleteFunc(w.places.userFrames(pcs[:n]), func(f frame) bool { return strings.HasPrefix(f.function, "golang.org/x/sys/") })
	w.findings.unsupported[fmt.Sprintf("%s (%s) in %s", name, detail, describeFrames(user)[0])] = true
}

// noteGlobalLock takes note that a node is about to lock a mutex in a package-level variable.
func (w *World) noteGlobalLock(p *Process, mutex unsafe.Pointer) {
	switch first, known := w.findings.firstUser[mutex]; {
	case !known:
		w.findings.firstUser[mutex] = p.host.id
	case first != 0 && first != p.host.id:
		w.findings.firstUser[mutex] = 0
		var pcs [16]uintptr
		if frames := w.places.callers(pcs[:returnAddresses(pcs[:])]); len(frames) > 0 {
			w.findings.shared[frames[0].function] = frames[0].String()
		}
	}
}

// lockPatience is the time between two looks at the mutexes of dead processes.
const lockPatience = 5 * time.Second

// watchLocks abandons the run if a mutex that a dead process holds keeps another process waiting
// (KERNEL-6). A dead process may still be on its way to release one, so it looks twice.
func (w *World) watchLocks() {
	for last := ""; ; time.Sleep(lockPatience) {
		reason := w.abandonedLock()
		if reason != "" && reason == last {
			w.cfg.Abandon(reason)
		}
		last = reason
	}
}

func (w *World) abandonedLock() (reason string) {
	for _, dead := range w.processes {
		if !dead.Dead {
			continue
		}
		for _, held := range dead.Locks {
			for _, h := range w.hosts {
				if h.process == nil || h.process.Paused {
					continue
				}
				for _, wanted := range h.process.Locks {
					if wanted.Mutex == held.Mutex && !(wanted.Reading && held.Reading) {
						return fmt.Sprintf("%v ended while it held a mutex, which it had locked in %s, and %v waits for that mutex in %s. "+
							"Real processes would each have their own", dead, w.lockedIn(held.Callers[:]), h.process, w.lockedIn(wanted.Callers[:]))
					}
				}
			}
		}
	}
	return ""
}

func (w *World) lockedIn(pcs []uintptr) string { return describeFrames(w.places.callers(pcs))[0] }

// processLabel is the label of goroutines that names their process.
const processLabel = "process"

// Goroutines returns the stacks of the nodes that run. It must be called in real time.
func (w *World) Goroutines() []byte {
	var all, living bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&all, 1) // A buffer takes everything.
	for _, h := range w.hosts[1:] {
		if h.process == nil {
			continue
		}
		for stack := range bytes.SplitSeq(all.Bytes(), []byte("\n\n")) {
			if bytes.Contains(stack, fmt.Appendf(nil, "%q:%q", processLabel, h.process.String())) {
				fmt.Fprintf(&living, "%s\n\n", stack)
			}
		}
	}
	return living.Bytes()
}
