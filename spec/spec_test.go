package spec_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/lang"
	"github.com/holdfastdb/holdfast/spec/proof"
)

// implementation are the packages that take the steps.
var implementation = []string{"../raft", "../kv/node", "../kv/node/front", "../kv/replica", "../kv/txn", "../kv/machine", "../kv/client/core"}

func specifications() []*lang.Spec { return []*lang.Spec{spec.Raft(), spec.Partition(), spec.Commit()} }

func read(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// declarations returns the names in the implementation, as Type.method and package.Name.
func declarations(t *testing.T) map[string]bool {
	names := map[string]bool{}
	for _, dir := range implementation {
		paths, err := filepath.Glob(dir + "/*.go")
		require.NoError(t, err)
		for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			ast.Inspect(file, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.TypeSpec:
					names[file.Name.Name+"."+n.Name.Name] = true
				case *ast.FuncDecl:
					names[ownerOf(file, n)+"."+n.Name.Name] = true
				}
				return true
			})
		}
	}
	return names
}

// ownerOf returns the receiver type of a method, and the package of a function.
func ownerOf(file *ast.File, f *ast.FuncDecl) string {
	if f.Recv == nil {
		return file.Name.Name
	}
	receiver := f.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	return fmt.Sprint(receiver)
}

// goNames returns the qualified Go names in a text.
func goNames(text string) []string {
	return slices.DeleteFunc(regexp.MustCompile(`\b[A-Za-z]\w+\.[A-Za-z]\w+`).FindAllString(text, -1), func(name string) bool {
		return slices.Contains([]string{".go", ".md", ".spec"}, filepath.Ext(name))
	})
}

// Goal: a reader finds the code of each step, also after functions were renamed. Method: the
// comment before a step must name a Go function, and all names in a specification must exist.
func TestStepsNameTheirGoFunctions(t *testing.T) {
	declared := declarations(t)
	for _, s := range specifications() {
		text := read(t, s.Name)
		for _, name := range goNames(text) {
			require.True(t, declared[name], "%s names %s, which does not exist: follow the code", s.Name, name)
		}
		for _, step := range s.OwnSteps() {
			comment := regexp.MustCompile(`(?m)(?:^;.*\n)+\(step ` + step.Name + ` `).FindString(text)
			require.NotEmpty(t, goNames(comment), "%s: the comment of %s names no Go function", s.Name, step.Name)
		}
		for number, line := range strings.Split(text, "\n") {
			require.LessOrEqual(t, utf8.RuneCountInString(line), 100, "%s:%d is too long", s.Name, number+1)
		}
	}
}

// Goal: the numbered invariants that the specifications and their page cite exist.
func TestCitedInvariantsExist(t *testing.T) {
	contracts := ""
	for _, dir := range implementation {
		contracts += read(t, dir+"/doc.go")
	}
	for _, path := range []string{"raft.spec", "partition.spec", "commit.spec", page} {
		for _, id := range regexp.MustCompile(`\b(?:RAFT|REP|NODE|TPC|MACH|CORE)-\d+\b`).FindAllString(read(t, path), -1) {
			require.Regexp(t, `(?m)^//\s+`+id+` `, contracts, "%s cites %s", path, id)
		}
	}
}

const page = "../docs/internals/verification.md"

// Goal: the page claims what the specifications have: their sizes, each theorem, and only guards
// that exist.
func TestThePageDescribesTheSpecifications(t *testing.T) {
	text := read(t, page)
	rules := map[string]bool{}
	for _, s := range specifications() {
		guards, theorems := 0, 0
		for _, step := range s.OwnSteps() {
			for _, guard := range step.Guards {
				guards++
				rules[step.Name+"/"+guard.Name] = true
			}
		}
		for _, lemma := range s.Lemmas {
			if lemma.Theorem {
				theorems++
				require.Contains(t, text, "| `"+lemma.Name+"` |")
			}
		}
		require.Contains(t, text, fmt.Sprintf("/%s) | %d | %d | %d | %d | %d | %d |",
			s.Name, len(s.OwnSteps()), guards, len(s.OwnAxioms()), len(s.Invariants), theorems, len(proof.Goals(s))))
	}
	cited := regexp.MustCompile("[`/]([A-Z]\\w+/[a-z-]+)`").FindAllStringSubmatch(text, -1)
	require.NotEmpty(t, cited)
	for _, rule := range cited {
		require.True(t, rules[rule[1]] || strings.HasPrefix(rule[1], "State/"), "there is no guard %s", rule[1])
	}
}

// Goal: a fingerprint, or a counter of steps, belongs to one specification.
func TestNamesOfStepsAreUnique(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range specifications() {
		for _, step := range s.OwnSteps() {
			require.False(t, seen[step.Name], step.Name)
			seen[step.Name] = true
		}
	}
}

// Goal: the page lists exactly the guards that the specifications mark as assumed.
func TestThePageListsTheAssumedGuards(t *testing.T) {
	var assumed, listed []string
	for _, s := range specifications() {
		for _, step := range s.OwnSteps() {
			for _, guard := range step.Assumed {
				assumed = append(assumed, step.Name+"/"+guard.Name)
			}
		}
	}
	_, section, _ := strings.Cut(read(t, page), "\n## Assumed guards\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, rule := range regexp.MustCompile("`([A-Z]\\w+/[a-z-]+)`").FindAllStringSubmatch(section, -1) {
		listed = append(listed, rule[1])
	}
	require.NotEmpty(t, assumed)
	require.ElementsMatch(t, assumed, listed)
}
