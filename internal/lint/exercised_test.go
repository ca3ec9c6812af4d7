package lint

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// testbedCallers are the packages whose calls of the Go client every in-process run may execute:
// the workloads, the activities, and the front ends of a node. TestChaosInProcess requires that the
// runs use each method and command of those front ends.
var testbedCallers = []string{
	"testsuite/clients", "testsuite/inprocess", "testsuite/inprocess/activity/connections", "testsuite/inprocess/activity/etcdapi",
	"testsuite/inprocess/activity/operations", "testsuite/inprocess/activity/permissions", "kv/service", "kv/etcd", "kv/redis", "kv/server",
}

// Goal: no exported function or method of the Go client is outside the randomized runs.
func TestTheTestbedCallsAllOfTheGoClient(t *testing.T) {
	t.Parallel()
	imports := exportData(t, testbedCallers)
	client, err := imports.Import(path.Join(modulePath, "kv/client"))
	require.NoError(t, err)
	unused := map[string]bool{}
	for _, name := range client.Scope().Names() {
		switch o := client.Scope().Lookup(name).(type) {
		case *types.Func:
			unused[o.FullName()] = o.Exported()
		case *types.TypeName:
			if named, ok := o.Type().(*types.Named); ok && o.Exported() && name != "Error" { // package errors calls its methods
				for m := range named.Methods() {
					unused[m.FullName()] = m.Exported()
				}
			}
		}
	}
	delete(unused, "(*"+client.Path()+".Client).Endpoint") // it only names an address for people
	for _, dir := range testbedCallers {
		for _, o := range objectsUsedIn(t, imports, dir) {
			if f, ok := o.(*types.Func); ok {
				unused[f.FullName()] = false
			}
		}
	}
	maps.DeleteFunc(unused, func(_ string, is bool) bool { return !is })
	require.Empty(t, slices.Sorted(maps.Keys(unused)), "call these in a workload of testsuite/clients, and check their results")
}

// objectsUsedIn returns what the identifiers of a package refer to, without its tests.
func objectsUsedIn(t *testing.T, imports types.Importer, dir string) map[*ast.Ident]types.Object {
	p, err := build.ImportDir(filepath.Join(moduleRoot, dir), 0)
	require.NoError(t, err)
	fset, info := token.NewFileSet(), &types.Info{Uses: map[*ast.Ident]types.Object{}}
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		files = append(files, file)
	}
	_, err = (&types.Config{Importer: imports}).Check(path.Join(modulePath, dir), fset, files, info)
	require.NoError(t, err)
	return info.Uses
}
