package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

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
		b, err := mutants.NewBuilder(".", all)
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
