package overlay

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// writeTree writes files to a new directory, and returns an overlay for it.
func writeTree(t *testing.T, files map[string]string) *Overlay {
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	o, err := New(root)
	require.NoError(t, err)
	return o
}

// Goal: an edit survives changes that leave the tokens of its function alone. Method: one edit, and
// several layouts of the same package.
func TestEditsSurviveRefactoring(t *testing.T) {
	edit := Edit{Package: "p", Func: "T.f", Old: "g(a, b)\nreturn a", New: "return b // the bug"}
	for name, files := range map[string]map[string]string{
		"as written": {"p/a.go": "package p\nfunc (T) f() int {\n\tg(a, b)\n\treturn a\n}"},
		"wrapped, with comments": {
			"p/a.go": "package p\nfunc (T) f() int {\n\tg( // why\n\t\ta,\n\t\tb,\n\t)\n\n\t/* g(a, b) return a */\n\treturn a }",
		},
		"moved, with a generic pointer receiver": {
			"p/a.go": "package p", "p/b.go": "package p\nfunc (t *T[K]) f() int {\n\tg(a, b)\n\treturn a\n}",
		},
		"beside the same code elsewhere": {
			"p/a.go":      "package p\nfunc f() int {\n\tg(a, b)\n\treturn a\n}\nfunc (T) f() int {\n\tg(a, b)\n\treturn a\n}",
			"p/0_test.go": "package p\nfunc (T) f() {}",
			"p/0.go":      "//go:build never\n\npackage p\nfunc (T) f() {}",
		},
	} {
		variants, err := writeTree(t, files).variants("X-1", []Edit{edit})
		require.NoError(t, err, name)
		require.Len(t, variants, 1, name)
		require.Equal(t, "T.f", variants[0].of.name, name)
		require.True(t, sameTokens(variants[0].body, "{ return b }"), "%s: %s", name, variants[0].body)
	}
}

// Goal: only whole tokens match, and a comma counts unless a line break requires it. Method: pairs
// of code and pattern.
func TestOccurrences(t *testing.T) {
	for _, c := range []struct {
		code, pattern string
		want          []string
	}{
		{"index <= lastIndex", "index <", nil},
		{"lastIndex + Index", "Index", []string{"Index"}},
		{`log("a < b")`, "a < b", nil},
		{"a<b || a <\n b", "a < b", []string{"a<b", "a <\n b"}},
		{"f(a, b)", "f(\na,\nb,\n)", []string{"f(a, b)"}},
		{"f(\na,\nb,\n)", "b,", []string{"b,"}},
		{"f(a, b)", "a b", nil},
		{"if x := f(); x {", "; x", []string{"; x"}},
		{"f(a", "f(a)", nil},
	} {
		pattern, err := scan(c.pattern)
		require.NoError(t, err)
		var got []string
		for _, s := range find(c.code, pattern) {
			got = append(got, c.code[s.start:s.end])
		}
		require.Equal(t, c.want, got, "%q in %q", c.pattern, c.code)
	}
}

// Goal: a bug whose edits do not apply is an error that says what to do, and adds nothing. Method:
// each mistake, after an edit that applies.
func TestEditsThatDoNotApply(t *testing.T) {
	o := writeTree(t, map[string]string{"p/a.go": "package p\nfunc f() { a(); a(); b() }\nfunc g() { c() }\nfunc h() { d() }"})
	good := Edit{Package: "p", Func: "h", Old: "d()", New: "e()"}
	for want, bad := range map[string]Edit{
		`edit 2: cannot read package "q"`:           {Package: "q", Func: "f", Old: "b()"},
		`has no function "e": the old code is in g`: {Package: "p", Func: "e", Old: "c()"},
		"does not occur in f: the old code is in g": {Package: "p", Func: "f", Old: "c()"},
		"does not occur in f: the code has changed": {Package: "p", Func: "f", Old: "z()"},
		"occurs 2 times in f":                       {Package: "p", Func: "f", Old: "a()"},
		"old contains no code":                      {Package: "p", Func: "f", Old: "// b()"},
		"old does not consist of whole Go tokens":   {Package: "p", Func: "f", Old: `"b`},
		"new does not consist of whole Go tokens":   {Package: "p", Func: "f", Old: "b()", New: `"b`},
		"the body of f is not valid Go":             {Package: "p", Func: "f", Old: "b()", New: "b("},
		"the edits do not change f":                 {Package: "p", Func: "f", Old: "b()", New: "b( /* no bug */ )"},
		"does not occur in g":                       {Package: "p", Func: "g", Old: "func g()", New: "func g(x int)"},
	} {
		require.ErrorContains(t, o.Add("X-1", []Edit{good, bad}), want)
	}
	require.ErrorContains(t, o.Add("X 1", []Edit{good}), "letters, digits and hyphens")
	require.Empty(t, o.Files())
}
