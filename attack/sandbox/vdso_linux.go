//go:build amd64 || arm64

package sandbox

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// The types of entries in the auxiliary vector; see getauxval(3).
const (
	auxEnd    = 0  // AT_NULL
	auxIgnore = 1  // AT_IGNORE
	auxVDSO   = 33 // AT_SYSINFO_EHDR
)

// hideVDSO traces a thread for the duration of one execve, which resume lets the kernel execute.
// Before the new program's first instruction, it removes the address of the vDSO from its stack.
func hideVDSO(c *Call, resume func() error) error {
	runtime.LockOSThread() // A tracer is a thread.
	defer runtime.UnlockOSThread()
	process := c.process()
	if !c.Waiting() || ptrace(unix.PTRACE_SEIZE, c.Thread, unix.PTRACE_O_TRACEEXEC) != nil {
		return resume()
	}
	err := resume()
	// If the call fails, as it does during a search of PATH, only this makes the thread stop.
	_ = ptrace(unix.PTRACE_INTERRUPT, c.Thread, 0)
	pid, status := awaitStop(c.Thread, process)
	if pid == 0 {
		return err
	}
	signal := 0
	switch event := status >> 16; event {
	case unix.PTRACE_EVENT_EXEC:
		editAuxiliaryVector(&Call{Thread: pid})
	case 0:
		signal = int(status.StopSignal()) // The signal was about to be delivered.
	}
	if ptrace(unix.PTRACE_DETACH, pid, signal) != nil {
		awaitStop(pid, pid) // It was killed, and its parent cannot reap it before its tracer has.
	}
	return err
}

func ptrace(request, pid, data int) error {
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, uintptr(request), uintptr(pid), 0, uintptr(data), 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// awaitStop waits until a traced thread stops, and returns its ID, or 0 if it has ended. A thread
// that executes a program takes over the ID of its process, and a wait for its old ID would never
// return. Therefore this function polls.
func awaitStop(thread, process int) (int, unix.WaitStatus) {
	for id := thread; ; {
		var status unix.WaitStatus
		switch pid, err := unix.Wait4(id, &status, unix.WALL|unix.WNOHANG|unix.WNOTHREAD, nil); {
		case errors.Is(err, unix.ECHILD) && id != process:
			id = process
		case err != nil || pid != 0 && !status.Stopped():
			return 0, 0
		case pid != 0:
			return pid, status
		default:
			time.Sleep(100 * time.Microsecond)
		}
	}
}

// editAuxiliaryVector changes the initial stack of a program. It consists of the number of
// arguments, the arguments and the environment, each ended by a null pointer, and the vector.
func editAuxiliaryVector(program *Call) {
	const startStack, word = 28 - 3, 8 // See statFields.
	fields := statFields(fmt.Sprintf("/proc/%d/stat", program.Thread))
	if len(fields) <= startStack {
		return
	}
	at, _ := strconv.ParseUint(string(fields[startStack]), 10, 64)
	var buffer []byte
	next := func() uint64 {
		if len(buffer) < word {
			if buffer = program.Read(at, 4096); len(buffer) < word {
				return 0
			}
		}
		value := binary.NativeEndian.Uint64(buffer)
		at, buffer = at+word, buffer[word:]
		return value
	}
	for range next() + 1 {
		next()
	}
	for next() != 0 {
	}
	for kind := next(); kind != auxEnd; kind = next() {
		if kind == auxVDSO {
			program.Write(at-word, binary.NativeEndian.AppendUint64(nil, auxIgnore))
		}
		next()
	}
}
