//go:build amd64 || arm64

package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

func procPath(id int, format string, args ...any) string {
	return "/proc/" + strconv.Itoa(id) + "/" + fmt.Sprintf(format, args...)
}

// proc returns a path below the calling thread's directory in /proc.
func (r *request) proc(format string, args ...any) string {
	return procPath(r.call.Thread, format, args...)
}

// int, fd and length return an argument as an off_t, an int and a size_t.
func (r *request) int(arg int) int64    { return int64(r.call.Args[arg]) }
func (r *request) fd(arg int) int       { return int(int32(r.call.Args[arg])) }
func (r *request) length(arg int) int64 { return int64(min(r.call.Args[arg], toEnd)) }

// descriptor returns the position and the open flags of one of the program's descriptors.
func (r *request) descriptor(fd int) (position, flags int64, err error) {
	text, err := os.ReadFile(r.proc("fdinfo/%d", fd))
	if err != nil {
		return 0, 0, err
	}
	_, err = fmt.Sscanf(string(text), "pos:\t%d\nflags:\t%o", &position, &flags)
	return position, flags, err
}

// read returns up to n bytes of the program's memory, from the address in an argument. It returns
// fewer if the memory ends or may not be read. No sync depends on memory, so that is harmless.
func (r *request) read(arg, n int) []byte {
	if r.call.Args[arg] == 0 {
		return nil
	}
	memory, err := os.Open(r.proc("mem"))
	if err != nil {
		return nil
	}
	defer memory.Close()
	data := make([]byte, n)
	n, _ = memory.ReadAt(data, r.int(arg))
	return data[:n]
}

// readInt returns the 64-bit integer that an argument points to.
func (r *request) readInt(arg int) (int64, bool) {
	data := r.read(arg, 8)
	if len(data) < 8 {
		return 0, false
	}
	return int64(binary.NativeEndian.Uint64(data)), true
}

// vectorLength returns the total length of an array of struct iovec, or toEnd if it is unknown.
func (r *request) vectorLength(arg, countArg int) (length int64) {
	const maxVectors = 1024 // IOV_MAX
	size := int(min(r.call.Args[countArg], maxVectors)) * unix.SizeofIovec
	data := r.read(arg, size)
	if len(data) < size {
		return toEnd
	}
	for ; len(data) > 0; data = data[unix.SizeofIovec:] {
		length += int64(min(binary.NativeEndian.Uint64(data[8:]), toEnd/maxVectors))
	}
	return length
}

// path returns a path under which this process finds the file that an argument names.
func (r *request) path(dirFD, arg int) (string, bool) {
	name, _, ok := bytes.Cut(r.read(arg, unix.PathMax), []byte{0})
	switch {
	case bytes.HasPrefix(name, []byte("/")):
		return r.proc("root%s", name), ok
	case dirFD == unix.AT_FDCWD:
		return r.proc("cwd/%s", name), ok
	}
	return r.proc("fd/%d/%s", dirFD, name), ok
}

// sharedInodes returns the inode numbers of the shared mappings in the text of /proc/PID/maps.
func sharedInodes(maps string) map[uint64]bool {
	inodes := map[uint64]bool{}
	for line := range strings.Lines(maps) {
		// address permissions offset device inode path
		if fields := strings.Fields(line); len(fields) > 4 && strings.HasSuffix(fields[1], "s") {
			if inode, err := strconv.ParseUint(fields[4], 10, 64); err == nil {
				inodes[inode] = true
			}
		}
	}
	return inodes
}
