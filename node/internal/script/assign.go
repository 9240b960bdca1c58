package script

import (
	"slices"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

// The interpreter's compiler computes a value directly in the local variable that receives it. That is
// wrong when the rest of the statement still reads the variable, and some expressions then leave it unset
// or overwrite its neighbours. The functions here rewrite such statements into forms that compile correctly.

// positioned gives a new node the lines of an existing one.
func positioned[T ast.PositionHolder](node T, at ast.PositionHolder) T {
	node.SetLine(at.Line())
	node.SetLastLine(at.LastLine())
	return node
}

// temporaries builds a block that begins by declaring local variables, which no script can name.
type temporaries struct {
	at     ast.Stmt
	names  []string
	values []ast.Expr
}

// declare adds a variable for each of n results of the expressions.
func (t *temporaries) declare(n int, values ...ast.Expr) []ast.Expr {
	variables := make([]ast.Expr, n)
	for i := range variables {
		name := "(temporary " + strconv.Itoa(len(t.names)) + ")"
		t.names = append(t.names, name)
		variables[i] = positioned(&ast.IdentExpr{Value: name}, t.at)
	}
	t.values = append(t.values, values...)
	return variables
}

// block returns the declaration, followed by the statements.
func (t *temporaries) block(stmts ...ast.Stmt) ast.Stmt {
	declaration := positioned(&ast.LocalAssignStmt{Names: t.names, Exprs: t.values}, t.at)
	return positioned(&ast.DoBlockStmt{Stmts: append([]ast.Stmt{declaration}, stmts...)}, t.at)
}

// assignment evaluates the tables and keys on the left and then all values, before it assigns from right to
// left, as Lua does.
func assignment(s *ast.AssignStmt) ast.Stmt {
	if len(s.Lhs) == 1 && len(s.Rhs) == 1 && assignsCorrectly(s.Lhs[0], s.Rhs[0]) {
		return s
	}
	t := temporaries{at: s}
	for _, target := range s.Lhs {
		if field, ok := target.(*ast.AttrGetExpr); ok {
			field.Object = t.declare(1, field.Object)[0]
			if _, constant := field.Key.(*ast.StringExpr); !constant {
				field.Key = t.declare(1, field.Key)[0]
			}
		}
	}
	var stores []ast.Stmt
	for i, value := range slices.Backward(t.declare(len(s.Lhs), s.Rhs...)) {
		stores = append(stores, positioned(&ast.AssignStmt{Lhs: s.Lhs[i : i+1], Rhs: []ast.Expr{value}}, s))
	}
	return t.block(stores...)
}

// assignsCorrectly reports whether a single assignment needs no temporary.
func assignsCorrectly(target, value ast.Expr) bool {
	if _, variable := target.(*ast.IdentExpr); !variable {
		return true
	}
	switch value.(type) {
	case *ast.LogicalOpExpr:
		return false
	case *ast.FuncCallExpr, *ast.Comma3Expr:
		return multipleResults(value)
	}
	return true
}

// multipleResults reports whether an expression is a call or "..." without parentheses.
func multipleResults(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return !e.AdjustRet
	case *ast.Comma3Expr:
		return !e.AdjustRet
	}
	return false
}

// singleResult puts a call or "..." in parentheses.
func singleResult(e ast.Expr) {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
}

// declaration keeps f out of the scope of the function in "local f = function", which the compiler treats as
// "local function f" unless a further value follows. The parser sets the last line only for the latter.
func declaration(s *ast.LocalAssignStmt) ast.Stmt {
	if len(s.Exprs) == 1 && s.LastLine() == 0 {
		if _, function := s.Exprs[0].(*ast.FunctionExpr); function {
			s.Exprs = append(s.Exprs, positioned(&ast.NilExpr{}, s))
		}
	}
	return s
}

// iteration sets all three control values of a generic for. The compiler sets only as many as the loop has
// variables, unless they come from one call.
func iteration(s *ast.GenericForStmt) ast.Stmt {
	if len(s.Exprs) == 1 && multipleResults(s.Exprs[0]) {
		return s
	}
	t := temporaries{at: s}
	s.Exprs = t.declare(3, s.Exprs...)
	return t.block(s)
}

// forBound converts the start, limit or step of a numeric for, which Lua also accepts as a string.
func forBound(e ast.Expr) ast.Expr {
	switch e.(type) {
	case nil, *ast.NumberExpr, *ast.UnaryLenOpExpr:
		return e
	}
	return positioned(&ast.FuncCallExpr{Func: markAt(forBoundMark, e), Args: []ast.Expr{e}, AdjustRet: true}, e)
}

// forBoundFunction returns its argument as a number if it is one, and otherwise unchanged for the loop to reject.
var forBoundFunction = &lua.LFunction{IsG: true, GFunction: func(l *lua.LState) int {
	v := l.Get(1)
	if s, ok := v.(lua.LString); ok {
		if f, ok := parseNumber(string(s)); ok {
			v = lua.LNumber(f)
		}
	}
	return push(l, v)
}}
