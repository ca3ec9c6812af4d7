package recovercmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/recovery"
)

// directories cleans and checks the arguments DIR and NEWDIR.
func directories(dir, newDir string) (old, made string, err error) {
	if dir == "" || newDir == "" {
		return "", "", exit.Usagef("specify the old and the new data directory", "a directory name is empty")
	}
	old, made = filepath.Clean(dir), filepath.Clean(newDir)
	return old, made, checkSeparate(old, made)
}

// checkSeparate rejects a new directory that overlaps the old one, by whatever names they are
// given. The old directory must not change, and the operator deletes it later (RCMD-4).
func checkSeparate(old, made string) error {
	const next = "name a directory outside of the old one, such as one next to it or on another volume"
	// The log and the engine may be symbolic links to other disks.
	for _, part := range []string{old, filepath.Join(old, datadir.WALDir), filepath.Join(old, datadir.EngineDir)} {
		if inside, err := within(made, part); err != nil {
			return exit.With(exit.Failure, err, "check the path, and that its disk is mounted")
		} else if inside {
			return exit.With(exit.Failure, fmt.Errorf("the new directory %s is part of the old directory %s, which is to be deleted later", made, old), next)
		}
	}
	for _, place := range []string{made, made + recovery.PartialSuffix} {
		// If the old directory cannot be found, reading it reports why.
		if inside, _ := within(old, place); inside {
			return exit.With(exit.Failure, fmt.Errorf("the old directory %s is part of %s, where the new data would be written", old, place), next)
		}
	}
	return nil
}

// within reports whether path, which need not exist, is the directory dir or lies below it. It
// compares files and not names, since bind mounts and case-insensitive file systems give a
// directory several.
func within(path, dir string) (bool, error) {
	at, err := existingPart(path)
	if err != nil {
		return false, err
	}
	outer, err := os.Stat(dir)
	if err != nil {
		return false, nil // nothing is below a directory that does not exist
	}
	for ; ; at = filepath.Dir(at) {
		if info, err := os.Stat(at); err == nil && os.SameFile(info, outer) {
			return true, nil
		}
		if at == filepath.Dir(at) {
			return false, nil
		}
	}
}

// existingPart returns the longest part of a path that exists, as an absolute path without symbolic
// links.
func existingPart(path string) (string, error) {
	if !filepath.IsAbs(path) {
		cwd, err := os.Getwd()
		if err == nil {
			cwd, err = filepath.EvalSymlinks(cwd) // ".." is the parent of the real directory
		}
		if err != nil {
			return "", err
		}
		path = filepath.Join(cwd, path)
	}
	for {
		_, err := os.Lstat(path)
		if errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
			path = filepath.Dir(path)
			continue
		}
		if err != nil {
			return "", err
		}
		resolved, err := filepath.EvalSymlinks(path)
		if errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("%s is a symbolic link to a directory that does not exist", path)
		}
		return resolved, err
	}
}
