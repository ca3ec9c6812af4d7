package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/testsuite/mutants"
	"github.com/holdfastdb/holdfast/testsuite/mutants/overlay"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "gate:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	all, err := mutants.All()
	if err != nil {
		return err
	}
	switch {
	case len(args) == 1 && args[0] == "compile":
		return compile(".", all)
	case len(args) == 2 && args[0] == "changed":
		ids, err := changed(".", args[1], all)
		for _, id := range ids {
			fmt.Println(id)
		}
		return err
	}
	return errors.New("the arguments must be `compile` or `changed BASE`")
}

// compile compiles the packages that the bugs edit. It uses the overlay of mutants.Builder, whose
// programs therefore find these packages in Go's cache.
func compile(root string, all []mutants.Mutant) error {
	o, err := overlay.New(root)
	if err != nil {
		return err
	}
	var packages []string
	for _, m := range all {
		if err := o.Add(m.ID, m.Edits); err != nil {
			return fmt.Errorf("mutant %s: %w", m.ID, err)
		}
		for _, e := range m.Edits {
			packages = append(packages, "./"+e.Package)
		}
	}
	slices.Sort(packages)

	dir, err := os.MkdirTemp("", "holdfast-mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	list, err := overlay.Write(dir, o.Files())
	if err != nil {
		return err
	}
	build := exec.Command("go", append([]string{"build", "-overlay=" + list}, slices.Compact(packages)...)...)
	build.Dir = o.Root()
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("the planted bugs do not compile (an error in file.go[ID] is in the edits of that mutant): %w\n%s", err, out)
	}
	return nil
}

// changed returns the IDs of the bugs that differ between the source trees root and base.
func changed(root, base string, all []mutants.Mutant) ([]string, error) {
	now, err := overlay.New(root)
	if err != nil {
		return nil, err
	}
	before, err := overlay.New(base)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, m := range all {
		same, err := sameFiles(root, base, ownFiles(m))
		if err != nil {
			return nil, err
		}
		if !same || !now.SameFunctions(before, m.Edits) {
			ids = append(ids, m.ID)
		}
	}
	return ids, nil
}

// ownFiles returns the files that a bug may have below testsuite/mutants.
func ownFiles(m mutants.Mutant) []string {
	files := []string{"catalogue/" + m.ID + ".yaml", "plans/" + m.ID + ".json", "plans/specification/" + m.ID + ".json"}
	if m.SharedPlan != "" {
		files = append(files, "plans/"+m.SharedPlan+".json")
	}
	return files
}

// sameFiles reports whether each file has the same content in both trees, or is in neither.
func sameFiles(root, base string, files []string) (bool, error) {
	for _, file := range files {
		var contents [][]byte
		for _, tree := range []string{root, base} {
			content, err := os.ReadFile(filepath.Join(tree, "testsuite", "mutants", file))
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
