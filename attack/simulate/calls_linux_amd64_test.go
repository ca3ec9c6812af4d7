package simulate

import (
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

func init() {
	callTable = append(callTable, callCase{"calls without a directory", "ab, 2, 1, a, true, 2", useLegacyCalls})
}

func useLegacyCalls(dir string) []any {
	// call takes strings, pointers and numbers.
	call := func(number uintptr, args ...any) uintptr {
		var words [3]uintptr
		for i, arg := range args {
			switch arg := arg.(type) {
			case string:
				words[i] = uintptr(unsafe.Pointer(must(unix.BytePtrFromString(arg))))
			case unsafe.Pointer:
				words[i] = uintptr(must(arg, nil))
			case int:
				words[i] = uintptr(arg)
			}
		}
		result, _, e := unix.Syscall(number, words[0], words[1], words[2])
		if e != 0 {
			panic(e)
		}
		return result
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	call(unix.SYS_MKDIR, in("d"), 0o755)
	fd := call(unix.SYS_OPEN, in("d/a"), unix.O_WRONLY|unix.O_CREAT, 0o644)
	must(unix.Write(int(fd), []byte("ab")))
	call(unix.SYS_LINK, in("d/a"), in("b"))
	call(unix.SYS_UNLINK, in("d/a"))
	call(unix.SYS_RMDIR, in("d"))
	call(unix.SYS_RENAME, in("b"), in("a"))
	call(unix.SYS_CHMOD, in("a"), 0o600)
	call(unix.SYS_SYMLINK, "a", in("link"))
	call(unix.SYS_ACCESS, in("link"), unix.R_OK)

	var file, link unix.Stat_t
	call(unix.SYS_STAT, in("link"), unsafe.Pointer(&file))
	call(unix.SYS_LSTAT, in("link"), unsafe.Pointer(&link))
	var target [16]byte
	n := call(unix.SYS_READLINK, in("link"), unsafe.Pointer(&target), len(target))
	return []any{must(os.ReadFile(in("a"))), file.Size, link.Size, target[:n], file.Mode&0o777 == 0o600, len(must(os.ReadDir(dir)))}
}
