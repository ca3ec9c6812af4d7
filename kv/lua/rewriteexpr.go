package lua

import (
	"math"
	"slices"
	"strconv"

	"github.com/yuin/gopher-lua/ast"
)

const (
	// maxRegisters is the number of registers that the compiler gives a function.
	maxRegisters = 200
	// fieldsPerCall is how many fields of a table constructor one call of opTable gets.
	fieldsPerCall = 16
)

func (r *rewriter) exprs(list []ast.Expr) []ast.Expr {
	out := make([]ast.Expr, len(list))
	for i, e := range list {
		out[i] = r.expr(e)
	}
	return out
}

func (r *rewriter) expr(expr ast.Expr) ast.Expr {
	if expr == nil {
		return nil
	}
	defer r.leave(r.enter(expr))
	switch e := expr.(type) {
	case *ast.StringExpr:
		return r.text(e.Value)
	case *ast.NumberExpr:
		return r.number(e.Value)
	case *ast.IdentExpr:
		if v := r.resolve(e.Value); v == nil {
			return r.name(realName(e.Value))
		} else if v.boxed {
			return at(r, &ast.AttrGetExpr{Object: e, Key: r.one()})
		}
	case *ast.Comma3Expr:
		r.varargs = true
	case *ast.AttrGetExpr:
		return at(r, &ast.AttrGetExpr{Object: r.expr(e.Object), Key: r.expr(e.Key)})
	case *ast.FuncCallExpr:
		r.constants[e.Method] = true
		return at(r, &ast.FuncCallExpr{
			Func: r.expr(e.Func), Receiver: r.expr(e.Receiver), Method: realName(e.Method),
			Args: r.exprs(e.Args), AdjustRet: e.AdjustRet,
		})
	case *ast.LogicalOpExpr:
		return at(r, &ast.LogicalOpExpr{Operator: e.Operator, Lhs: r.expr(e.Lhs), Rhs: r.expr(e.Rhs)})
	case *ast.RelationalOpExpr:
		return at(r, &ast.RelationalOpExpr{Operator: e.Operator, Lhs: r.expr(e.Lhs), Rhs: r.expr(e.Rhs)})
	case *ast.ArithmeticOpExpr:
		switch e.Operator {
		case "%":
			return r.operator(opModulo, r.expr(e.Lhs), single(r.expr(e.Rhs)))
		case "^":
			return r.operator(opPower, r.expr(e.Lhs), single(r.expr(e.Rhs)))
		}
		return at(r, &ast.ArithmeticOpExpr{Operator: e.Operator, Lhs: r.expr(e.Lhs), Rhs: r.expr(e.Rhs)})
	case *ast.UnaryMinusOpExpr:
		return at(r, &ast.UnaryMinusOpExpr{Expr: r.expr(e.Expr)})
	case *ast.UnaryNotOpExpr:
		return at(r, &ast.UnaryNotOpExpr{Expr: r.expr(e.Expr)})
	case *ast.UnaryLenOpExpr:
		return r.operator(opLength, single(r.expr(e.Expr)))
	case *ast.StringConcatOpExpr:
		return r.concatenation(e)
	case *ast.TableExpr:
		return r.constructor(e)
	case *ast.FunctionExpr:
		return r.operator(opClosure, r.function(e))
	}
	return expr
}

// number respells a literal, because the compiler would read 0010 as octal and 1e999 as NaN.
func (r *rewriter) number(literal string) ast.Expr {
	n, ok := parseNumber(literal)
	if !ok {
		r.fail("malformed number near '%.80s'", literal)
	}
	literal = "Inf"
	if !math.IsInf(n, 0) {
		literal = strconv.FormatFloat(n, 'e', -1, 64)
	}
	r.constants[literal] = true
	return at(r, &ast.NumberExpr{Value: literal})
}

func (r *rewriter) concatenation(e *ast.StringConcatOpExpr) ast.Expr {
	var operands []ast.Expr
	for {
		operands = append(operands, r.expr(e.Lhs))
		next, ok := e.Rhs.(*ast.StringConcatOpExpr)
		if !ok {
			return r.operator(opConcat, append(operands, single(r.expr(e.Rhs)))...)
		}
		e = next
	}
}

// constructor turns {a, k = v} into table("ik", a, "k", v). A long constructor becomes a chain of
// calls, table("ii+", a, b)("i", c), because each argument needs a register.
func (r *rewriter) constructor(e *ast.TableExpr) ast.Expr {
	var callee ast.Expr = r.name(opTable)
	fields := e.Fields
	for {
		var shape []byte
		args := []ast.Expr{nil}
		for ; len(fields) > 0 && len(shape) < fieldsPerCall; fields = fields[1:] {
			switch field := fields[0]; {
			case field.Key != nil:
				shape, args = append(shape, fieldKeyed), append(args, r.expr(field.Key), single(r.expr(field.Value)))
			case len(fields) == 1:
				shape, args = append(shape, fieldRest), append(args, r.expr(field.Value))
			default:
				shape, args = append(shape, fieldItem), append(args, single(r.expr(field.Value)))
			}
		}
		if len(fields) > 0 {
			shape = append(shape, fieldMore)
		}
		args[0] = r.text(string(shape))
		callee = at(r, &ast.FuncCallExpr{Func: callee, Args: args, AdjustRet: true})
		if len(fields) == 0 {
			return callee
		}
	}
}

func (r *rewriter) function(e *ast.FunctionExpr) ast.Expr {
	r.functions++
	if r.functions > maxFunctions {
		r.fail("the script has more than %d functions", maxFunctions)
	}
	outerConstants, outerVarargs := r.constants, r.varargs
	r.level, r.constants, r.varargs = r.level+1, map[string]bool{}, false
	out := at(r, &ast.FunctionExpr{ParList: e.ParList, Stmts: r.functionBody(e)})
	r.level, r.constants, r.varargs = r.level-1, outerConstants, outerVarargs
	return out
}

// functionBody rewrites the statements of a function. As in Lua 5.1, a function with "..." has a
// variable arg, which holds those arguments unless the function uses "..." itself.
func (r *rewriter) functionBody(e *ast.FunctionExpr) []ast.Stmt {
	names := e.ParList.Names
	if !e.ParList.HasVargs {
		return r.block(e.Stmts, names...)
	}
	position := r.declared + len(names)
	body := r.block(e.Stmts, append(slices.Clip(names), "arg")...)
	if !r.variables[position].used {
		return body
	}
	declaration := at(r, &ast.LocalAssignStmt{Names: []string{"arg"}})
	if !r.varargs {
		declaration.Exprs = []ast.Expr{r.operator(opArg, at(r, &ast.Comma3Expr{}))}
	}
	return slices.Insert(body, 0, ast.Stmt(declaration))
}

// single limits a rewritten expression to one value, as parentheses do.
func single(expr ast.Expr) ast.Expr {
	switch e := expr.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
	return expr
}

func (r *rewriter) name(name string) ast.Expr { return at(r, &ast.IdentExpr{Value: name}) }

func (r *rewriter) one() ast.Expr { return at(r, &ast.NumberExpr{Value: "1"}) }

func (r *rewriter) text(s string) ast.Expr {
	r.constants[s] = true
	return at(r, &ast.StringExpr{Value: realName(s)})
}

// operator returns a call of an operator as an expression with one value.
func (r *rewriter) operator(name string, args ...ast.Expr) ast.Expr {
	r.work += len(r.scope) + len(r.constants)
	return at(r, &ast.FuncCallExpr{Func: r.name(name), Args: args, AdjustRet: true})
}

// do returns a call of an operator as a statement.
func (r *rewriter) do(name string, args ...ast.Expr) ast.Stmt {
	return at(r, &ast.FuncCallStmt{Expr: r.operator(name, args...)})
}
