package lint

import (
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testcache"
)

// releasedAPI has the exported names of the released packages, as of the newest release.
const releasedAPI = "testdata/api.txt"

var rewriteAPI = flag.Bool("rewrite-api", false, "write "+releasedAPI+" with today's names; only for a release")

// releasedPackages may be imported by anyone.
var releasedPackages = []string{
	"checker", "checker/history", "checker/jepsen", "checker/linear", "checker/objects", "checker/txn", "checker/verdict",
	"hashing", "kv/client", "kv/client/core", "kv/kvpb", "kv/kvpb/storepb", "raft", "raft/confchange", "testsuite/live/target",
	"attack", "attack/driver", "attack/driver/etcd", "attack/driver/exec", "attack/driver/http", "attack/driver/redis",
	// Implementations of target.Store import it for the type of their network.
	"testsuite/live/proxy",
}

// api collects lines, each of which is a name with its type that must not change.
type api map[string]bool

func (a api) add(format string, args ...any) { a[fmt.Sprintf(format, args...)] = true }

// exportData returns an importer for packages and their dependencies, which reads the compiler's
// export data.
func exportData(t *testing.T, packages []string) types.Importer {
	t.Helper()
	var paths []string
	for _, p := range packages {
		paths = append(paths, modulePath+"/"+p)
	}
	require.NoError(t, testcache.DependOn(t.Context(), paths...))
	args := []string{"list", "-buildvcs=false", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}"}
	cmd := exec.CommandContext(t.Context(), "go", append(args, paths...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	require.NoError(t, err)
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		p, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		files[p] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(p string) (io.ReadCloser, error) { return os.Open(files[p]) })
}

// exportedAPI returns the exported names of packages.
func exportedAPI(t *testing.T, packages []string) (a api, aliases map[string]string) {
	t.Helper()
	imports := exportData(t, packages)
	a, aliases = api{}, map[string]string{}
	for _, p := range packages {
		pkg, err := imports.Import(path.Join(modulePath, p))
		require.NoError(t, err)
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				a.object(o, aliases)
			}
		}
	}
	return a, aliases
}

func (a api) object(o types.Object, aliases map[string]string) {
	name := qualified(o.Pkg()) + "." + o.Name()
	switch o := o.(type) {
	case *types.Const:
		a.add("const %s %s", name, typeText(o.Type()))
	case *types.Var:
		a.add("var %s %s", name, typeText(o.Type()))
	case *types.Func:
		a.add("func %s%s", name, typeText(o.Type()))
	case *types.TypeName:
		named, ok := types.Unalias(o.Type()).(*types.Named)
		if o.IsAlias() {
			aliases[name] = typeText(o.Type())
			a.add("type %s = %s", name, aliases[name])
		}
		if ok {
			a.named(named)
		}
	}
}

// named adds a type with its fields and methods; an alias adds the type that it stands for.
func (a api) named(n *types.Named) {
	if n.Obj().Pkg() == nil || !strings.HasPrefix(n.Obj().Pkg().Path(), modulePath) {
		return
	}
	name := typeText(n.Origin())
	switch u := n.Underlying().(type) {
	case *types.Struct:
		a.add("type %s struct", name)
		// An unexported field can break the programs that use == on the type, or use it as a map key.
		if types.Comparable(n) {
			a.add("type %s comparable", name)
		}
	case *types.Interface:
		a.add("type %s interface", name)
	default:
		a.add("type %s %s", name, typeText(u))
	}
	if s, ok := n.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Exported() {
				a.add("field %s.%s %s", name, f.Name(), typeText(f.Type()))
			}
		}
	}
	// The methods of the pointer include those of embedded types.
	var receiver types.Type = n
	if !types.IsInterface(n) {
		receiver = types.NewPointer(n)
	}
	values := types.NewMethodSet(n)
	for m := range types.NewMethodSet(receiver).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		of := name
		if values.Lookup(m.Obj().Pkg(), m.Obj().Name()) == nil {
			of = "(*" + name + ")"
		}
		a.add("method %s.%s%s", of, m.Obj().Name(), typeText(m.Type()))
	}
}

func qualified(p *types.Package) string { return strings.TrimPrefix(p.Path(), modulePath+"/") }

// typeText writes a type without the names of parameters, and without aliases.
func typeText(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Signature:
		return "(" + tupleText(t.Params(), t.Variadic()) + ") (" + tupleText(t.Results(), false) + ")"
	case *types.Pointer:
		return "*" + typeText(t.Elem())
	case *types.Slice:
		return "[]" + typeText(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), typeText(t.Elem()))
	case *types.Map:
		return "map[" + typeText(t.Key()) + "]" + typeText(t.Elem())
	case *types.Named:
		text := t.Obj().Name()
		if t.Obj().Pkg() != nil {
			text = qualified(t.Obj().Pkg()) + "." + text
		}
		var args []string
		for arg := range t.TypeArgs().Types() {
			args = append(args, typeText(arg))
		}
		if len(args) > 0 {
			text += "[" + strings.Join(args, ", ") + "]"
		}
		return text
	case *types.Interface:
		if t.Empty() {
			return "any" // Releases of Go differ in how they print it.
		}
		return types.TypeString(t, qualified)
	default:
		return types.TypeString(t, qualified)
	}
}

func tupleText(tuple *types.Tuple, variadic bool) string {
	var out []string
	for v := range tuple.Variables() {
		out = append(out, typeText(v.Type()))
	}
	if variadic {
		out[len(out)-1] = "..." + strings.TrimPrefix(out[len(out)-1], "[]")
	}
	return strings.Join(out, ", ")
}

// typeName matches the names of types in a line of an API.
var typeName = regexp.MustCompile(`[a-z][a-z0-9_./-]*\.[A-Z]\w*`)

// lost are the released lines missing from the current API. A renamed type is still there if the
// old name is an alias of it.
func (a api) lost(released []string, aliases map[string]string) []string {
	var out []string
	for _, line := range released {
		now := typeName.ReplaceAllStringFunc(line, func(name string) string {
			if today, ok := aliases[name]; ok && !strings.HasPrefix(line, "type "+name+" = ") {
				return today
			}
			return name
		})
		if !a[line] && !a[now] {
			out = append(out, line)
		}
	}
	return out
}

// Programs that import a released package compile with every later release: its exported names and
// types are still there. Additions are allowed.
func TestExportedNamesOfReleasedPackagesStay(t *testing.T) {
	today, aliases := exportedAPI(t, releasedPackages)
	if *rewriteAPI {
		text := strings.Join(slices.Sorted(maps.Keys(today)), "\n") + "\n"
		require.NoError(t, os.WriteFile(releasedAPI, []byte(text), 0o644))
	}
	content, err := os.ReadFile(releasedAPI)
	require.NoError(t, err)
	lost := today.lost(strings.Split(strings.TrimSpace(string(content)), "\n"), aliases)
	require.Empty(t, lost, "released programs use these names, and they are gone or have another type. Keep them: "+
		"`type Old = New` for a renamed type, a function or method that calls the new one, a new function for new parameters")
}

// The test above can fail, and allows compatible changes.
func TestLostNamesAreFoundAndAliasesAllowed(t *testing.T) {
	today := api{}
	for _, line := range []string{
		"type p.New struct", "field p.New.X int", "type p.Old = p.New", "func p.F(p.New) (error)", "method (*p.New).M() ()",
	} {
		today.add("%s", line)
	}
	aliases := map[string]string{"p.Old": "p.New"}
	require.Empty(t, today.lost([]string{
		"type p.Old struct", "field p.Old.X int", "func p.F(p.Old) (error)", "method (*p.Old).M() ()", "type p.New struct",
	}, aliases))
	gone := []string{"field p.Old.Y int", "field p.New.X string", "func p.F(p.Old, int) (error)", "func p.G() ()", "type p.Older struct"}
	require.Equal(t, gone, today.lost(gone, aliases))
}
