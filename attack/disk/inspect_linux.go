//go:build amd64 || arm64

package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// ownLink returns the link in /proc for a descriptor of this process.
func ownLink(fd int) string { return "/proc/self/fd/" + strconv.Itoa(fd) }

// proc returns a path below the calling thread's directory in /proc.
func (r *request) proc(format string, args ...any) string {
	thread := "self"
	if r.call.Local == nil {
		thread = strconv.Itoa(r.call.Thread)
	}
	return "/proc/" + thread + "/" + fmt.Sprintf(format, args...)
}

// int, fd and length return an argument as an off_t, an int and a size_t.
func (r *request) int(arg int) int64    { return int64(r.call.Args[arg]) }
func (r *request) fd(arg int) int       { return int(int32(r.call.Args[arg])) }
func (r *request) length(arg int) int64 { return int64(min(r.call.Args[arg], toEnd)) }

// descriptor returns the position and the open flags of one of the program's descriptors.
func (r *request) descriptor(fd int) (position, flags int64, err error) {
	if local := r.call.Local; local != nil {
		position, err = unix.Seek(fd, 0, io.SeekCurrent)
		return position, int64(local.OpenFlags(fd)), err
	}
	text, err := os.ReadFile(r.proc("fdinfo/%d", fd))
	if err != nil {
		return 0, 0, err
	}
	_, err = fmt.Sscanf(string(text), "pos:\t%d\nflags:\t%o", &position, &flags)
	return position, flags, err
}

// link returns the link in /proc for the descriptor in an argument.
func (r *request) link(arg int) string { return r.proc("fd/%d", r.fd(arg)) }

// readInt returns the 64-bit integer that an argument points to.
func (r *request) readInt(arg int) (int64, bool) {
	data := r.call.Read(r.call.Args[arg], 8)
	if len(data) < 8 {
		return 0, false
	}
	return int64(binary.NativeEndian.Uint64(data)), true
}

// buffers are the places in the program's memory from which a write takes its data. The address is
// 0 if the data is not in memory.
type buffers []struct {
	address uint64
	length  int64
}

// buffer and vectors return the buffers in the second and third argument. copied is for data that
// comes from another file, and whose length is in an argument.
func (r *request) buffer() buffers { return buffers{{r.call.Args[1], r.length(2)}} }

func (r *request) copied(arg int) func() buffers {
	return func() buffers { return buffers{{0, r.length(arg)}} }
}

func (r *request) vectors() (all buffers) {
	const maxVectors = 1024 // IOV_MAX
	size := int(min(r.call.Args[2], maxVectors)) * unix.SizeofIovec
	data := r.call.Read(r.call.Args[1], size)
	if len(data) < size {
		return buffers{{0, toEnd}}
	}
	for vector := range slices.Chunk(data, unix.SizeofIovec) {
		all = append(all, buffers{{binary.NativeEndian.Uint64(vector), int64(min(binary.NativeEndian.Uint64(vector[8:]), toEnd/maxVectors))}}...)
	}
	return all
}

func (b buffers) length() (n int64) {
	for _, e := range b {
		n += e.length
	}
	return n
}

// read returns up to the first n bytes.
func (b buffers) read(c *sandbox.Call, n int64) (data []byte) {
	for _, e := range b {
		want := int(min(e.length, n-int64(len(data))))
		part := c.Read(e.address, want)
		data = append(data, part...)
		if len(part) < want {
			break
		}
	}
	return data
}

// pathArgument is a path at an address of the program, relative to one of its descriptors.
type pathArgument struct {
	dir     int
	address uint64
}

// at returns the path that follows a directory's descriptor, and cwd one that stands alone.
func (r *request) at(arg int) pathArgument  { return pathArgument{r.fd(arg), r.call.Args[arg+1]} }
func (r *request) cwd(arg int) pathArgument { return pathArgument{unix.AT_FDCWD, r.call.Args[arg]} }

// path returns a path under which this process finds the file that an argument names. It is "" if
// the argument is not valid, so that the call fails.
func (r *request) path(p pathArgument) (string, error) {
	name, _, ok := bytes.Cut(r.call.Read(p.address, unix.PathMax), []byte{0})
	switch {
	case !ok:
		// The address may be wrong, or the program may hide its memory.
		_, err := os.Readlink(r.proc("cwd"))
		return "", err
	case bytes.HasPrefix(name, []byte("/")):
		return r.proc("root%s", name), nil
	case p.dir == unix.AT_FDCWD:
		return r.proc("cwd/%s", name), nil
	}
	return r.proc("fd/%d/%s", p.dir, name), nil
}

// mapping is a shared mapping of a file.
type mapping struct {
	addresses span
	offset    int64
	inode     uint64
	path      string
}

func (r *request) sharedMappings() (all []mapping, err error) {
	text, err := os.ReadFile(r.proc("maps"))
	for line := range strings.Lines(string(text)) {
		// The format is "from-to permissions offset device inode path", as in "rw-s" for shared.
		if _, rest, _ := strings.Cut(line, " "); len(rest) < 4 || rest[3] != 's' {
			continue
		}
		var m mapping
		var ignored string
		_, bad := fmt.Sscanf(line, "%x-%x %s %x %s %d", &m.addresses.From, &m.addresses.To, &ignored, &m.offset, &ignored, &m.inode)
		if _, path, ok := strings.Cut(line, "/"); ok && bad == nil {
			m.path = "/" + strings.TrimSuffix(path, "\n")
			all = append(all, m)
		}
	}
	return all, err
}
