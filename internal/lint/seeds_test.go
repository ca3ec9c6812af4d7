package lint

import (
	"go/ast"
	"go/types"
	"testing"
)

var seedRules = []rule{{
	name: "seeded-properties",
	why:  "rapid draws a new seed in each run, so the verdict would not depend on the commit alone: call Check of internal/property",
	check: func(s source) []finding {
		if s.dir == "internal/property" {
			return nil
		}
		var out []finding
		for node := range ast.Preorder(s.file) {
			selector, ok := node.(*ast.SelectorExpr)
			if !ok {
				continue
			}
			if name := types.ExprString(selector); name == "rapid.Check" || name == "rapid.MakeCheck" {
				out = append(out, s.found(selector.Pos(), "uses %s", name))
			}
		}
		return out
	},
}}

// Goal: property tests try the same cases in each run (TREE-4).
func TestPropertyTestsHaveAFixedSeed(t *testing.T) {
	requireRulesKept(t, seedRules)
	calling := func(function string) fakeFile {
		return fakeFile{"raft/a_test.go", "package p\n\nfunc f() { " + function + "(t, g) }\n"}
	}
	requireRulesBite(t, seedRules,
		map[string][]fakeFile{"seeded-properties": {calling("rapid.Check"), calling("rapid.MakeCheck")}},
		[]fakeFile{calling("property.Check"), calling("rapid.IntRange")})
}
