package overlay

import (
	"cmp"
	"fmt"
	"go/ast"
	"path/filepath"
	"slices"
	"strings"
)

// Splice replaces a range of bytes in a file, which may be empty.
type Splice struct {
	Start, End int
	Text       string
}

// Insertion returns the splice that inserts text at an offset.
func Insertion(offset int, text string) Splice { return Splice{offset, offset, text} }

// ApplySplices applies splices that do not overlap. Those at one offset keep their order.
func ApplySplices(text string, splices []Splice) string {
	slices.SortStableFunc(splices, func(a, b Splice) int { return cmp.Compare(a.Start, b.Start) })
	var b strings.Builder
	at := 0
	for _, s := range splices {
		b.WriteString(text[at:s.Start] + s.Text)
		at = s.End
	}
	return b.String() + text[at:]
}

// render returns a file with its variants. Nothing that it inserts into the original text contains
// a line break; the variants follow at the end.
func render(file *sourceFile, variants []*variant) string {
	var (
		splices []Splice
		added   []string
		tail    strings.Builder
	)
	insert := func(offset int, text string) { splices = append(splices, Insertion(offset, text)) }
	named := make(map[*function]bool)
	for _, v := range variants {
		for _, path := range v.imports {
			if !file.imports(path) && !slices.Contains(added, path) {
				added = append(added, path)
				insert(file.offset(file.syntax.Name.End()), fmt.Sprintf("; import %q", path))
			}
		}
		sig := signatureOf(v.of)
		if !named[v.of] {
			named[v.of] = true
			splices = append(splices, sig.namings...)
		}
		insert(file.offset(v.of.decl.Body.Lbrace)+1, v.dispatch(sig))
		tail.WriteString(v.declaration())
	}
	return ApplySplices(file.text, splices) + tail.String()
}

func (v *variant) name() string { return v.of.decl.Name.Name + "_" + switchName(v.bug) }

// declaration returns the variant as a function of its own. A closure would not do: its
// declarations would shadow the parameters and results, where the original assigns to them.
//
// The line directive has no directory, so that all clones share the compiled packages.
func (v *variant) declaration() string {
	file, decl := v.of.file, v.of.decl
	return fmt.Sprintf("\n//line %s[%s]:%d\n%s%s%s%s\n", filepath.Base(file.path), v.bug, file.lines.Line(decl.Pos()),
		file.between(decl.Pos(), decl.Name.Pos()), v.name(), file.between(decl.Name.End(), decl.Body.Pos()), v.body)
}

// dispatch returns the statement that calls the variant if its bug is on.
func (v *variant) dispatch(sig *signature) string {
	call := v.name()
	if sig.receiver != "" {
		call = sig.receiver + "." + call
	}
	if len(sig.types) > 0 {
		call += "[" + strings.Join(sig.types, ", ") + "]"
	}
	call += "(" + strings.Join(sig.arguments, ", ") + ")"
	if v.of.decl.Type.Results.NumFields() == 0 {
		return fmt.Sprintf(" if %s { %s; return };", switchName(v.bug), call)
	}
	return fmt.Sprintf(" if %s { return %s };", switchName(v.bug), call)
}

// signature has the names by which a function passes on all that it was given.
type signature struct {
	receiver         string
	types, arguments []string
	// namings give names to the parameters that are unnamed or blank.
	namings []Splice
}

func signatureOf(f *function) *signature {
	s := new(signature)
	if names := s.names(f.file, f.decl.Recv); len(names) > 0 {
		s.receiver = names[0]
	}
	s.types = s.names(f.file, f.decl.Type.TypeParams)
	s.arguments = s.names(f.file, f.decl.Type.Params)
	if params := f.decl.Type.Params.List; len(params) > 0 {
		if _, variadic := params[len(params)-1].Type.(*ast.Ellipsis); variadic {
			s.arguments[len(s.arguments)-1] += "..."
		}
	}
	return s
}

// names returns the names in a list of parameters, which may be nil, and makes up the missing ones.
func (s *signature) names(file *sourceFile, list *ast.FieldList) []string {
	if list == nil {
		return nil
	}
	var names []string
	makeUp := func(start, end int) {
		name := fmt.Sprintf("planted%d", len(s.namings))
		names, s.namings = append(names, name), append(s.namings, Splice{start, end, name + " "})
	}
	for _, field := range list.List {
		if len(field.Names) == 0 {
			makeUp(file.offset(field.Pos()), file.offset(field.Pos()))
		}
		for _, name := range field.Names {
			if name.Name == "_" {
				makeUp(file.offset(name.Pos()), file.offset(name.End()))
			} else {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// renderSwitches returns the file that declares the switches of a package.
func renderSwitches(pkg string, ids []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "package %s\n\nimport \"os\"\n\n", pkg)
	for _, id := range ids {
		fmt.Fprintf(&b, "var %s = os.Getenv(%q) == %q\n", switchName(id), SwitchVariable, id)
	}
	return b.String()
}
