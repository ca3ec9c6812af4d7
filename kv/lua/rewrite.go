package lua

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/yuin/gopher-lua/ast"
)

const (
	// maxNesting bounds the depth of the syntax tree, over which the compiler recurses.
	maxNesting = 1000
	// maxFunctions bounds the functions of a script; the compiler allocates 20 KiB for each.
	maxFunctions = 2000
	// maxCompilerWork bounds the compiler's linear searches for constants and variables.
	maxCompilerWork = 25_000_000

	unusedName = "(unused)"
)

// rewriter copies a syntax tree, and replaces each operation that allocates or stores with a call
// of an operator (operators.go).
//
// It also avoids the constructs that gopher-lua gets wrong. Above all, gopher-lua detaches closures
// from the variables that they share as soon as any error is caught. So a variable that is both
// captured and assigned lives in a box, which is a table with one element, and closures capture
// copies of all variables.
type rewriter struct {
	// variables has the local variables in the order of their declarations. The first pass fills
	// it, and the second pass, if there is one, knows from it which variables need a box.
	variables []*variable
	declared  int
	scope     []*variable

	// level is the nesting of functions, and constants has the constants of the current one.
	level     int
	constants map[string]bool
	// varargs is set if the current function has used "...".
	varargs bool

	line, depth, functions, work int
}

type variable struct {
	name                            string
	level                           int
	used, captured, assigned, boxed bool
}

func rewrite(chunk []ast.Stmt) []ast.Stmt {
	first := &rewriter{constants: map[string]bool{}}
	rewritten := first.block(chunk)
	boxes := false
	for _, v := range first.variables {
		v.boxed = v.captured && v.assigned
		boxes = boxes || v.boxed
	}
	if !boxes {
		return rewritten
	}
	second := &rewriter{constants: map[string]bool{}, variables: first.variables}
	return second.block(chunk)
}

func (r *rewriter) fail(format string, args ...any) {
	panic(syntaxError{max(r.line, 1), fmt.Sprintf(format, args...)})
}

// enter begins a node of the tree, and returns the line that leave restores.
func (r *rewriter) enter(node ast.PositionHolder) (outerLine int) {
	outerLine = r.line
	if node.Line() > 0 {
		r.line = node.Line()
	}
	r.depth++
	if r.depth > maxNesting {
		r.fail("chunk has too many syntax levels")
	}
	r.work += r.depth + len(r.scope) + len(r.constants)
	if r.work > maxCompilerWork {
		r.fail("the script is too complex to compile: pass its data as arguments")
	}
	return outerLine
}

func (r *rewriter) leave(outerLine int) { r.line, r.depth = outerLine, r.depth-1 }

// at gives a new node the current line.
func at[T ast.PositionHolder](r *rewriter, node T) T {
	node.SetLine(r.line)
	node.SetLastLine(r.line)
	return node
}

// declare brings variables into scope, and returns the statements that box those that need it.
func (r *rewriter) declare(names ...string) (boxing []ast.Stmt) {
	for _, name := range names {
		if r.declared == len(r.variables) {
			r.variables = append(r.variables, &variable{name: name, level: r.level})
		}
		v := r.variables[r.declared]
		r.declared++
		r.scope = append(r.scope, v)
	}
	// Of two variables with one name, only the later one can be referred to, and so be boxed.
	for _, v := range r.scope[len(r.scope)-len(names):] {
		if v.boxed {
			box := r.operator(opTable, r.text(string(fieldItem)), r.name(v.name))
			boxing = append(boxing, r.assignLocal(v.name, box))
		}
	}
	return boxing
}

// resolve returns the local variable that a name refers to, or nil for a global.
func (r *rewriter) resolve(name string) *variable {
	for _, v := range slices.Backward(r.scope) {
		if v.name == name {
			v.used = true
			v.captured = v.captured || v.level != r.level
			return v
		}
	}
	r.constants[name] = true
	return nil
}

// block rewrites a block that begins with the given variables.
func (r *rewriter) block(stmts []ast.Stmt, names ...string) []ast.Stmt {
	outer := len(r.scope)
	out := r.statements(r.declare(names...), stmts)
	r.scope = r.scope[:outer]
	return out
}

func (r *rewriter) statements(out, stmts []ast.Stmt) []ast.Stmt {
	for _, stmt := range stmts {
		outerLine := r.enter(stmt)
		if local, ok := stmt.(*ast.LocalAssignStmt); ok {
			out = append(out, r.local(local)...)
		} else {
			out = append(out, at(r, r.statement(stmt)))
		}
		r.leave(outerLine)
	}
	return out
}

func (r *rewriter) statement(stmt ast.Stmt) ast.Stmt {
	switch s := stmt.(type) {
	case *ast.AssignStmt:
		return r.assignment(s.Lhs, s.Rhs)
	case *ast.FuncCallStmt:
		return &ast.FuncCallStmt{Expr: r.expr(s.Expr)}
	case *ast.DoBlockStmt:
		return &ast.DoBlockStmt{Stmts: r.block(s.Stmts)}
	case *ast.WhileStmt:
		exit := at(r, &ast.IfStmt{
			Condition: at(r, &ast.UnaryNotOpExpr{Expr: r.expr(s.Condition)}),
			Then:      []ast.Stmt{at(r, &ast.BreakStmt{})},
		})
		body := slices.Insert(r.block(s.Stmts), 0, ast.Stmt(exit))
		return &ast.WhileStmt{Condition: at(r, &ast.TrueExpr{}), Stmts: r.loopBody(body)}
	case *ast.RepeatStmt:
		outer := len(r.scope) // The condition sees the variables of the body.
		out := &ast.RepeatStmt{Stmts: r.loopBody(r.statements(nil, s.Stmts)), Condition: r.expr(s.Condition)}
		r.scope = r.scope[:outer]
		return out
	case *ast.IfStmt:
		return &ast.IfStmt{Condition: r.expr(s.Condition), Then: r.block(s.Then), Else: r.block(s.Else)}
	case *ast.NumberForStmt:
		return &ast.NumberForStmt{
			Name: s.Name, Init: r.forValue(s.Init, "initial value"), Limit: r.forValue(s.Limit, "limit"),
			Step: r.forValue(s.Step, "step"), Stmts: r.block(s.Stmts, s.Name),
		}
	case *ast.GenericForStmt:
		// The compiler gets the control values right only if one plain call returns them. Otherwise it
		// initializes only as many as there are names, and overwrites the f() of f()[k]:gmatch(p).
		controls := at(r, &ast.FuncCallExpr{Func: r.name(opValues), Args: r.exprs(s.Exprs)})
		return &ast.GenericForStmt{Names: s.Names, Exprs: []ast.Expr{controls}, Stmts: r.loopBody(r.block(s.Stmts, s.Names...))}
	case *ast.FuncDefStmt:
		return r.functionDefinition(s)
	case *ast.ReturnStmt:
		return &ast.ReturnStmt{Exprs: r.exprs(s.Exprs)}
	case *ast.BreakStmt:
		return &ast.BreakStmt{}
	}
	r.fail("Lua 5.1 has no goto and no labels")
	return nil
}

// loopBody puts an instruction without effect at the start of a loop. The compiler miscalculates a
// backward jump whose target is another jump.
func (r *rewriter) loopBody(body []ast.Stmt) []ast.Stmt {
	unused := at(r, &ast.LocalAssignStmt{Names: []string{unusedName}})
	return slices.Insert(body, 0, ast.Stmt(unused))
}

// forValue rewrites a bound of a numeric for, which Lua converts if it is a string.
func (r *rewriter) forValue(e ast.Expr, what string) ast.Expr {
	switch e.(type) {
	case nil:
		return nil
	case *ast.NumberExpr, *ast.UnaryLenOpExpr:
		return r.expr(e)
	}
	return r.operator(opForValue, r.expr(e), r.text(what))
}

func (r *rewriter) local(s *ast.LocalAssignStmt) []ast.Stmt {
	// Only its last line distinguishes "local function f" from "local f = function".
	if s.LastLine() == 0 {
		declaration := at(r, &ast.LocalAssignStmt{Names: s.Names, Exprs: r.exprs(s.Exprs)})
		return append([]ast.Stmt{declaration}, r.declare(s.Names...)...)
	}
	name := s.Names[0]
	if boxing := r.declare(name); boxing != nil {
		declaration := at(r, &ast.LocalAssignStmt{Names: s.Names})
		return []ast.Stmt{declaration, boxing[0], at(r, r.assignment([]ast.Expr{r.name(name)}, s.Exprs))}
	}
	function := r.function(s.Exprs[0].(*ast.FunctionExpr))
	return []ast.Stmt{
		at(r, &ast.LocalAssignStmt{Names: s.Names, Exprs: []ast.Expr{function}}),
		r.do(opClosure, r.name(name)),
	}
}

func (r *rewriter) functionDefinition(s *ast.FuncDefStmt) ast.Stmt {
	target, function := s.Name.Func, *s.Func
	if target == nil {
		target = at(r, &ast.AttrGetExpr{Object: s.Name.Receiver, Key: r.text(s.Name.Method)})
		function.ParList = &ast.ParList{
			HasVargs: s.Func.ParList.HasVargs, Names: append([]string{"self"}, s.Func.ParList.Names...),
		}
	}
	return r.assignment([]ast.Expr{target}, []ast.Expr{&function})
}

// destination is the left side of an assignment: a plain local variable, or a table and a key.
type destination struct {
	local      string
	table, key ast.Expr
}

func (r *rewriter) destination(target ast.Expr) destination {
	defer r.leave(r.enter(target))
	if field, ok := target.(*ast.AttrGetExpr); ok {
		return destination{table: r.expr(field.Object), key: r.expr(field.Key)}
	}
	name := target.(*ast.IdentExpr).Value
	v := r.resolve(name)
	if v == nil {
		return destination{table: r.name(globalsName), key: r.text(name)}
	}
	v.assigned = true
	if v.boxed {
		return destination{table: r.name(name), key: r.one()}
	}
	return destination{local: name}
}

func (r *rewriter) store(d destination, e ast.Expr) ast.Stmt {
	if d.table == nil {
		return r.assignLocal(d.local, e)
	}
	return r.do(opStore, d.table, d.key, single(e))
}

// assignment evaluates everything into temporaries before it assigns anything. The compiler would
// not, and so would get "a, b = b, a" wrong.
func (r *rewriter) assignment(targets, values []ast.Expr) ast.Stmt {
	if len(targets) == 1 && len(values) == 1 {
		return r.store(r.destination(targets[0]), r.expr(values[0]))
	}
	temporaries := &ast.LocalAssignStmt{}
	temporary := func() ast.Expr {
		name := "(temporary " + strconv.Itoa(len(temporaries.Names)) + ")"
		temporaries.Names = append(temporaries.Names, name)
		return r.name(name)
	}
	if len(targets) > maxRegisters {
		r.fail("too many variables in assignment")
	}
	var destinations []destination
	for _, target := range targets {
		d := r.destination(target)
		if d.table != nil {
			temporaries.Exprs = append(temporaries.Exprs, d.table, d.key)
			d.table, d.key = temporary(), temporary()
		}
		destinations = append(destinations, d)
	}
	temporaries.Exprs = append(temporaries.Exprs, r.exprs(values)...)
	var stmts []ast.Stmt
	for _, d := range destinations {
		stmts = append(stmts, r.store(d, temporary()))
	}
	stmts = append(stmts, at(r, temporaries))
	slices.Reverse(stmts) // Lua assigns from right to left.
	return &ast.DoBlockStmt{Stmts: stmts}
}

func (r *rewriter) assignLocal(name string, e ast.Expr) ast.Stmt {
	switch e.(type) {
	case *ast.LogicalOpExpr, *ast.FuncCallExpr, *ast.Comma3Expr:
		// For these, the compiler may use the variable as scratch space while it is still needed.
		const temporary = "(value)"
		return at(r, &ast.DoBlockStmt{Stmts: []ast.Stmt{
			at(r, &ast.LocalAssignStmt{Names: []string{temporary}, Exprs: []ast.Expr{e}}),
			r.assignLocal(name, r.name(temporary)),
		}})
	}
	return at(r, &ast.AssignStmt{Lhs: []ast.Expr{r.name(name)}, Rhs: []ast.Expr{e}})
}
