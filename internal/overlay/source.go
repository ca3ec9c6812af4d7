package overlay

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
)

// sourcePackage is a package as it is compiled on this machine, without its tests.
type sourcePackage struct {
	dir, name string
	funcs     []*function
}

// sourceFile is a parsed file.
type sourceFile struct {
	pkg    *sourcePackage
	path   string
	text   string
	syntax *ast.File
	lines  *token.File
}

// function is a function or method with a body.
type function struct {
	// name is Function or Type.Method.
	name string
	file *sourceFile
	decl *ast.FuncDecl
}

func loadPackage(dir string) (*sourcePackage, error) {
	info, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	pkg := &sourcePackage{dir: dir, name: info.Name}
	files := token.NewFileSet()
	for _, name := range info.GoFiles {
		path := filepath.Join(dir, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		syntax, err := parser.ParseFile(files, path, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		file := &sourceFile{pkg: pkg, path: path, text: string(text), syntax: syntax, lines: files.File(syntax.Pos())}
		for _, decl := range syntax.Decls {
			if decl, ok := decl.(*ast.FuncDecl); ok && decl.Body != nil {
				pkg.funcs = append(pkg.funcs, &function{name: QualifiedName(decl), file: file, decl: decl})
			}
		}
	}
	return pkg, nil
}

// QualifiedName returns the name of a function, or Type.Method.
func QualifiedName(decl *ast.FuncDecl) string {
	if decl.Recv == nil {
		return decl.Name.Name
	}
	// The first identifier in *T[P] is T.
	for node := range ast.Preorder(decl.Recv.List[0].Type) {
		if receiver, ok := node.(*ast.Ident); ok {
			return receiver.Name + "." + decl.Name.Name
		}
	}
	panic(fmt.Sprintf("the receiver of %s has no type name", decl.Name.Name))
}

// function returns the function with a name, or nil.
func (p *sourcePackage) function(name string) *function {
	for _, f := range p.funcs {
		if f.name == name {
			return f
		}
	}
	return nil
}

func (f *sourceFile) offset(pos token.Pos) int { return f.lines.Offset(pos) }

func (f *sourceFile) between(from, to token.Pos) string {
	return f.text[f.offset(from):f.offset(to)]
}

// imports reports whether the file imports a package.
func (f *sourceFile) imports(path string) bool {
	for _, spec := range f.syntax.Imports {
		if spec.Path.Value == fmt.Sprintf("%q", path) {
			return true
		}
	}
	return false
}

// body returns the body of the function, with its braces.
func (f *function) body() string { return f.file.between(f.decl.Body.Pos(), f.decl.Body.End()) }
