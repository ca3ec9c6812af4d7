package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/internal/overlay"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "gate:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	all, err := planted.All()
	if err != nil {
		return err
	}
	switch {
	case len(args) == 1 && args[0] == "compile":
		b, err := planted.NewBuilder(".", all)
		if err != nil {
			return err
		}
		defer b.Close()
		return b.Compile(context.Background(), all)
	case len(args) == 2 && args[0] == "changed":
		ids, err := changed(".", args[1], all)
		for _, id := range ids {
			fmt.Println(id)
		}
		return err
	}
	return errors.New("the arguments must be `compile` or `changed BASE`")
}

// changed returns the IDs of the bugs that differ between the source trees root and base.
func changed(root, base string, all []planted.Mutant) ([]string, error) {
	now, err := overlay.New(root)
	if err != nil {
		return nil, err
	}
	before, err := overlay.New(base)
	if err != nil {
		return nil, err
	}
	dirs, err := bugDirs(root, base)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, m := range all {
		same, err := sameFiles(dirs, ownFiles(m))
		if err != nil {
			return nil, err
		}
		if !same || !now.SameFunctions(before, m.Edits) {
			ids = append(ids, m.ID)
		}
	}
	return ids, nil
}

// bugDirs returns the directory that has the catalogue in each tree. It is searched for, so that a
// move of the directory changes no bug.
func bugDirs(trees ...string) (dirs []string, err error) {
	for _, tree := range trees {
		err = errors.Join(err, filepath.WalkDir(filepath.Join(tree, "testsuite"), func(path string, _ fs.DirEntry, err error) error {
			if filepath.Base(path) == "catalogue" {
				dirs = append(dirs, filepath.Dir(path))
				return fs.SkipAll
			}
			return err
		}))
	}
	if err == nil && len(dirs) < len(trees) {
		err = fmt.Errorf("one of the trees %q has no catalogue of planted bugs", trees)
	}
	return dirs, err
}

// ownFiles returns the files that a bug may have in such a directory.
func ownFiles(m planted.Mutant) []string {
	files := []string{"catalogue/" + m.ID + ".yaml", "plans/" + m.ID + ".json", "plans/specification/" + m.ID + ".json"}
	if m.SharedPlan != "" {
		files = append(files, "plans/"+m.SharedPlan+".json")
	}
	return files
}

// sameFiles reports whether each file has the same content in both directories, or is in neither.
func sameFiles(dirs, files []string) (bool, error) {
	for _, file := range files {
		var contents [][]byte
		for _, dir := range dirs {
			content, err := os.ReadFile(filepath.Join(dir, file))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return false, err
			}
			contents = append(contents, content)
		}
		if !bytes.Equal(contents[0], contents[1]) {
			return false, nil
		}
	}
	return true, nil
}
