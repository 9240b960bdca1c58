package lua

// noRegister is given for a value that is in no register, and so has no name in an error.
const noRegister = -1

// step runs an instruction in its general case, see runSimple. fr.pc is past it.
func (l *Thread) step(fr *frame, in *instruction) {
	p := fr.fn.proto
	r, k := (*[window]Value)(l.stack[fr.base:]), p.constants
	if in.op == opSetList {
		l.setList(fr, in)
		return
	}
	l.top = fr.base + p.registers
	var result Value
	switch b := int(in.b); in.op {
	case opGetGlobal:
		result = l.index(fr.fn.env.Value(), k[in.c], noRegister)
	case opGetField, opGetIndexK:
		result = l.index(r[b], k[in.c], b)
	case opGetIndex:
		result = l.index(r[b], l.asKey(&r[in.c]), b)
	case opMethod:
		r[in.a+1] = r[b]
		result = l.index(r[b], k[in.c], b)
	case opNewTable:
		result = l.NewTable(decodeSize(int(in.c)), decodeSize(b)).Value()
	case opAdd, opSub, opMul, opDiv, opMod, opPow:
		result = l.arithmetic(in.op, r[b], r[in.c], b, int(in.c))
	case opAddK, opSubK, opMulK, opDivK, opModK, opPowK:
		result = l.arithmetic(in.op-opAddK+opAdd, r[b], k[in.c], b, noRegister)
	case opNegate:
		result = l.arithmetic(opNegate, r[b], r[b], b, b)
	case opLen:
		if !r[b].is(TypeTable) {
			l.typeError(r[b], b, "get length of")
		}
		result = Int(r[b].Table().Len())
	case opConcat:
		result = l.concat(fr.base+b, fr.base+int(in.c))
	case opClosure:
		result = l.closure(fr, p.protos[in.c])
	default:
		l.stepWithoutResult(fr, in, r, k)
		return
	}
	l.stack[fr.base+int(in.a)] = result
}

// stepWithoutResult is step for the instructions that do not just set R[a].
func (l *Thread) stepWithoutResult(fr *frame, in *instruction, r *[window]Value, k []Value) {
	switch a := int(in.a); in.op {
	case opSetGlobal:
		l.assign(fr.fn.env.Value(), k[in.c], r[a], noRegister)
	case opSetField, opSetIndexK:
		l.assign(r[a], k[in.b], *operandRK(r, k, in.c), a)
	case opSetIndex:
		l.assign(r[a], l.asKey(&r[in.b]), *operandRK(r, k, in.c), a)
	case opJumpEq, opJumpNotEq:
		fr.pc = in.packed().branch(l.equal(r[a], r[in.b]), fr.pc)
	case opJumpEqK, opJumpNotEqK:
		fr.pc = in.packed().branch(l.equal(r[a], k[in.b]), fr.pc)
	case opJumpLess, opJumpNotLess:
		fr.pc = in.packed().branch(l.Less(r[a], r[in.b]), fr.pc)
	case opJumpLessEq, opJumpNotLessEq:
		fr.pc = in.packed().branch(l.lessOrEqual(r[a], r[in.b]), fr.pc)
	case opJumpLessK, opJumpNotLessK, opJumpLessEqK, opJumpNotLessEqK:
		l.orderError(r[a], k[in.b])
	case opJumpKLess, opJumpNotKLess, opJumpKLessEq, opJumpNotKLessEq:
		l.orderError(k[in.b], r[a])
	case opLoop, opForLoop:
		l.refuel()
		fr.pc = int(in.c)
	case opForPrepare:
		for i, what := range [...]string{"initial value", "limit", "step"} {
			f, ok := l.ToNumber(r[a+i])
			if !ok {
				l.runtimeError("'for' " + what + " must be a number")
			}
			r[a+i] = Number(f)
		}
		r[a], fr.pc = Number(r[a].Float()-r[a+2].Float()), int(in.c)
	case opVararg:
		l.varargs(fr, fr.base+a, int(in.c)-1)
	case opClose:
		l.closeUpvalues(fr.base + a)
	}
}

// asKey returns the value of a register, and keeps a string's hash there for its next use.
func (l *Thread) asKey(register *Value) Value {
	if register.IsString() {
		register.n = l.hashed(*register).n
	}
	return *register
}

func (l *Thread) setList(fr *frame, in *instruction) {
	first, n := fr.base+int(in.a)+1, int(in.b)
	if n == 0 {
		n = l.top - first
	}
	t := l.stack[first-1].Table()
	if size := int(in.c) + n; size > len(t.array) {
		t.resize(l, size, len(t.nodes))
	}
	copy(t.array[in.c:], l.stack[first:first+n])
}

// The iterators of pairs and ipairs, which a generic for runs without a call.
var (
	// Next is the function that pairs returns.
	Next = Native(NextFunc)
	// NextIndex is the function that ipairs returns.
	NextIndex = Native(func(l *Thread) int {
		i := l.CheckInt(2) + 1
		if v := l.CheckTable(1).GetInt(i); !v.IsNil() {
			return l.Return(Int(i), v)
		}
		return 0
	})
)

// NextFunc is the function next.
func NextFunc(l *Thread) int {
	t, after := l.CheckTable(1), l.Arg(2)
	if after.IsString() {
		after = l.hashed(after)
	}
	key, value := t.Next(l, after)
	if key.IsNil() {
		return l.Return(key)
	}
	return l.Return(key, value)
}

// forIn gets the next values of a generic for, and repeats the loop if there are any.
func (l *Thread) forIn(fr *frame, in *instruction) {
	loop := l.stack[fr.base+int(in.a):]
	t, control := loop[1].Table(), loop[2]
	direct, at := t != nil && in.b <= 2, -1
	if direct && loop[0] == Next {
		at = t.positionAfter(control)
	}
	switch {
	case at >= 0:
		loop[3], loop[4] = t.entryFrom(l, at)
	case direct && loop[0] == NextIndex && control.IsNumber() && control.Float() >= 0 && control.Float() < 1<<maxArrayBits:
		i := int(control.Float()) + 1
		if loop[3], loop[4] = Int(i), t.GetInt(i); loop[4].IsNil() {
			return
		}
	default:
		copy(loop[3:6], loop)
		l.top = fr.base + int(in.a) + 6
		l.Call(2, int(in.b))
		loop = l.stack[fr.base+int(in.a):]
	}
	if !loop[3].IsNil() {
		l.Work(fr.pc - int(in.c))
		loop[2], fr.pc = loop[3], int(in.c)
	}
}
