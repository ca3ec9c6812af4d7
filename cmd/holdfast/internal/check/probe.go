package check

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
)

// probeOutputs warns before the check if the report or the pictures cannot be written. The check
// runs anyway, since the verdict matters most (CHECK-7), and the user can still correct the cause.
// The only error is a report that would overwrite the history.
func (f *flow) probeOutputs() error {
	o := f.options
	if o.report != "" {
		if f.path != "-" && sameFile(f.path, o.report) {
			return exit.Usagef("choose another file, such as report.html", "--report %s would overwrite the history", o.report)
		}
		if err := probeReport(o.report); err != nil {
			f.streams.Talk("warning: the report cannot be written: %v", err)
		}
	}
	if o.pictures != "" {
		if err := probeDirectory(existingAncestor(o.pictures)); err != nil {
			f.streams.Talk("warning: the pictures cannot be written: %v", err)
		}
	}
	return nil
}

func sameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && x.Mode().IsRegular() && os.SameFile(x, y)
}

// probeReport returns the reason why a file cannot be written. It leaves the file unchanged.
func probeReport(name string) error {
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return probeDirectory(filepath.Dir(name))
	case err != nil:
		return err
	case info.IsDir():
		return fmt.Errorf("%s is a directory", name)
	case !info.Mode().IsRegular():
		return nil // opening a pipe would block, or end the input of its reader
	}
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return file.Close()
}

// probeDirectory returns the reason why no file can be created in a directory.
func probeDirectory(dir string) error {
	file, err := os.CreateTemp(dir, ".holdfast-probe-")
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s: %w", dir, pathErr.Err)
	} else if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}

// existingAncestor returns the path if it exists, and otherwise its nearest parent that does.
func existingAncestor(path string) string {
	for {
		parent := filepath.Dir(path)
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || parent == path {
			return path
		}
		path = parent
	}
}
