package lint

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

const (
	maxFileLines = 600
	// maxComment is the column at which comment lines end.
	maxComment = 100
)

// vagueNames say nothing about what is inside.
var vagueNames = []string{"util", "utils", "helper", "helpers", "common", "misc"}

// leftovers are marks of work that was put off.
var leftovers = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X)\b`)

var tidyRules = []rule{
	{
		name: "small-files",
		why:  "a file holds one idea and can be read in one sitting: split it by idea, and name each file after its own",
		check: func(s source) []finding {
			if len(s.lines) <= maxFileLines {
				return nil
			}
			return []finding{{s.path, fmt.Sprintf("has %d lines, more than %d", len(s.lines), maxFileLines)}}
		},
	},
	{
		name:  "telling-names",
		why:   "a name like utils collects whatever has no home, and nobody finds it there: name files and packages after what they do",
		check: vague,
	},
	{
		name:  "nothing-put-off",
		why:   "who plans the work reads no notes in the code: do it now, or open an issue and delete the note",
		check: comments(func(_, text string) string { return leftovers.FindString(text) }),
	},
	{
		name: "narrow-comments",
		why:  "long lines are hard to read: wrap the comment",
		check: comments(func(line, text string) string {
			if !strings.HasPrefix(text, "//") || strings.HasPrefix(text, "//go:") || strings.TrimSpace(line) != text || utf8.RuneCountInString(line) <= maxComment {
				return ""
			}
			return fmt.Sprintf("a line beyond column %d", maxComment)
		}),
	},
	{
		name:  "plain-if-headers",
		why:   "a reader takes the header for a part of the condition, and misses its effect: put the statement on a line of its own",
		check: unrelatedIfHeaders,
	},
	{
		name: "package-comment-in-doc.go",
		why:  "two places that introduce a package drift apart: move the comment into doc.go, or put an empty line between it and the package clause",
		check: func(s source) []finding {
			if s.file.Doc == nil || path.Base(s.path) == "doc.go" {
				return nil
			}
			return []finding{s.found(s.file.Doc.Pos(), "has a package comment")}
		},
	},
}

// comments finds the comments in which bad finds something; line is the one on which the text
// begins.
func comments(bad func(line, text string) string) func(source) []finding {
	return func(s source) []finding {
		var out []finding
		for _, group := range s.file.Comments {
			for _, c := range group.List {
				if what := bad(s.lines[s.line(c.Pos())-1], c.Text); what != "" {
					out = append(out, s.found(c.Pos(), "has a comment with %s", what))
				}
			}
		}
		return out
	}
}

// unrelatedIfHeaders finds the if statements whose header has a statement that neither declares a
// variable nor assigns to something that the condition uses.
func unrelatedIfHeaders(s source) []finding {
	var out []finding
	for node := range ast.Preorder(s.file) {
		stmt, ok := node.(*ast.IfStmt)
		if !ok || stmt.Init == nil {
			continue
		}
		inCondition := func(e ast.Expr) bool { return mentions(stmt.Cond, e) }
		assignment, ok := stmt.Init.(*ast.AssignStmt)
		if !ok || assignment.Tok != token.DEFINE && !slices.ContainsFunc(assignment.Lhs, inCondition) {
			out = append(out, s.found(stmt.Pos(), "has an unrelated statement in the header of an if"))
		}
	}
	return out
}

// mentions reports whether an expression contains another one.
func mentions(whole, part ast.Expr) bool {
	for node := range ast.Preorder(whole) {
		if e, ok := node.(ast.Expr); ok && types.ExprString(e) == types.ExprString(part) {
			return true
		}
	}
	return false
}

// vague finds names that say nothing, in path and package name.
func vague(s source) []finding {
	file := strings.TrimSuffix(strings.TrimSuffix(path.Base(s.path), ".go"), "_test")
	elements := append(strings.Split(s.dir, "/"), file, strings.TrimSuffix(s.file.Name.Name, "_test"))
	for _, name := range elements {
		if slices.Contains(vagueNames, name) {
			return []finding{{s.path, fmt.Sprintf("is named %q", name)}}
		}
	}
	return nil
}

// undocumented finds directories with Go files but no proper doc.go.
func undocumented(tree []source) []finding {
	documented := make(map[string]bool)
	for _, s := range tree {
		isDoc := path.Base(s.path) == "doc.go" && s.file.Doc != nil
		documented[s.dir] = documented[s.dir] || isDoc && introduces(s)
	}
	var out []finding
	for _, dir := range slices.Sorted(maps.Keys(documented)) {
		if !documented[dir] {
			out = append(out, finding{dir, "has no doc.go with a package comment"})
		}
	}
	return out
}

// introduces reports whether a package comment starts the way go doc expects.
func introduces(s source) bool {
	first := "Package " + s.file.Name.Name + " "
	if s.file.Name.Name == "main" {
		first = "Command "
	}
	return strings.HasPrefix(s.file.Doc.Text(), first)
}

// Goal: the tree is as tidy as CONTRIBUTING.md promises (TREE-3). Method: hold every Go file to
// each rule, and every package to having a doc.go.
func TestSourceTreeIsTidy(t *testing.T) {
	requireRulesKept(t, tidyRules)
	requireNone(t, undocumented(loadTree(t)), `Whoever meets a package reads doc.go: what it is, its contract, its invariants by number.
Write one that starts with "// Package <name>" ("// Command <name>" for a program).`)
}

// Goal: no tidiness rule is a no-op, and each counts right to the line.
// Method: files one line beyond each limit, and files exactly at it.
func TestTidyRulesObjectToWhatTheyForbidAndNothingElse(t *testing.T) {
	mark := "// TO" + "DO: later\n"
	withIf := func(header string) fakeFile {
		return fakeFile{"raft/a.go", "package p\n\nfunc f() {\n\tif " + header + " {\n\t}\n}\n"}
	}
	requireRulesBite(t, tidyRules, map[string][]fakeFile{
		"plain-if-headers": {withIf("g(); ok"), withIf("n++; n > 1"), withIf("s.done = true; ok"), withIf("n = 1; done")},
		"small-files": {
			{"raft/a.go", "package p\n" + strings.Repeat("\n", maxFileLines)},
			{"raft/a_test.go", "package p\n" + strings.Repeat("\n", maxFileLines-1) + "var x int"},
		},
		"telling-names": {
			{"raft/utils.go", "package raft\n"},
			{"raft/helpers_test.go", "package raft\n"},
			{"kv/common/lock.go", "package lock\n"},
			{"kv/lock/lock.go", "package misc\n"},
		},
		"nothing-put-off":           {{"raft/a.go", "package p\n\n" + mark}, {"raft/a_test.go", "package p\n\n/* " + mark + "*/\n"}},
		"narrow-comments":           {{"raft/a.go", "package p\n\n// " + strings.Repeat("ä", maxComment-2) + "\n"}},
		"package-comment-in-doc.go": {{"raft/a.go", "// Package p is.\npackage p\n"}},
	}, []fakeFile{
		withIf("err := g(); err != nil"), withIf("s.n, err = g(); s.n > 1"),
		{"raft/a.go", "package p\n" + strings.Repeat("\n", maxFileLines-1)},
		{"raft/a.go", "package p\n\nvar mark = \"TO" + "DO\"\n"},
		{"raft/a.go", "// Licence.\n\npackage p\n"},
		{"raft/a.go", "package p\n\n// " + strings.Repeat("ä", maxComment-3) + "\n"},
		{"raft/doc.go", "// Package p is.\npackage p\n"},
		{"kv/kvpb/a.pb.go", "// Code generated by protoc-gen-go. DO NOT EDIT.\n\npackage p\n" + strings.Repeat("\n", maxFileLines)},
	})
}

// Goal: a package without a proper doc.go is found, whatever else it has.
// Method: directories with no doc.go, a silent one, a misleading one, a good one.
func TestPackagesWithoutDocAreFound(t *testing.T) {
	var tree []source
	for _, f := range []fakeFile{
		{"a/a.go", "// Package a is.\npackage a\n"},
		{"b/doc.go", "package b\n"},
		{"c/doc.go", "// Package b is copied.\npackage c\n"},
		{"d/doc.go", "// Package d is.\npackage d\n"},
		{"d/d_test.go", "package d_test\n"},
		{"e/doc.go", "// Command e does.\npackage main\n"},
		{"f/f_test.go", "package f\n"},
	} {
		tree = append(tree, parseSource(t, f.path, f.code))
	}
	var found []string
	for _, f := range undocumented(tree) {
		found = append(found, f.where)
	}
	require.Equal(t, []string{"a", "b", "c", "f"}, found)
}
