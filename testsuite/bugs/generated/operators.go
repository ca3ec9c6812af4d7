package generated

import (
	"go/ast"
	"go/token"
	"go/types"

	"github.com/holdfastdb/holdfast/internal/overlay"
)

// generator collects the mutants of one function.
type generator struct {
	*sourceFile
	name, function string
	mutants        []*Mutant
}

// mutantsOf returns the mutants of the file with the given name.
func mutantsOf(f *sourceFile, name string) (mutants []*Mutant) {
	if f.isLeftOut() {
		return nil
	}
	for _, decl := range f.syntax.Decls {
		if decl, ok := decl.(*ast.FuncDecl); ok && decl.Body != nil && !f.describes(decl) {
			g := &generator{sourceFile: f, name: name, function: overlay.QualifiedName(decl)}
			ast.Inspect(decl.Body, g.visit)
			mutants = append(mutants, g.mutants...)
		}
	}
	return mutants
}

func (g *generator) add(operator Operator, code string, at ast.Node, c change) {
	c.start, c.end = g.offset(at.Pos()), g.offset(at.End())
	g.mutants = append(g.mutants, &Mutant{
		File: g.name, Line: g.lines.Line(at.Pos()), Func: g.function, Operator: operator, Code: code, source: g.sourceFile, change: c,
	})
}

func (g *generator) visit(node ast.Node) bool {
	if node == nil || g.onlyReports(node) {
		return false
	}
	switch node := node.(type) {
	case *ast.BlockStmt:
		g.deleteStatements(node.List)
	case *ast.CaseClause:
		g.deleteStatements(node.Body)
	case *ast.CommClause:
		g.deleteStatements(node.Body)
	case *ast.IfStmt:
		g.skipBranch(node)
	case *ast.BinaryExpr:
		g.dropOperands(node)
		g.moveBound(node)
	case *ast.CompositeLit:
		g.omitFields(node)
	}
	return true
}

// The changes that make a condition false or true.
var (
	toFalse = change{before: "((", after: ") && !$On(#))"}
	toTrue  = change{before: "((", after: ") || $On(#))"}
)

// isCondition reports whether an expression is a plain bool that is not constant.
func (g *generator) isCondition(e ast.Expr) bool {
	t := g.types.Types[e]
	_, isBasic := t.Type.(*types.Basic)
	return isBasic && t.Value == nil
}

func (g *generator) dropOperands(e *ast.BinaryExpr) {
	neutral, isLogical := map[token.Token]change{token.LAND: toTrue, token.LOR: toFalse}[e.Op]
	if !isLogical {
		return
	}
	for _, operand := range []ast.Expr{e.X, e.Y} {
		inner, isBinary := operand.(*ast.BinaryExpr)
		continuesChain := isBinary && inner.Op == e.Op
		if !continuesChain && g.isCondition(operand) {
			g.add(DropOperand, g.code(operand), operand, neutral)
		}
	}
}

// comparisons has the function of package switches that replaces each operator.
var comparisons = map[token.Token]string{token.LSS: "$Less", token.GTR: "$Greater", token.GEQ: "!$Less", token.LEQ: "!$Greater"}

func (g *generator) moveBound(e *ast.BinaryExpr) {
	function := comparisons[e.Op]
	if function == "" || !g.isCondition(e) {
		return
	}
	operator := span{g.offset(e.OpPos), g.offset(e.OpPos) + len(e.Op.String())}
	g.add(MoveBound, g.code(e), e, change{before: function + "(#, ", comma: operator, after: ")"})
}

func (g *generator) deleteStatements(list []ast.Stmt) {
	for _, s := range list {
		if g.isDeletable(s) {
			g.add(DeleteStatement, g.code(s), s, change{before: "if !$On(#) { ", after: " }"})
		}
	}
}

// isDeletable reports whether a statement is a simple one without which its function compiles.
func (g *generator) isDeletable(s ast.Stmt) bool {
	if g.onlyReports(s) || g.locks(s) {
		return false
	}
	switch s := s.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.ExprStmt, *ast.IncDecStmt, *ast.SendStmt, *ast.GoStmt, *ast.DeferStmt:
		return true
	}
	return false
}

// skipBranch deletes an if statement that has no else, or ignores the error that it handles.
func (g *generator) skipBranch(s *ast.IfStmt) {
	code := "if " + g.code(s.Cond)
	if s.Init != nil {
		code = "if " + g.code(s.Init) + "; " + g.code(s.Cond)
	}
	sameAsDeletingItsBody := len(s.Body.List) == 1 && g.isDeletable(s.Body.List[0])
	switch {
	case !g.isCondition(s.Cond):
	case g.checksError(s.Cond):
		g.add(IgnoreError, code, s.Cond, toFalse)
	case s.Else == nil && !sameAsDeletingItsBody:
		g.add(DeleteStatement, code, s.Cond, toFalse)
	}
}

// checksError reports whether a condition has the form err != nil.
func (g *generator) checksError(condition ast.Expr) bool {
	e, ok := condition.(*ast.BinaryExpr)
	return ok && e.Op == token.NEQ && g.types.Types[e.Y].IsNil() && isError(g.types.TypeOf(e.X))
}

func isError(t types.Type) bool {
	return t != nil && types.Implements(t, types.Universe.Lookup("error").Type().Underlying().(*types.Interface))
}

func (g *generator) omitFields(literal *ast.CompositeLit) {
	for _, element := range literal.Elts {
		pair, ok := element.(*ast.KeyValueExpr)
		if !ok || g.onlyReports(pair) {
			continue
		}
		key, _ := pair.Key.(*ast.Ident)
		field, isVariable := g.types.Uses[key].(*types.Var)
		if isVariable && field.IsField() && g.isCopied(pair.Value) {
			g.add(OmitField, g.code(pair), pair.Value, change{before: "$Omit(#, ", after: ")"})
		}
	}
}

// isCopied reports whether a value comes from elsewhere. A constant does not, and neither does a
// new map or channel, whose omission would only cause a panic.
func (g *generator) isCopied(value ast.Expr) bool {
	t := g.types.Types[value]
	_, isFunction := t.Type.Underlying().(*types.Signature)
	if t.Value != nil || t.IsNil() || isFunction {
		return false
	}
	switch value := value.(type) {
	case *ast.Ident, *ast.SelectorExpr, *ast.IndexExpr, *ast.StarExpr:
		return true
	case *ast.CallExpr:
		name := g.code(value.Fun)
		return name != "make" && name != "new"
	}
	return false
}
