package lua

import (
	"math"
	"runtime"

	"github.com/redoubtdb/redoubt/data/libm"
)

// unaryPriority is how tightly not, - and # bind.
const unaryPriority = 8

// priorities returns how tightly a binary operator binds on each side; 0 for any other token.
func priorities(t token) (left, right int) {
	switch t {
	case tokOr:
		return 1, 1
	case tokAnd:
		return 2, 2
	case '<', '>', tokLessEq, tokGreaterEq, tokEq, tokNotEq:
		return 3, 3
	case tokConcat:
		return 5, 4
	case '+', '-':
		return 6, 6
	case '*', '/', '%':
		return 7, 7
	case '^':
		return 10, 9
	}
	return 0, 0
}

var arithmeticOps = map[token]opcode{'+': opAdd, '-': opSub, '*': opMul, '/': opDiv, '%': opMod, '^': opPow}

// arithmetic computes one of opAdd to opPow, or opNegate of a.
func arithmetic(op opcode, a, b float64) float64 {
	x := nativeArithmetic(op, a, b)
	if math.IsNaN(x) && !math.IsNaN(a) && !math.IsNaN(b) {
		return libm.Invalid
	}
	return x
}

// nativeNaN says whether the processor gives libm.Invalid for 0/0. arm64 gives the other sign, which a script can print.
const nativeNaN = runtime.GOARCH == "amd64"

func nativeArithmetic(op opcode, a, b float64) float64 {
	if math.IsNaN(a) && (op == opAdd || op == opMul) {
		// Of two NaNs the first one propagates, and the Go compiler may swap these operands.
		b = a
	}
	switch op {
	case opAdd:
		return a + b
	case opSub:
		return a - b
	case opMul:
		return a * b
	case opDiv:
		return a / b
	case opMod:
		return mod(a, b)
	case opPow:
		return libm.Pow(a, b)
	}
	return -a
}

// unary applies not, - or # to e.
func (f *funcState) unary(t token, e *operand) {
	op := opLen
	switch {
	case t == tokNot:
		f.not(e)
		return
	case t == '-' && e.isNumeral():
		e.number = -e.number
		return
	case t == '-':
		op = opNegate
	}
	source := f.register(e)
	f.discard(e)
	e.become(unplacedOperand, f.emit(op, 0, source, 0))
}

func (f *funcState) not(e *operand) {
	switch f.read(e); e.kind {
	case nilOperand, falseOperand:
		e.kind = trueOperand
	case trueOperand, numberOperand, stringOperand:
		e.kind = falseOperand
	case comparisonOperand:
		f.code[e.at].op ^= 1
	default:
		f.loadAnywhere(e)
		f.discard(e)
		e.become(unplacedOperand, f.emit(opNot, 0, e.at, 0))
	}
	e.ifTrue, e.ifFalse = e.ifFalse, e.ifTrue
	f.eachJump(e.ifTrue, (*instruction).dropValue)
	f.eachJump(e.ifFalse, (*instruction).dropValue)
}

// beforeRight prepares the left operand of a binary operator, before the right one is parsed.
func (f *funcState) beforeRight(t token, left *operand) {
	_, isArithmetic := arithmeticOps[t]
	switch {
	case t == tokAnd || t == tokOr:
		f.continueIf(left, t == tokAnd)
	case t == tokConcat:
		f.placeNext(left) // the operands of opConcat are in consecutive registers
	case !isArithmetic || !left.isNumeral(): // a numeral may be folded
		f.registerOrConstant(left)
	}
}

// binary makes left the result of a binary operator.
func (f *funcState) binary(t token, left, right *operand) {
	switch t {
	case tokAnd:
		f.read(right)
		right.ifFalse = f.join(right.ifFalse, left.ifFalse)
		*left = *right
	case tokOr:
		f.read(right)
		right.ifTrue = f.join(right.ifTrue, left.ifTrue)
		*left = *right
	case tokConcat:
		f.concat(left, right)
	case '<', '>', tokLessEq, tokGreaterEq, tokEq, tokNotEq:
		f.compare(t, left, right)
	default:
		f.arithmetic(arithmeticOps[t], left, right)
	}
}

func (f *funcState) concat(left, right *operand) {
	if f.settle(right); right.kind == unplacedOperand && f.code[right.at].op == opConcat {
		f.discard(left)
		f.code[right.at].b = uint16(left.at) // one instruction joins a whole chain
		left.become(unplacedOperand, right.at)
		return
	}
	f.placeNext(right)
	f.discard(right)
	f.discard(left)
	left.become(unplacedOperand, f.emit(opConcat, 0, left.at, right.at))
}

func (f *funcState) arithmetic(op opcode, left, right *operand) {
	if left.isNumeral() && right.isNumeral() && (right.number != 0 || op != opDiv && op != opMod) {
		if folded := arithmetic(op, left.number, right.number); !math.IsNaN(folded) {
			left.number = folded
			return
		}
	}
	var c int
	if right.isNumeral() {
		op, c = op+opAddK-opAdd, f.constant(right)
	} else {
		f.registerOrConstant(right) // nil, true and false count as constants; see keyName
		c = f.register(right)
	}
	b := f.register(left)
	f.discard(right)
	f.discard(left)
	left.become(unplacedOperand, f.emit(op, 0, b, c))
}

func (f *funcState) compare(t token, left, right *operand) {
	f.registerOrConstant(right) // its instructions come before those that load a constant on the left
	x, y := left, right
	if t == '>' || t == tokGreaterEq {
		x, y = y, x
	}
	// The variants for two registers, a constant on the right and a constant on the left.
	ops, direct := [3]opcode{opJumpLess, opJumpLessK, opJumpKLess}, (*operand).isNumeral
	switch t {
	case tokLessEq, tokGreaterEq:
		ops = [3]opcode{opJumpLessEq, opJumpLessEqK, opJumpKLessEq}
	case tokEq:
		ops, direct = [3]opcode{opJumpEq, opJumpEqK, opJumpEqK}, (*operand).isConstant
	case tokNotEq:
		ops, direct = [3]opcode{opJumpNotEq, opJumpNotEqK, opJumpNotEqK}, (*operand).isConstant
	}
	var jump int
	switch {
	case direct(y):
		jump = f.emit(ops[1], f.register(x), f.constant(y), 0)
	case direct(x):
		jump = f.emit(ops[2], f.register(y), f.constant(x), 0)
	default:
		jump = f.emit(ops[0], f.register(x), f.register(y), 0)
	}
	f.discard(right)
	f.discard(left)
	left.become(comparisonOperand, jump)
}
