package play

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// programName is the file of the program with all bugs. The suffix matters on Windows only.
const programName = "holdfast-with-bugs.exe"

// withCache calls build, which creates or updates the file at program. The go command caches
// packages but not programs, and linking takes seconds. So the user's cache directory keeps the
// last program, and build starts from a copy of it, which the go command replaces only if the
// source has changed. If the cache is not usable, the build merely takes longer.
func withCache(program string, build func(cached bool) error) error {
	dir, err := os.UserCacheDir()
	if err != nil {
		return build(false)
	}
	kept := filepath.Join(dir, "holdfast", programName)
	if err := build(copyProgram(kept, program) == nil); err != nil {
		return err
	}
	_ = copyProgram(program, kept)
	return nil
}

// copyProgram copies an executable file. Even after a crash, the destination is never a partial
// copy, which the go command would take for a current program.
func copyProgram(from, to string) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	dst, err := os.CreateTemp(filepath.Dir(to), "copy-")
	if err != nil {
		return err
	}
	defer os.Remove(dst.Name())
	_, err = io.Copy(dst, src)
	if err := errors.Join(err, dst.Chmod(0o700), dst.Sync(), dst.Close()); err != nil {
		return err
	}
	return os.Rename(dst.Name(), to)
}
