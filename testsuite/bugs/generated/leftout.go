package generated

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The rules in this file leave out the code that only logs, counts, or words a text. They go by
// names and types, so that nobody has to judge single mutants.
var (
	// reportingFiles are the files that have nothing else.
	reportingFiles = regexp.MustCompile(`(metrics|stats|requestlog|^text)\.go$`)
	// reportingTypes are those whose methods and fields only report.
	reportingTypes = regexp.MustCompile(`log/slog\.|/prometheus\.|/limit\.Observer$|/style\.|\.\w*(Metrics|metrics|Counters|Stats|Logger)$`)
	// reportingFunctions make an error or a text, or end the program after a failed assertion.
	reportingFunctions = regexp.MustCompile(`^(panic|fmt\.(Errorf|Sprint\w*)|slog\.\w+|errors\.New|(\w+\.)*(log|Log|logf|Logf|warn|Warn))$`)
	// textFields hold a sentence for people.
	textFields = []string{"Message", "message", "Detail", "Hint", "hint", "Use", "Short", "Long", "Example", "why"}
)

func isTestPackage(name string) bool { return strings.HasSuffix(name, "test") }

func (f *sourceFile) isLeftOut() bool {
	return ast.IsGenerated(f.syntax) || reportingFiles.MatchString(filepath.Base(f.path))
}

// describes reports whether a function only turns a value into a text.
func (f *sourceFile) describes(decl *ast.FuncDecl) bool {
	name := decl.Name.Name
	return name == "String" || name == "Error" || name == "LogValue" || strings.HasPrefix(name, "describe")
}

// onlyReports reports whether a node, with all that is below it, only logs, counts or words a text.
func (f *sourceFile) onlyReports(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.ExprStmt:
		return f.onlyReports(node.X)
	case *ast.DeferStmt:
		return f.onlyReports(node.Call)
	case *ast.IncDecStmt:
		return f.isReporter(node.X)
	case *ast.AssignStmt:
		return len(node.Lhs) == 1 && (f.isReporter(node.Lhs[0]) || isTextField(node.Lhs[0]))
	case *ast.KeyValueExpr:
		return isTextField(node.Key) || f.hasReportingType(node.Value)
	case *ast.CompositeLit:
		return f.hasReportingType(node)
	case *ast.CallExpr:
		// A call such as Observer.If passes on a condition that matters.
		decides := types.Identical(f.types.TypeOf(node), types.Typ[types.Bool])
		return !decides && (f.isReporter(node.Fun) || reportingFunctions.MatchString(f.code(node.Fun)))
	case *ast.IfStmt:
		hasEffect := func(s ast.Stmt) bool { return !f.onlyReports(s) }
		return node.Init == nil && node.Else == nil && !slices.ContainsFunc(node.Body.List, hasEffect)
	}
	return false
}

// isReporter reports whether an expression is a logger or a metric, or a part of one.
func (f *sourceFile) isReporter(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return f.hasReportingType(e) || f.isReporter(e.X)
	case *ast.IndexExpr:
		return f.isReporter(e.X)
	}
	return f.hasReportingType(e)
}

func (f *sourceFile) hasReportingType(e ast.Expr) bool {
	t := f.types.TypeOf(e)
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	named, ok := types.Unalias(t).(*types.Named)
	return ok && reportingTypes.MatchString(named.String())
}

func isTextField(e ast.Expr) bool {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	name, ok := e.(*ast.Ident)
	return ok && slices.Contains(textFields, name.Name)
}

var lockCall = regexp.MustCompile(`^(defer )?[\w.]+\.R?(Lock|Unlock)\(\)$`)

// locks reports whether a statement locks or unlocks a mutex. Without one half of the pair, any run
// hangs or crashes, which would only flatter the score.
func (f *sourceFile) locks(s ast.Stmt) bool { return lockCall.MatchString(f.code(s)) }
