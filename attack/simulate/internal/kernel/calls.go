//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

type errno = syscall.Errno

// handler executes a system call.
type handler func(*Process, *call) (uintptr, errno)

// buffer returns the bytes to which an argument points, whose length is the next argument. They may
// be on the stack, so the slice must not be stored or captured.
func buffer(c *call, arg int) []byte { return unsafe.Slice((*byte)(c.Pointer(arg)), c.Args[arg+1]) }

// argument returns what an argument points to, or nil. The same restriction applies.
func argument[T any](c *call, arg int) *T { return (*T)(c.Pointer(arg)) }

// gather returns a copy of the bytes of some vectors.
func gather(vectors []unix.Iovec) (data []byte) {
	for _, v := range vectors {
		data = append(data, unsafe.Slice(v.Base, v.Len)...)
	}
	return data
}

func vectors(c *call, arg int) []unix.Iovec {
	return unsafe.Slice(argument[unix.Iovec](c, arg), c.Args[arg+1])
}

// maxLateCalls bounds the system calls that fail after the end of a process. Its goroutines would
// otherwise retry them forever.
const maxLateCalls = 1000

// Call executes a system call of the caller's process.
func (w *World) Call(c call) (uintptr, errno) {
	p := caller()
	// A goroutine that prints is neither stalled nor paused, since it usually holds the mutex of a
	// logger that all nodes share.
	printing := c.Number == unix.SYS_WRITE && p.isConsole(c.Args[0])
	if !printing {
		yield()
	}
	enter()
	defer leave()
	if !printing {
		p.AwaitResume()
		defer p.AwaitResume()
	}
	switch {
	case p.Dead:
		p.lateCalls++
		if p.lateCalls > maxLateCalls && !printing {
			select {}
		}
		return 0, unix.EIO
	case printing:
		p.print(bytes.Clone(buffer(&c, 1)))
		return c.Args[2], 0
	case c.Number == unix.SYS_SOCKET:
		return p.openSocket(&c)
	case w.isSocket(c.Args[0]) && !takesAddress[c.Number]:
		return p.callSocket(&c)
	case !p.isNode():
		return p.callAsClient(&c)
	case handlers[c.Number] != nil:
		return handlers[c.Number](p, &c)
	}
	return p.refuse(&c)
}

// takesAddress has the calls whose first argument is an address, which may look like a socket.
var takesAddress = map[uintptr]bool{
	unix.SYS_MMAP: true, unix.SYS_MUNMAP: true, unix.SYS_MADVISE: true, unix.SYS_MPROTECT: true, unix.SYS_MSYNC: true,
	unix.SYS_GETCWD: true, unix.SYS_CHDIR: true, unix.SYS_STATFS: true, unix.SYS_TRUNCATE: true, unix.SYS_UNAME: true,
	unix.SYS_SYSINFO: true, unix.SYS_GETRANDOM: true, unix.SYS_NANOSLEEP: true, unix.SYS_MREMAP: true, unix.SYS_SYMLINKAT: true,
}

// refuse fails a call that is not simulated (KERNEL-2).
func (p *Process) refuse(c *call) (uintptr, errno) {
	p.world.noteUnsupported(fmt.Sprint("number ", c.Number))
	return 0, unix.ENOSYS
}

// callAsClient executes a call of the engine or of a driver. They have the real machine, except for
// its names of hosts, and for what would wait in real time or start a process (KERNEL-1).
func (p *Process) callAsClient(c *call) (uintptr, errno) {
	switch c.Number {
	case unix.SYS_PIPE2, unix.SYS_SOCKETPAIR, unix.SYS_PIDFD_OPEN, unix.SYS_EXECVE:
		return p.refuse(c)
	case unix.SYS_OPENAT, unix.SYS_NEWFSTATAT:
		name := unix.BytePtrToString(argument[byte](c, 1))
		if _, private := resolverFiles("")[name]; private {
			return new(request{call: c}).withPath(1, p.host.root+name).execute()
		}
	}
	return c.Execute()
}

// handlers has all calls of nodes but those on sockets.
var handlers = map[uintptr]handler{}

func init() {
	for _, table := range []map[uintptr]handler{systemCalls, pathCalls, fileCalls} {
		for number, h := range table {
			handlers[number] = h
		}
	}
}

func succeed(*Process, *call) (uintptr, errno) { return 0, 0 }

func execute(_ *Process, c *call) (uintptr, errno) { return c.Execute() }

// The size of each host.
const (
	memoryBytes    = 16 << 30
	maxDescriptors = 1 << 16
)

// systemCalls concern the process or its host.
var systemCalls = map[uintptr]handler{
	unix.SYS_SETRLIMIT:   succeed,
	unix.SYS_SCHED_YIELD: succeed,
	unix.SYS_GETPID:      func(*Process, *call) (uintptr, errno) { return uintptr(os.Getpid()), 0 },
	unix.SYS_GETUID:      execute,
	unix.SYS_GETEUID:     execute,
	unix.SYS_GETRLIMIT:   func(_ *Process, c *call) (uintptr, errno) { return getLimit(c, 0, 1) },
	unix.SYS_PRLIMIT64:   func(_ *Process, c *call) (uintptr, errno) { return getLimit(c, 1, 3) },
	unix.SYS_GETRUSAGE: func(_ *Process, c *call) (uintptr, errno) {
		*argument[unix.Rusage](c, 1) = unix.Rusage{}
		return 0, 0
	},
	unix.SYS_SYSINFO: func(_ *Process, c *call) (uintptr, errno) {
		*argument[unix.Sysinfo_t](c, 0) = unix.Sysinfo_t{Totalram: memoryBytes, Freeram: memoryBytes / 2, Unit: 1}
		return 0, 0
	},
	unix.SYS_UNAME: func(p *Process, c *call) (uintptr, errno) {
		var names unix.Utsname
		copy(names.Sysname[:], "Linux")
		copy(names.Release[:], "6.1.0")
		copy(names.Nodename[:], hostname(p.host.id))
		*argument[unix.Utsname](c, 0) = names
		return 0, 0
	},
	unix.SYS_GETRANDOM: func(_ *Process, c *call) (uintptr, errno) { return fillRandomly(c, 0) },
	unix.SYS_CLOCK_GETTIME: func(p *Process, c *call) (uintptr, errno) {
		now := p.world.now().Nanoseconds()
		if clock := c.Args[0]; clock == unix.CLOCK_REALTIME || clock == unix.CLOCK_REALTIME_COARSE {
			now = p.host.wallClock().UnixNano()
		}
		*argument[unix.Timespec](c, 1) = unix.NsecToTimespec(now)
		return 0, 0
	},
	unix.SYS_NANOSLEEP: func(p *Process, c *call) (uintptr, errno) {
		p.sleep(time.Duration(argument[unix.Timespec](c, 0).Nano()), nil)
		return 0, 0
	},
	unix.SYS_KILL: func(p *Process, c *call) (uintptr, errno) {
		if int(c.Args[0]) != os.Getpid() {
			return 0, unix.ESRCH // A host has one process.
		}
		if signal := syscall.Signal(c.Args[1]); signal != 0 {
			p.signal(signal)
		}
		return 0, 0
	},
}

func getLimit(c *call, resource, result int) (uintptr, errno) {
	limit := unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
	if c.Args[resource] == unix.RLIMIT_NOFILE {
		limit = unix.Rlimit{Cur: maxDescriptors, Max: maxDescriptors}
	}
	if to := argument[unix.Rlimit](c, result); to != nil {
		*to = limit
	}
	return 0, 0
}

// fillRandomly fills the buffer in an argument with values that the seed chooses.
func fillRandomly(c *call, arg int) (uintptr, errno) {
	values := make([]byte, c.Args[arg+1])
	_, _ = rand.Read(values) // It never fails.
	return uintptr(copy(buffer(c, arg), values)), 0
}
