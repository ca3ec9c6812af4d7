package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const modulePath = "github.com/holdfastdb/holdfast"

// moduleRoot is the directory from which the tests name all files. They must not change to it in
// TestMain: `go test` would miss which files they read, and reuse its result after a change.
const moduleRoot = "../.."

var moduleFiles = os.DirFS(moduleRoot)

// source is one parsed Go file.
type source struct {
	path      string // slash-separated, from the module root
	dir       string // "." for the module root
	test      bool
	generated bool
	lines     []string
	fset      *token.FileSet
	file      *ast.File
}

// finding is one place where a rule is broken.
type finding struct {
	where string // a file, file:line or directory
	what  string
}

// rule is a claim about every source file. check returns where it is broken.
type rule struct {
	name  string
	why   string // the reason and the way out, shown with the findings
	check func(s source) []finding
}

func parseSource(t *testing.T, name, content string) source {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, content, parser.ParseComments|parser.SkipObjectResolution)
	require.NoError(t, err)
	return source{
		path:      name,
		dir:       path.Dir(name),
		test:      strings.HasSuffix(name, "_test.go"),
		generated: ast.IsGenerated(file) && strings.HasSuffix(name, ".pb.go"),
		lines:     strings.Split(strings.TrimSuffix(content, "\n"), "\n"),
		fset:      fset,
		file:      file,
	}
}

func (s source) line(pos token.Pos) int { return s.fset.Position(pos).Line }

func (s source) found(pos token.Pos, format string, args ...any) finding {
	return finding{fmt.Sprintf("%s:%d", s.path, s.line(pos)), fmt.Sprintf(format, args...)}
}

// importPath is the path of an import; packages of this module begin at its root.
func importPath(spec *ast.ImportSpec) string {
	p, _ := strconv.Unquote(spec.Path.Value) // the parser checks it
	return strings.TrimPrefix(p, modulePath+"/")
}

// loadTree parses every Go file of the module, also in directories that the go command leaves out
// for a leading underscore. It skips test data and the output of runs.
func loadTree(t *testing.T) []source {
	t.Helper()
	var tree []source
	require.NoError(t, fs.WalkDir(moduleFiles, ".", func(name string, d fs.DirEntry, err error) error {
		base := path.Base(name)
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (base[0] == '.' || base == "testdata" || base == "holdfast-data" || name == "runs"):
			return fs.SkipDir
		case !d.IsDir() && path.Ext(name) == ".go":
			content, err := fs.ReadFile(moduleFiles, name)
			require.NoError(t, err)
			tree = append(tree, parseSource(t, name, string(content)))
		}
		return nil
	}))
	require.Greater(t, len(tree), 4, "the walk found next to nothing, not even this directory's tests")
	return tree
}

// breaches runs one rule over the sources that people write.
func breaches(r rule, tree ...source) []finding {
	var out []finding
	for _, s := range tree {
		if !s.generated {
			out = append(out, r.check(s)...)
		}
	}
	return out
}

// requireNone fails the test with every finding and what to do.
func requireNone(t *testing.T, found []finding, why string) {
	t.Helper()
	var b strings.Builder
	for _, f := range found {
		fmt.Fprintf(&b, "\n  %s: %s", f.where, f.what)
	}
	require.Empty(t, found, "%d places:%s\n%s", len(found), &b, why)
}

// requireRulesKept holds the whole tree to the rules.
func requireRulesKept(t *testing.T, rules []rule) {
	t.Helper()
	tree := loadTree(t)
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) { requireNone(t, breaches(r, tree...), r.why) })
	}
}

// requireRulesBite shows that each rule can fail: wrong has files, by the name of a rule, that
// break that rule and no other; right has files that break none.
func requireRulesBite(t *testing.T, rules []rule, wrong map[string][]fakeFile, right []fakeFile) {
	t.Helper()
	wrong[""] = right
	for _, r := range rules {
		require.NotEmpty(t, wrong[r.name], "no file here shows that rule %q can fail: add one", r.name)
		for name, files := range wrong {
			for _, f := range files {
				got := breaches(r, parseSource(t, f.path, f.code))
				require.Equal(t, r.name == name, len(got) > 0, "rule %q and the file for %q: %s\n%s", r.name, name, f.path, f.code)
			}
		}
	}
}

// fakeFile is a file that exists in a test only.
type fakeFile struct{ path, code string }
