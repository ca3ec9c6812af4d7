package lang_test

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec/lang"
)

const base = prelude + `(theorem published () (>= count 0)) (step Count () (use same 1) (ensure e true) (set count (+ count 1)))`

func load(text string) (*lang.Spec, error) {
	files := fstest.MapFS{
		"dir/top.spec":    {Data: []byte(text)},
		"dir/base.spec":   {Data: []byte(base)},
		"dir/loop.spec":   {Data: []byte("(import top.spec)")},
		"dir/broken.spec": {Data: []byte("\n\n(sort)")},
	}
	return lang.Load("dir/top.spec", files.ReadFile)
}

// Goal: an importing text has the state, the steps and the theorems of its base, but not its proof.
func TestImportOffersStateStepsAndTheorems(t *testing.T) {
	s, err := load(`(import base.spec) (var copied () Int 0) (invariant positive (>= copied 0))
		(lemma same () true) (step Copy ((n Node)) (use published) (set copied count))`)
	require.NoError(t, err)
	require.Len(t, s.Invariants, 1)
	require.Len(t, s.Lemmas, 1)
	require.Equal(t, "Count", s.Steps[0].Name)
	require.Empty(t, s.Steps[0].Uses)
	require.Empty(t, s.Steps[0].Ensures)
	require.Len(t, s.Base.Steps[0].Ensures, 1)
	require.Equal(t, s.Steps[1:], s.OwnSteps())
	require.Same(t, s.Base.Lemmas[1], s.OwnSteps()[0].Uses[0].Lemma)
}

// Goal: an import cannot make a theorem of the base false, or reach past it (LANG-6, LANG-7).
func TestImportRejectsMistakes(t *testing.T) {
	for text, message := range map[string]string{
		"(import base.spec) (step S () (set count 0))":            "only the steps of dir/base.spec may set count",
		"(import base.spec) (step S () (set (seen none 1) true))": "only the steps of dir/base.spec may set seen",
		"(import base.spec) (step S () (use same 1))":             "same is only a lemma of dir/base.spec",
		"(import base.spec) (invariant i (from positive) true)":   `"positive" is not an invariant`,
		"(import base.spec) (var count () Int 0)":                 "count is already declared on line 1",
		"(import base.spec) (step Count ())":                      "Count is already declared",
		"(import base.spec) (step S () (guard g (seen none 1)))":  "depends on the ghost seen",
		"(import base.spec) (import base.spec)":                   "at most one import",
		"(sort A) (import base.spec)":                             "must be its first declaration",
		"(import)":                                                "expected (import FILE)",
		"(import (base.spec))":                                    "expected (import FILE)",
		"(import ../base.spec)":                                   "in the same directory",
		"(import missing.spec)":                                   "cannot import dir/missing.spec",
		"(import broken.spec)":                                    "dir/broken.spec:3: ",
		"(import top.spec)":                                       "circular",
		"(import loop.spec)":                                      "circular",
	} {
		_, err := load(text)
		require.ErrorContains(t, err, "dir/top.spec:1: ", text)
		require.ErrorContains(t, err, message, text)
	}
}
