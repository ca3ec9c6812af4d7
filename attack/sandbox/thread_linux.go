//go:build amd64 || arm64

package sandbox

import (
	"bytes"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Read returns up to n bytes of the program's memory. It returns fewer if the memory ends or may
// not be read.
func (c *Call) Read(address uint64, n int) []byte {
	if c.Local != nil {
		return c.Local.Memory(address, n)
	}
	data := make([]byte, n)
	return data[:transfer(unix.ProcessVMReadv, c.Thread, address, data)]
}

// Write changes the program's memory, and reports whether it could.
func (c *Call) Write(address uint64, data []byte) bool {
	return transfer(unix.ProcessVMWritev, c.Thread, address, data) == len(data)
}

// transfer copies between this process and another one, and returns the number of bytes.
func transfer(call func(int, []unix.Iovec, []unix.RemoteIovec, uint) (int, error), pid int, address uint64, data []byte) int {
	if len(data) == 0 {
		return 0
	}
	local := []unix.Iovec{{Base: &data[0], Len: uint64(len(data))}}
	// The kernel only promises a partial transfer between two vectors, and a string may end just
	// before a page that is not mapped.
	first := min(len(data), os.Getpagesize()-int(address%uint64(os.Getpagesize())))
	remote := []unix.RemoteIovec{{Base: uintptr(address), Len: first}, {Base: uintptr(address) + uintptr(first), Len: len(data) - first}}
	n, _ := call(pid, local, remote, 0)
	return max(0, n)
}

// Descriptor returns a duplicate of one of the program's descriptors, which shares its position.
// The caller must close it.
func (c *Call) Descriptor(fd int) (int, error) {
	if c.Local != nil {
		return unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	}
	process, err := unix.PidfdOpen(c.process(), 0)
	if err != nil {
		return -1, os.NewSyscallError("pidfd_open", err)
	}
	defer unix.Close(process)
	duplicate, err := unix.PidfdGetfd(process, fd, 0)
	return duplicate, os.NewSyscallError("pidfd_getfd", err)
}

// process returns the ID of the thread's process.
func (c *Call) process() int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.Thread))
	_, rest, _ := bytes.Cut(status, []byte("\nTgid:"))
	pid := c.Thread
	_, _ = fmt.Sscan(string(rest), &pid) // If the thread is gone, whatever follows fails.
	return pid
}
