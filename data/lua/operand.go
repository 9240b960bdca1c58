package lua

// operandKind says where the value of an expression is.
type operandKind uint8

const (
	noOperand     operandKind = iota // an empty list of expressions
	nilOperand                       //
	trueOperand                      //
	falseOperand                     //
	numberOperand                    // number
	stringOperand                    // the constant at

	localOperand   // the register at, which is a variable
	upvalueOperand // the upvalue at
	globalOperand  // named by the constant at
	indexOperand   // in the table in register at, under RK(key)

	comparisonOperand // true if the conditional jump at is taken
	unplacedOperand   // computed by the instruction at, whose target register is still open
	registerOperand   // the register at
	callOperand       // the results of the call at
	varargOperand     // the results of the opVararg at
)

// operand is an expression whose last instructions are not emitted yet, so that its user can decide
// where the value goes.
type operand struct {
	kind    operandKind
	at, key int
	number  float64
	// ifTrue and ifFalse are the jumps that leave the expression early, from "or" and "and".
	ifTrue, ifFalse jumpList
}

func (e *operand) hasJumps() bool   { return e.ifTrue != 0 || e.ifFalse != 0 }
func (e *operand) isNumeral() bool  { return e.kind == numberOperand && !e.hasJumps() }
func (e *operand) isMulti() bool    { return e.kind == callOperand || e.kind == varargOperand }
func (e *operand) isVariable() bool { return e.kind >= localOperand && e.kind <= indexOperand }
func (e *operand) isConstant() bool {
	return e.kind >= nilOperand && e.kind <= stringOperand && !e.hasJumps()
}

func (e *operand) become(kind operandKind, at int) { e.kind, e.at = kind, at }

// MultipleResults asks a call for all of its results.
const MultipleResults = -1

// wantResults sets how many values a call or "..." yields.
func (f *funcState) wantResults(e *operand, n int) {
	in := &f.code[e.at]
	if in.c = int32(n + 1); e.kind == varargOperand {
		in.a = uint8(f.reserve(1))
	}
}

// read emits the instruction that reads a variable, and cuts a call or "..." to one value.
func (f *funcState) read(e *operand) {
	switch e.kind {
	case localOperand:
		e.kind = registerOperand
	case upvalueOperand:
		e.become(unplacedOperand, f.emit(opGetUp, 0, e.at, 0))
	case globalOperand:
		e.become(unplacedOperand, f.emit(opGetGlobal, 0, 0, e.at))
	case indexOperand:
		f.release(e.key)
		f.release(e.at)
		op, key := f.indexing(opGetIndex, e.key)
		e.become(unplacedOperand, f.emit(op, 0, e.at, key))
	case callOperand:
		e.become(registerOperand, int(f.code[e.at].a))
	case varargOperand:
		e.kind = unplacedOperand
	}
}

// indexing returns the variant of opGetIndex or opSetIndex for the key RK(rk), and its operand.
func (f *funcState) indexing(op opcode, rk int) (opcode, int) {
	switch {
	case rk >= 0:
		return op, rk
	case f.constants[^rk].IsString():
		return op + opGetField - opGetIndex, ^rk
	}
	return op + opGetIndexK - opGetIndex, ^rk
}

// discard releases the register of an operand that has been used.
func (f *funcState) discard(e *operand) {
	if e.kind == registerOperand {
		f.release(e.at)
	}
}

// load puts the value that the expression has when it takes no early jump into a register.
func (f *funcState) load(e *operand, register int) {
	switch f.read(e); e.kind {
	case nilOperand:
		f.emit(opNil, register, register, 0)
	case trueOperand:
		f.emit(opBool, register, 1, 0)
	case falseOperand:
		f.emit(opBool, register, 0, 0)
	case numberOperand, stringOperand:
		f.emit(opConstant, register, 0, f.constant(e))
	case unplacedOperand:
		f.code[e.at].a = uint8(register)
	case registerOperand:
		if e.at != register {
			f.emit(opMove, register, e.at, 0)
		}
	default:
		return
	}
	e.become(registerOperand, register)
}

// loadAnywhere is load into a new register, unless the value is in one.
func (f *funcState) loadAnywhere(e *operand) {
	if e.kind != registerOperand {
		f.load(e, f.reserve(1))
	}
}

// place puts the expression's value into a register, on every path.
func (f *funcState) place(e *operand, register int) {
	if f.load(e, register); e.kind == comparisonOperand {
		e.ifTrue = f.join(jumpList(e.at+1), e.ifTrue)
	}
	loadFalse, loadTrue := 0, 0
	if f.needsLoader(e.ifTrue) || f.needsLoader(e.ifFalse) {
		var over jumpList
		if e.kind != comparisonOperand {
			over = f.jump(opJump, 0, 0)
		}
		loadFalse, loadTrue = f.emit(opBool, register, 0, 1), f.emit(opBool, register, 1, 0)
		f.landHere(over)
	}
	f.landValues(e.ifFalse, register, loadFalse)
	f.landValues(e.ifTrue, register, loadTrue)
	*e = operand{kind: registerOperand, at: register}
}

// placeNext puts the value into the first free register.
func (f *funcState) placeNext(e *operand) {
	f.read(e)
	f.discard(e)
	f.place(e, f.reserve(1))
}

// register returns a register that has the value. That of a local is used as it is, so the
// instruction sees a change that a later operand makes to it, as in Lua 5.1.
func (f *funcState) register(e *operand) int {
	switch f.read(e); {
	case e.kind == registerOperand && !e.hasJumps():
	case e.kind == registerOperand && e.at >= len(f.active):
		f.place(e, e.at)
	default:
		f.placeNext(e)
	}
	return e.at
}

// settle emits all but the last step of the expression.
func (f *funcState) settle(e *operand) {
	if e.hasJumps() {
		f.register(e)
	} else {
		f.read(e)
	}
}

// constant returns the index of a constant operand.
func (f *funcState) constant(e *operand) int {
	switch e.kind {
	case numberOperand:
		return f.numberConstant(e.number)
	case stringOperand:
		return e.at
	case nilOperand:
		return f.otherConstant(Nil)
	}
	return f.otherConstant(Bool(e.kind == trueOperand))
}

// registerOrConstant returns the value as an RK operand.
func (f *funcState) registerOrConstant(e *operand) int {
	if e.isConstant() {
		if k := f.constant(e); fitsB(k) {
			return ^k
		}
	}
	return f.register(e)
}

// index makes table, which is in a register, the expression table[key].
func (f *funcState) index(table, key *operand) {
	table.kind, table.key = indexOperand, f.registerOrConstant(key)
}

// store assigns the value of e to a variable.
func (f *funcState) store(variable, e *operand) {
	switch variable.kind {
	case localOperand:
		f.read(e)
		f.discard(e)
		f.place(e, variable.at)
		return
	case upvalueOperand:
		f.emit(opSetUp, f.register(e), variable.at, 0)
	case globalOperand:
		f.emit(opSetGlobal, f.register(e), 0, variable.at)
	default:
		op, key := f.indexing(opSetIndex, variable.key)
		f.emit(op, variable.at, key, f.registerOrConstant(e))
	}
	f.discard(e)
}

// continueIf emits code that continues with the next instruction if the truth of e is want, and
// otherwise takes one of e's early jumps.
func (f *funcState) continueIf(e *operand, want bool) {
	var leave jumpList
	switch f.read(e); {
	case e.kind == comparisonOperand:
		if leave = jumpList(e.at + 1); want {
			f.code[e.at].op ^= 1
		}
	case want && e.kind >= trueOperand && e.kind <= stringOperand && e.kind != falseOperand:
	case !want && (e.kind == nilOperand || e.kind == falseOperand):
	default:
		leave = f.jumpOn(e, !want)
	}
	leaving, staying := &e.ifFalse, &e.ifTrue
	if !want {
		leaving, staying = staying, leaving
	}
	*leaving = f.join(leave, *leaving)
	f.landHere(*staying)
	*staying = 0
}

// jumpOn emits a jump that is taken if the truth of e is when.
func (f *funcState) jumpOn(e *operand, when bool) jumpList {
	negation := opcode(1)
	if when {
		negation = 0
	}
	if last := f.here() - 1; e.kind == unplacedOperand && e.at == last && f.code[last].op == opNot {
		tested := int(f.code[last].b)
		f.code, f.lines = f.code[:last], f.lines[:last]
		return f.jump(opJumpFalsy^negation, tested, 0)
	}
	f.loadAnywhere(e)
	f.discard(e)
	return f.jump(opJumpTruthyMove^negation, 0, e.at)
}
