package generated

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// listedPackage is a package as `go list` describes it.
type listedPackage struct {
	ImportPath, Dir, Name string
	// Export is the file with the compiled package.
	Export  string
	GoFiles []string
	// DepOnly is set if no pattern names the package.
	DepOnly bool
}

// sourceFile is a file whose types have been checked.
type sourceFile struct {
	path, text string
	syntax     *ast.File
	lines      *token.File
	types      *types.Info
}

func (f *sourceFile) offset(pos token.Pos) int { return f.lines.Offset(pos) }

// code returns the source of a node on one line.
func (f *sourceFile) code(node ast.Node) string {
	return strings.Join(strings.Fields(f.text[f.offset(node.Pos()):f.offset(node.End())]), " ")
}

// Generate returns all mutants of the packages that the patterns name, in the order of the source.
// root is the absolute path of the source tree, without symbolic links.
func Generate(ctx context.Context, root string, patterns []string) ([]*Mutant, error) {
	packages, err := listPackages(ctx, root, patterns)
	if err != nil {
		return nil, err
	}
	exports := make(map[string]string)
	for _, p := range packages {
		exports[p.ImportPath] = p.Export
	}
	positions := token.NewFileSet()
	compiled := importer.ForCompiler(positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var all []*Mutant
	for _, p := range packages {
		if p.DepOnly || isTestPackage(p.Name) {
			continue
		}
		files, err := p.load(positions, compiled)
		if err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", p.ImportPath, err)
		}
		first := len(all)
		for _, f := range files {
			name, err := filepath.Rel(root, f.path)
			if err != nil {
				return nil, err
			}
			all = append(all, mutantsOf(f, filepath.ToSlash(name))...)
		}
		identify(p.ImportPath, all[first:])
	}
	return all, nil
}

// listPackages compiles the packages that the patterns name, and returns them with all that they
// import.
func listPackages(ctx context.Context, root string, patterns []string) ([]listedPackage, error) {
	arguments := []string{"list", "-export", "-deps", "-json=ImportPath,Dir,Name,Export,GoFiles,DepOnly", "--"}
	out, err := output(ctx, root, "go", append(arguments, patterns...)...)
	if err != nil {
		return nil, err
	}
	var packages []listedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listedPackage
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("cannot read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// output runs a command in dir, and returns what it has printed.
func output(ctx context.Context, dir, program string, arguments ...string) ([]byte, error) {
	var complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, program, arguments...)
	cmd.Dir, cmd.Stderr = dir, &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s failed: %w\n%s", program, arguments[0], err, bytes.TrimSpace(complaint.Bytes()))
	}
	return out, nil
}

// load parses the files of the package, and checks their types.
func (p *listedPackage) load(positions *token.FileSet, compiled types.Importer) ([]*sourceFile, error) {
	info := &types.Info{Types: make(map[ast.Expr]types.TypeAndValue), Uses: make(map[*ast.Ident]types.Object)}
	var (
		files []*sourceFile
		trees []*ast.File
	)
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		syntax, err := parser.ParseFile(positions, path, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		trees = append(trees, syntax)
		files = append(files, &sourceFile{path: path, text: string(text), syntax: syntax, lines: positions.File(syntax.Pos()), types: info})
	}
	_, err := (&types.Config{Importer: compiled}).Check(p.ImportPath, positions, trees, info)
	return files, err
}
