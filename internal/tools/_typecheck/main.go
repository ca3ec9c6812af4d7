package main

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"golang.org/x/tools/go/packages"
)

func main() {
	tests := flag.Bool("tests", false, "check the test files too")
	flag.Parse()
	if err := check(".", flag.Args(), *tests); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// check returns the errors of the packages that the patterns name in dir, and of their imports.
func check(dir string, patterns []string, tests bool) error {
	// With NeedDeps, types come from the source, not from the compiler.
	const mode = packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	loaded, err := packages.Load(&packages.Config{Mode: mode, Dir: dir, Tests: tests}, patterns...)
	if err != nil {
		return err
	}
	if len(loaded) == 0 {
		return fmt.Errorf("no packages match %q", patterns)
	}
	var all []error
	seen := map[packages.Error]bool{} // A package is loaded both with and without its tests.
	packages.Visit(loaded, nil, func(p *packages.Package) {
		for _, err := range p.Errors {
			if !seen[err] {
				seen[err] = true
				all = append(all, err)
			}
		}
	})
	return errors.Join(all...)
}
