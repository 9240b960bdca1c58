package script

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/redoubtdb/redoubt/internal/scriptset"
)

// Script is a compiled script. It is immutable.
type Script struct {
	SHA    string // of the source, in hex: its name
	Source string
	Flags  Flags
	proto  *lua.FunctionProto
	reads  bool // it sets no globals, not even in vain
}

// Error is what a client is told, but for its code.
type Error string

func (e Error) Error() string { return string(e) }

func errorf(format string, a ...any) Error { return Error(fmt.Sprintf(format, a...)) }

// chunkName is what scripts are called in error messages.
const chunkName = "user_script"

// Compile compiles the source of a script. An error is what the client is told.
func Compile(source string) (*Script, error) {
	flags, body, err := parseShebang(source)
	if err != nil {
		return nil, err
	}
	proto, err := compile(body, chunkName, wholeChunk)
	if err != nil {
		return nil, errorf("Error compiling script (new function): %s", err)
	}
	return &Script{SHA: scriptset.Sum([]byte(source)), Source: source, Flags: flags, proto: proto, reads: !setsGlobals(proto)}, nil
}

// compile compiles a chunk, of which a part finds the library redis as it is. Bytecode is none.
func compile(source, name string, redis seesRedis) (proto *lua.FunctionProto, err error) {
	defer func() {
		if r := recover(); r != nil {
			proto, err = nil, fmt.Errorf("%s:1: %v", name, r)
		}
	}()
	stmts, err := parse.Parse(strings.NewReader(source), name)
	if err != nil {
		return nil, syntaxError(source, name, err)
	}
	r := rewriter{name: name, constants: map[string]struct{}{}, direct: direct{from: redis}}
	r.stmts(stmts, 0)
	r.direct.link()
	proto, err = lua.Compile(stmts, name)
	var ce *lua.CompileError
	switch {
	case errors.As(err, &ce):
		return nil, fmt.Errorf("%s:%d: %s", name, ce.Line, ce.Message)
	case err != nil:
		return nil, err
	}
	linkMarks(proto)
	proto.IsVarArg &^= lua.VarArgNeedsArg // a chunk has no table "arg", which would be made for each run
	return proto, nil
}

// syntaxError puts an error of the parser into Lua's form.
func syntaxError(source, name string, err error) error {
	var p *parse.Error
	switch {
	case !errors.As(err, &p):
		return fmt.Errorf("%s: %w", name, err)
	case p.Pos.Line == parse.EOF:
		return fmt.Errorf("%s:%d: unexpected symbol near '<eof>'", name, 1+strings.Count(source, "\n"))
	}
	why := strings.TrimSpace(p.Message)
	if why == "syntax error" { // it does not tell what it has expected
		why = "unexpected symbol"
	}
	return fmt.Errorf("%s:%d: %s near '%s'", name, p.Pos.Line, why, p.Token)
}

const (
	// maxSyntaxLevels is how deep source may be nested: the compiler takes the goroutine's stack for
	// each level.
	maxSyntaxLevels = 5000
	// maxConstants is how many different constants a chunk may have: the compiler compares each with
	// all before it.
	maxConstants = 20_000
)

// rewriter goes through a chunk before it is compiled: it bounds it, and replaces each ".." by a
// call of concat, as the interpreter's own makes strings of any length, and redis.call by what it is.
// It also replaces the statements that the compiler gets wrong (assign.go).
type rewriter struct {
	name      string
	constants map[string]struct{}
	direct    direct
}

// marks are constants in the place of functions, which linkMarks puts there.
var marks = map[lua.LString]*lua.LFunction{
	concatMark: concatFunction, forBoundMark: forBoundFunction,
	callMark: callFunction, pcallMark: pcallFunction, quietCallMark: quietCallFunction, quietPcallMark: quietPcallFunction,
}

const (
	concatMark     = "\x00redoubt: concat\x00"
	forBoundMark   = "\x00redoubt: for bound\x00"
	callMark       = "\x00redoubt: call\x00"
	pcallMark      = "\x00redoubt: pcall\x00"
	quietCallMark  = "\x00redoubt: quiet call\x00"
	quietPcallMark = "\x00redoubt: quiet pcall\x00"
)

func markAt(mark string, at ast.PositionHolder) ast.Expr {
	return positioned(&ast.StringExpr{Value: mark}, at)
}

func (r *rewriter) fail(at ast.PositionHolder, why string) {
	panic(fmt.Sprintf("%s (line %d)", why, at.Line()))
}

func (r *rewriter) enter(at ast.PositionHolder, depth int) int {
	if depth >= maxSyntaxLevels {
		r.fail(at, "chunk has too many syntax levels")
	}
	return depth + 1
}

func (r *rewriter) constant(at ast.PositionHolder, c string) {
	if r.constants[c] = struct{}{}; len(r.constants) > maxConstants {
		r.fail(at, "constant table overflow")
	}
}

func (r *rewriter) stmts(all []ast.Stmt, depth int) {
	for i, s := range all {
		all[i] = r.stmt(s, r.enter(s, depth))
	}
}

func (r *rewriter) stmt(s ast.Stmt, d int) ast.Stmt {
	switch s := s.(type) {
	case *ast.AssignStmt:
		r.exprs(s.Lhs, d)
		r.exprs(s.Rhs, d)
		return assignment(s)
	case *ast.LocalAssignStmt:
		r.direct.declare(s.Names...)
		r.exprs(s.Exprs, d)
		return declaration(s)
	case *ast.FuncCallStmt:
		s.Expr = r.expr(s.Expr, d)
		r.direct.dropped(s.Expr)
	case *ast.DoBlockStmt:
		r.stmts(s.Stmts, d)
	case *ast.WhileStmt:
		s.Condition = r.expr(s.Condition, d)
		r.stmts(s.Stmts, d)
	case *ast.RepeatStmt:
		s.Condition = r.expr(s.Condition, d)
		r.stmts(s.Stmts, d)
	case *ast.IfStmt:
		s.Condition = r.expr(s.Condition, d)
		r.stmts(s.Then, d)
		r.stmts(s.Else, d)
	case *ast.NumberForStmt:
		r.direct.declare(s.Name)
		s.Init, s.Limit, s.Step = forBound(r.expr(s.Init, d)), forBound(r.expr(s.Limit, d)), forBound(r.expr(s.Step, d))
		r.stmts(s.Stmts, d)
	case *ast.GenericForStmt:
		r.direct.declare(s.Names...)
		r.exprs(s.Exprs, d)
		r.stmts(s.Stmts, d)
		return iteration(s)
	case *ast.FuncDefStmt:
		s.Name.Func, s.Name.Receiver = r.expr(s.Name.Func, d), r.expr(s.Name.Receiver, d)
		r.function(s.Func, d)
	case *ast.ReturnStmt:
		r.exprs(s.Exprs, d)
	}
	return s
}

func (r *rewriter) exprs(all []ast.Expr, depth int) {
	for i, e := range all {
		all[i] = r.expr(e, depth)
	}
}

func (r *rewriter) expr(e ast.Expr, depth int) ast.Expr {
	if e == nil {
		return nil
	}
	d := r.enter(e, depth)
	switch e := e.(type) {
	case *ast.NumberExpr:
		if f, ok := parseNumber(e.Value); ok { // the compiler takes what is too large for none
			e.Value = strconv.FormatFloat(f, 'g', -1, 64)
		}
		r.constant(e, e.Value)
	case *ast.StringExpr:
		r.constant(e, e.Value)
	case *ast.IdentExpr:
		r.constant(e, e.Value)
	case *ast.AttrGetExpr:
		e.Object, e.Key = r.expr(e.Object, d), r.expr(e.Key, d)
	case *ast.TableExpr:
		for _, f := range e.Fields {
			f.Key, f.Value = r.expr(f.Key, d), r.expr(f.Value, d)
			if f.Key != nil {
				singleResult(f.Value) // the compiler would also append it to the array
			}
		}
	case *ast.FuncCallExpr:
		e.Func, e.Receiver = r.expr(e.Func, d), r.expr(e.Receiver, d)
		r.exprs(e.Args, d)
		r.direct.call(e)
	case *ast.LogicalOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs, d), r.expr(e.Rhs, d)
	case *ast.RelationalOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs, d), r.expr(e.Rhs, d)
	case *ast.ArithmeticOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs, d), r.expr(e.Rhs, d)
	case *ast.UnaryMinusOpExpr:
		e.Expr = r.expr(e.Expr, d)
	case *ast.UnaryNotOpExpr:
		e.Expr = r.expr(e.Expr, d)
	case *ast.UnaryLenOpExpr:
		e.Expr = r.expr(e.Expr, d)
	case *ast.FunctionExpr:
		r.function(e, d)
	case *ast.StringConcatOpExpr:
		return r.concat(e, d)
	}
	return e
}

func (r *rewriter) function(f *ast.FunctionExpr, depth int) {
	r.direct.declare(f.ParList.Names...)
	r.direct.functions++
	r.stmts(f.Stmts, depth)
	r.direct.functions--
}

// concatAtOnce is how many operands one call of concat takes.
const concatAtOnce = 50

// concat makes a call of "a .. b .. c", which is a .. (b .. c).
func (r *rewriter) concat(e *ast.StringConcatOpExpr, d int) ast.Expr {
	var operands []ast.Expr
	var rest ast.Expr = e
	for len(operands) < concatAtOnce-1 {
		next, more := rest.(*ast.StringConcatOpExpr)
		if !more {
			break
		}
		operands = append(operands, r.expr(next.Lhs, d))
		rest = next.Rhs
	}
	operands = append(operands, r.expr(rest, d))
	// With AdjustRet it is no tail call, in which the line would be lost.
	return positioned(&ast.FuncCallExpr{Func: markAt(concatMark, e), Args: operands, AdjustRet: true}, e)
}

// setsGlobals tells whether a function, or one within it, has an instruction that does.
func setsGlobals(p *lua.FunctionProto) bool {
	const opcode = 26 // the bits that are not the instruction's kind
	return slices.ContainsFunc(p.Code, func(i uint32) bool { return int(i>>opcode) == lua.OP_SETGLOBAL }) || slices.ContainsFunc(p.FunctionPrototypes, setsGlobals)
}

// linkMarks puts functions into the place of their marks.
func linkMarks(p *lua.FunctionProto) {
	for i, c := range p.Constants {
		if s, ok := c.(lua.LString); ok && len(s) > 0 && s[0] == 0 && marks[s] != nil {
			p.Constants[i] = marks[s]
		}
	}
	for _, inner := range p.FunctionPrototypes {
		linkMarks(inner)
	}
}
