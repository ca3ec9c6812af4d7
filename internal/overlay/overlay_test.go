package overlay

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// library has a function for each shape of signature that a switch must pass on.
const library = `package lib

import "runtime"

type Box[T any] struct{ V T }

var Initial = Sum(1, 1)

func Sum(first int, rest ...int) int {
	for _, n := range rest {
		first += n
	}
	return first
}

func (b *Box[T]) Set(v T) { b.V = v }

func (Box[T]) Name(int, string) string { return "box" }

func Zero[T any](_ int, _ ...int) (zero T) { return zero }

func Recovered() (text string) {
	defer func() { text += recover().(string) }()
	text, more := "re", "covered"
	panic(more)
}

func Line() int {
	_, _, line, _ := runtime.Caller(0)
	return line
}
`

const program = `package main

import (
	"fmt"

	"example.com/tree/lib"
)

func main() {
	var b lib.Box[int]
	b.Set(7)
	fmt.Print(lib.Initial, lib.Sum(1, 2, 3), b.V, " ", b.Name(0, ""), " ", lib.Zero[int](1), " ", lib.Recovered(), " ", lib.Line())
}
`

func newTree(t *testing.T) *Overlay {
	return writeTree(t, map[string]string{"go.mod": "module example.com/tree\n\ngo 1.26\n", "lib/lib.go": library, "main.go": program})
}

// goBuild builds the program of a tree with its overlay.
func goBuild(t *testing.T, o *Overlay) (binary string, err error) {
	dir := t.TempDir()
	compiler, err := NewCompiler(o.Root(), dir, o.Files())
	require.NoError(t, err)
	binary = filepath.Join(dir, "program.exe")
	return binary, compiler.BuildCommand(t.Context(), ".", binary)
}

// Goal: one program has all bugs; each switch turns on the edits of its bug and no others, and
// without a switch the program behaves like the original. Method: build a small module, by way of a
// symbolic link where there are any, and run it with each switch.
func TestEachSwitchTurnsOnItsBug(t *testing.T) {
	o := newTree(t)
	if link := filepath.Join(t.TempDir(), "link"); os.Symlink(o.Root(), link) == nil {
		var err error
		o, err = New(link)
		require.NoError(t, err)
	}
	edit := func(fn, old, replacement string, imports ...string) Edit {
		return Edit{Package: "lib", Func: fn, Old: old, New: replacement, Imports: imports}
	}
	bugs := []struct {
		id, want string
		edits    []Edit
	}{
		{"SUM-1", "0 -4 7 box 0 recovered 29", []Edit{edit("Sum", "+=", "-=")}},
		{"SUM-1b", "11 16 7 box 0 recovered 29", []Edit{edit("Sum", "+=", "*="), edit("Sum", "return first", "return first + 10")}},
		{"BOX-1", "2 6 0 BOX 0 recovered 29", []Edit{
			edit("Box.Set", "b.V = v", ""), edit("Box.Name", `"box"`, `strings.ToUpper("box")`, "strings", "runtime"),
		}},
		{"BOX-2", "2 6 7 boxbox 0 recovered 29", []Edit{edit("Box.Name", `"box"`, `strings.Repeat("box", 2)`, "strings")}},
		{"ZERO-1", "2 6 7 box 1 recovered 29", []Edit{edit("Zero", "return zero", "return any(1).(T)")}},
		{"DEFER-1", "2 6 7 box 0 uncovered 29", []Edit{edit("Recovered", `"re"`, `"un"`)}},
	}
	want := map[string]string{"": "2 6 7 box 0 recovered 29", "OTHER-1": "2 6 7 box 0 recovered 29"}
	for _, bug := range bugs {
		require.NoError(t, o.Add(bug.id, bug.edits))
		want[bug.id] = bug.want
	}
	binary, err := goBuild(t, o)
	require.NoError(t, err)
	for id, text := range want {
		cmd := exec.CommandContext(t.Context(), binary)
		cmd.Env = append(os.Environ(), SwitchVariable+"="+id)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Equal(t, text, string(out), id)
	}
	original, err := os.ReadFile(filepath.Join(o.Root(), "lib", "lib.go"))
	require.NoError(t, err)
	require.Equal(t, library, string(original))
}

// Goal: a compile error names the bug that causes it. Method: an edit that uses an unknown name.
func TestCompileErrorsNameTheBug(t *testing.T) {
	o := newTree(t)
	require.NoError(t, o.Add("SUM-1", []Edit{{Package: "lib", Func: "Sum", Old: "+=", New: "-="}}))
	require.NoError(t, o.Add("SUM-2", []Edit{{Package: "lib", Func: "Sum", Old: "return first", New: "return missing"}}))
	_, err := goBuild(t, o)
	require.ErrorContains(t, err, "lib.go[SUM-2]:13: undefined: missing")
	require.ErrorContains(t, err, "is in the edits of that mutant")
	require.NotContains(t, err.Error(), "SUM-1")
}
