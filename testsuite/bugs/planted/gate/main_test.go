package main

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/overlay"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
)

const (
	add = "func Add(a, b int) int { return a + b }\n"
	neg = "func (T) Neg(a int) int { return -a }\n"
	own = "testsuite/bugs/planted/"
)

func source(functions string) string { return "package p\ntype T struct{}\n" + functions }

func bugs() []planted.Mutant {
	sum := overlay.Edit{Package: "p", Func: "Add", Old: "+", New: "-"}
	sign := overlay.Edit{Package: "p", Func: "T.Neg", Old: "-a", New: "a"}
	return []planted.Mutant{
		{ID: "ADD", Edits: []overlay.Edit{sum}},
		{ID: "NEG", Edits: []overlay.Edit{sign}},
		{ID: "BOTH", Edits: []overlay.Edit{sum, sign}, SharedPlan: "NEG"},
	}
}

// tree writes a small source tree, in which the given files are added or replaced.
func tree(t *testing.T, changes map[string]string) string {
	texts := map[string]string{
		"p/a.go":                   source(add + neg),
		own + "catalogue/ADD.yaml": "id: ADD",
		own + "plans/NEG.json":     "{}",
	}
	maps.Copy(texts, changes)
	files := fstest.MapFS{}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, files))
	return root
}

func TestOnlyBugsWhoseFunctionsOrFilesDifferAreSelected(t *testing.T) {
	base := tree(t, nil)
	require.NoError(t, os.Rename(filepath.Join(base, own), filepath.Join(base, "testsuite", "elsewhere")))
	for name, c := range map[string]struct {
		changes map[string]string
		want    []string
	}{
		"nothing":          {nil, nil},
		"another function": {map[string]string{"p/a.go": source(add + neg + "func Other() {}")}, nil},
		"a move":           {map[string]string{"p/a.go": source(add), "p/b.go": "package p\n" + neg}, nil},
		"a comment":        {map[string]string{"p/a.go": source(neg + "func Add(a, b int) int {\n// why\nreturn a + b\n}")}, nil},
		"a body":           {map[string]string{"p/a.go": source(neg + "func Add(a, b int) int { return b + a }")}, []string{"ADD", "BOTH"}},
		"a signature":      {map[string]string{"p/a.go": source(add + "func (T) Neg(a int8) int8 { return -a }")}, []string{"NEG", "BOTH"}},
		"a lost function":  {map[string]string{"p/a.go": source(add)}, []string{"NEG", "BOTH"}},
		"the catalogue":    {map[string]string{own + "catalogue/ADD.yaml": "id: ADD\nquick: true"}, []string{"ADD"}},
		"a shared plan":    {map[string]string{own + "plans/NEG.json": `{"seed": 2}`}, []string{"NEG", "BOTH"}},
		"a new plan":       {map[string]string{own + "plans/specification/ADD.json": "{}"}, []string{"ADD"}},
	} {
		ids, err := changed(tree(t, c.changes), base, bugs())
		require.NoError(t, err, name)
		require.Equal(t, c.want, ids, name)
	}
}
