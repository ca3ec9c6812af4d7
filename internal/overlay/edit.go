package overlay

import (
	"errors"
	"fmt"
	"go/parser"
	"slices"
	"strings"
)

// Edit replaces code in the body of one function.
type Edit struct {
	// Package is the directory of the package in the source tree, such as kv/node.
	Package string `yaml:"package"`
	// Func is the name of a function, or Type.Method.
	Func string `yaml:"func"`
	// Old must occur exactly once in the body, as earlier edits of the same bug have left it. Only
	// its tokens count, not comments, spaces or line breaks.
	Old string `yaml:"old"`
	New string `yaml:"new"`
	// Imports are packages that New uses, and that the file of the function may not import.
	Imports []string `yaml:"imports"`
}

// variant is a function as one bug has changed it.
type variant struct {
	bug     string
	of      *function
	body    string
	imports []string
}

// variants applies the edits of a bug.
func (o *Overlay) variants(bug string, edits []Edit) ([]*variant, error) {
	var list []*variant
	for i, e := range edits {
		var err error
		if list, err = o.apply(list, bug, e); err != nil {
			return nil, fmt.Errorf("edit %d: %w", i+1, err)
		}
	}
	for _, v := range list {
		if _, err := parser.ParseExpr("func() " + v.body); err != nil {
			return nil, fmt.Errorf("after the edits, the body of %s is not valid Go: %w", v.of.name, err)
		}
		if sameTokens(v.body, v.of.body()) {
			return nil, fmt.Errorf("the edits do not change %s", v.of.name)
		}
	}
	return list, nil
}

// apply applies an edit to the variant of its function in list, which it adds if necessary.
func (o *Overlay) apply(list []*variant, bug string, e Edit) ([]*variant, error) {
	old, err := scan(e.Old)
	if err != nil {
		return nil, fmt.Errorf("old does not consist of whole Go tokens: %w", err)
	}
	if len(old) == 0 {
		return nil, errors.New("old contains no code: to insert code, repeat its neighbour in old and new")
	}
	pkg, err := o.load(e.Package)
	if err != nil {
		return nil, err
	}
	f := pkg.function(e.Func)
	if f == nil {
		return nil, fmt.Errorf("package %s has no function %q: %s", e.Package, e.Func, advice(pkg, old))
	}
	i := slices.IndexFunc(list, func(v *variant) bool { return v.of == f })
	if i < 0 {
		i, list = len(list), append(list, &variant{bug: bug, of: f, body: f.body()})
	}
	v := list[i]
	found := find(v.body, old)
	if len(found) == 0 {
		return nil, fmt.Errorf("the old code does not occur in %s: %s", e.Func, advice(pkg, old))
	}
	if len(found) > 1 {
		return nil, fmt.Errorf("the old code occurs %d times in %s: add neighbouring code until it occurs once", len(found), e.Func)
	}
	replacement, err := trimmed(e.New)
	if err != nil {
		return nil, fmt.Errorf("new does not consist of whole Go tokens: %w", err)
	}
	// The spaces keep the replacement from joining the tokens around it.
	v.body = v.body[:found[0].start] + " " + replacement + " " + v.body[found[0].end:]
	v.imports = append(v.imports, e.Imports...)
	return list, nil
}

// find returns the occurrences of a pattern in a body, all of whose tokens are valid.
func find(body string, pattern []lexeme) []span {
	code, _ := scan(body)
	return occurrences(code, pattern)
}

func sameTokens(a, b string) bool {
	x, _ := scan(a)
	y, _ := scan(b)
	n, ok := matchPrefix(x, y)
	return ok && n == len(x)
}

// trimmed returns a fragment from its first token to its last. A line break or comment at its end
// would cut off the rest of the line that it is inserted into.
func trimmed(fragment string) (string, error) {
	tokens, err := scan(fragment)
	if err != nil || len(tokens) == 0 {
		return "", err
	}
	return fragment[tokens[0].start:tokens[len(tokens)-1].end], nil
}

// advice says how to repair an edit that no longer applies.
func advice(pkg *sourcePackage, old []lexeme) string {
	var names []string
	for _, f := range pkg.funcs {
		if len(find(f.body(), old)) > 0 {
			names = append(names, f.name)
		}
	}
	if len(names) == 0 {
		return "the code has changed, so change the edit with it"
	}
	return "the old code is in " + strings.Join(names, ", ") + ", so check func"
}
