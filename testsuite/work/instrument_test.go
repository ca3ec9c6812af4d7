package work_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// counted matches the files whose work is counted, below kv.
var counted = []string{
	"keyspace/*.go", "machine/*.go", "ordered/*.go", "kvop/*.go", "txn/*.go", "txn/reserve/*.go", "node/front/*.go",
	"client/*.go", "client/core/*.go", "service/*.go", "grpcio/store/*.go", "redis/*.go", "lua/*.go", "etcd/*.go",
	"etcd/stream/*.go", "watch/*.go",
}

// instrumentedVariable is set in the process that has the counters.
const instrumentedVariable = "HOLDFAST_INSTRUMENTED"

// runInstrumented runs the calling test in a program that counts its steps. It passes on a choice
// of subtests.
func runInstrumented(t *testing.T) {
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	if planted := os.Getenv("HOLDFAST_MUTANT_OVERLAY"); planted != "" {
		text, err := os.ReadFile(planted)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &overlay))
	}
	root, err := filepath.Abs("../../kv")
	require.NoError(t, err)
	dir := t.TempDir()
	for i, pattern := range counted {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, files, pattern)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			source := instrument(t, cmp.Or(overlay.Replace[file], file))
			overlay.Replace[file] = filepath.Join(dir, fmt.Sprint(i, filepath.Base(file)))
			require.NoError(t, os.WriteFile(overlay.Replace[file], source, 0o600))
		}
	}
	text, err := json.Marshal(overlay)
	require.NoError(t, err)
	list := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(list, text, 0o600))
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	cmd := exec.CommandContext(t.Context(), "go", "test", "-v", "-failfast", "-vet=off", "-overlay", list, "-run", t.Name()+"/"+subtests)
	cmd.Env = append(os.Environ(), instrumentedVariable+"=1")
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	require.NoError(t, err)
}

// instrument returns the source of a file with a counter at the start of each loop and function.
func instrument(t *testing.T, file string) []byte {
	source, err := os.ReadFile(file)
	require.NoError(t, err)
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	require.NoError(t, err)
	var braces []token.Pos
	for n := range ast.Preorder(parsed) {
		switch n := n.(type) {
		case *ast.ForStmt:
			braces = append(braces, n.Body.Lbrace)
		case *ast.RangeStmt:
			braces = append(braces, n.Body.Lbrace)
		case *ast.FuncLit:
			braces = append(braces, n.Body.Lbrace)
		case *ast.FuncDecl:
			braces = append(braces, n.Body.Lbrace)
		}
	}
	insert := func(at token.Pos, text string) {
		source = slices.Insert(source, int(at-parsed.FileStart), []byte(text)...)
	}
	slices.Sort(braces)
	for _, at := range slices.Backward(braces) {
		insert(at+1, "countedWork.Steps.Add(1);")
	}
	if len(braces) > 0 {
		insert(parsed.Name.End(), `; import countedWork "github.com/holdfastdb/holdfast/testsuite/work"`)
	}
	return source
}
