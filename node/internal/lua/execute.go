package lua

// execute runs Lua functions until the thread has only floor calls left, or yields.
//
// The loop handles the common case of each instruction. For any other it leaves the switch and calls
// step, which can raise an error, call a metamethod and move the stack.
func (l *Thread) execute(floor int) {
resume:
	fr := l.frame
	code, k := fr.fn.proto.code, fr.fn.proto.constants
	r := (*[window]Value)(l.stack[fr.base:])
	for pc := fr.pc; ; {
		in := &code[pc]
		pc++
		a := &r[in.a]
		switch in.op {
		case opMove:
			*a = r[uint8(in.b)]
			continue
		case opConstant:
			*a = k[in.c]
			continue
		case opNil:
			for i := int(in.a); i <= int(in.b); i++ {
				r[uint8(i)] = Value{}
			}
			continue
		case opBool:
			*a = Bool(in.b != 0)
			pc += int(in.c)
			continue
		case opGetUp:
			*a = *fr.fn.upvalues[in.b].value
			continue
		case opSetUp:
			*fr.fn.upvalues[in.b].value = *a
			continue

		case opGetGlobal:
			if n := fr.fn.env.findString(k[in.c]); n != nil && !n.value.IsNil() {
				*a = n.value
				continue
			}
		case opGetField:
			if b := &r[uint8(in.b)]; b.is(TypeTable) {
				t := (*Table)(b.p)
				if n := t.findString(k[in.c]); n != nil && !n.value.IsNil() {
					*a = n.value
					continue
				} else if t.meta == nil {
					*a = Value{}
					continue
				}
			}
		case opGetIndex:
			if slot := arraySlot(&r[uint8(in.b)], &r[uint8(in.c)]); slot != nil && !slot.IsNil() {
				*a = *slot
				continue
			}
		case opGetIndexK:
			if slot := arraySlot(&r[uint8(in.b)], &k[in.c]); slot != nil && !slot.IsNil() {
				*a = *slot
				continue
			}
		case opSetIndex:
			if slot := arraySlot(a, &r[uint8(in.b)]); slot != nil && (*Table)(a.p).isPlain() {
				*slot = *operandRK(r, k, in.c)
				continue
			}
		case opSetField:
			if a.is(TypeTable) && !(*Table)(a.p).ReadOnly {
				if n := (*Table)(a.p).findString(k[in.b]); n != nil && !n.value.IsNil() {
					n.value = *operandRK(r, k, in.c)
					continue
				}
			}

		case opAdd:
			if b, c := &r[uint8(in.b)], &r[uint8(in.c)]; b.IsNumber() && c.IsNumber() {
				*a = Number(b.Float() + c.Float())
				continue
			}
		case opSub:
			if b, c := &r[uint8(in.b)], &r[uint8(in.c)]; b.IsNumber() && c.IsNumber() {
				*a = Number(b.Float() - c.Float())
				continue
			}
		case opMul:
			if b, c := &r[uint8(in.b)], &r[uint8(in.c)]; b.IsNumber() && c.IsNumber() {
				*a = Number(b.Float() * c.Float())
				continue
			}
		case opDiv:
			if b, c := &r[uint8(in.b)], &r[uint8(in.c)]; b.IsNumber() && c.IsNumber() {
				*a = Number(b.Float() / c.Float())
				continue
			}
		case opMod:
			if b, c := &r[uint8(in.b)], &r[uint8(in.c)]; b.IsNumber() && c.IsNumber() {
				*a = Number(mod(b.Float(), c.Float()))
				continue
			}
		case opAddK:
			if b := &r[uint8(in.b)]; b.IsNumber() {
				*a = Number(b.Float() + k[in.c].Float())
				continue
			}
		case opSubK:
			if b := &r[uint8(in.b)]; b.IsNumber() {
				*a = Number(b.Float() - k[in.c].Float())
				continue
			}
		case opMulK:
			if b := &r[uint8(in.b)]; b.IsNumber() {
				*a = Number(b.Float() * k[in.c].Float())
				continue
			}
		case opDivK:
			if b := &r[uint8(in.b)]; b.IsNumber() {
				*a = Number(b.Float() / k[in.c].Float())
				continue
			}
		case opModK:
			if b := &r[uint8(in.b)]; b.IsNumber() {
				*a = Number(mod(b.Float(), k[in.c].Float()))
				continue
			}
		case opNot:
			*a = Bool(!r[uint8(in.b)].Truthy())
			continue
		case opLen:
			if b := &r[uint8(in.b)]; b.is(TypeTable) {
				*a = Int((*Table)(b.p).Len())
				continue
			}

		case opJump:
			pc = int(in.c)
			continue
		case opJumpTruthy, opJumpFalsy:
			pc = in.branch(a.Truthy(), pc)
			continue
		case opJumpTruthyMove, opJumpFalsyMove:
			if b := &r[uint8(in.b)]; b.Truthy() == (in.op == opJumpTruthyMove) {
				*a, pc = *b, int(in.c)
			}
			continue
		case opJumpEq, opJumpNotEq:
			if b := &r[uint8(in.b)]; a.IsNumber() && b.IsNumber() {
				pc = in.branch(a.Float() == b.Float(), pc)
				continue
			}
		case opJumpEqK, opJumpNotEqK:
			switch b := &k[in.b]; {
			case b.IsNumber():
				pc = in.branch(a.IsNumber() && a.Float() == b.Float(), pc)
				continue
			case uint32(a.n) != uint32(b.n): // in type or length
				pc = in.branch(false, pc)
				continue
			case a.p == b.p:
				pc = in.branch(true, pc)
				continue
			}
		case opJumpLess, opJumpNotLess:
			if b := &r[uint8(in.b)]; a.IsNumber() && b.IsNumber() {
				pc = in.branch(a.Float() < b.Float(), pc)
				continue
			}
		case opJumpLessEq, opJumpNotLessEq:
			if b := &r[uint8(in.b)]; a.IsNumber() && b.IsNumber() {
				pc = in.branch(a.Float() <= b.Float(), pc)
				continue
			}
		case opJumpLessK, opJumpNotLessK:
			if a.IsNumber() {
				pc = in.branch(a.Float() < k[in.b].Float(), pc)
				continue
			}
		case opJumpLessEqK, opJumpNotLessEqK:
			if a.IsNumber() {
				pc = in.branch(a.Float() <= k[in.b].Float(), pc)
				continue
			}
		case opJumpKLess, opJumpNotKLess:
			if a.IsNumber() {
				pc = in.branch(k[in.b].Float() < a.Float(), pc)
				continue
			}
		case opJumpKLessEq, opJumpNotKLessEq:
			if a.IsNumber() {
				pc = in.branch(k[in.b].Float() <= a.Float(), pc)
				continue
			}

		case opLoop:
			if l.fuel -= pc - int(in.c); l.fuel >= 0 {
				pc = int(in.c)
				continue
			}
		case opForLoop:
			limit, step := r[in.a+1].Float(), r[in.a+2].Float()
			i := a.Float() + step
			if step > 0 && !(i <= limit) || !(step > 0) && !(limit <= i) {
				continue
			}
			v := Number(i)
			a.n, r[in.a+3] = v.n, v
			if l.fuel -= pc - int(in.c); l.fuel >= 0 {
				pc = int(in.c)
				continue
			}

		case opForIn:
			fr.pc = pc
			l.forIn(fr, in, r)
			goto resume

		case opCall:
			fr.pc = pc
			at := fr.base + int(in.a)
			if in.b != 0 {
				l.top = at + int(in.b)
			}
			// The common call of a Lua function needs only its frame.
			if fn, next := a.Function(), fr.next; fn != nil && fn.proto != nil && next != nil {
				p := fn.proto
				if fuel := l.fuel - len(p.code); fuel >= 0 && !p.vararg && l.top > at+p.params && at+window < len(l.stack) && l.depth < l.maxDepth {
					next.fn, next.at, next.base, next.want, next.tailCalls = fn, at, at+1, int(in.c)-1, 0
					l.frame, l.depth, l.fuel = next, l.depth+1, fuel
					fr, code, k, r, pc = next, p.code, p.constants, (*[window]Value)(l.stack[at+1:]), 0
					continue
				}
			}
			if l.enter(at, int(in.c)-1) == yielded {
				return
			}
			goto resume
		case opTailCall:
			fr.pc = pc
			at := fr.base + int(in.a)
			if in.b != 0 {
				l.top = at + int(in.b)
			}
			if l.tailCall(at) == yielded {
				return
			}
			goto resume
		case opReturn:
			if in.b == 2 && fr.want == 1 && l.open == nil && l.depth-1 != floor {
				l.stack[fr.at], l.frame, l.depth = *a, fr.prev, l.depth-1
				goto resume
			}
			first, n := fr.base+int(in.a), int(in.b)-1
			if n < 0 {
				n = l.top - first
			}
			if l.open != nil {
				l.closeUpvalues(fr.base)
			}
			if l.leave(first, n); l.depth == floor {
				return
			}
			goto resume
		}
		fr.pc = pc
		l.step(fr, in)
		goto resume
	}
}

// branch returns the next instruction after a conditional jump whose even opcode tests for holds.
func (in *instruction) branch(holds bool, pc int) int {
	if holds == (in.op&1 == 0) {
		return int(in.c)
	}
	return pc
}

func operandRK(r *[window]Value, k []Value, c int32) *Value {
	if c < 0 {
		return &k[^c]
	}
	return &r[uint8(c)]
}

// arraySlot returns the slot of a key in the array part of a table; nil if it is not there.
func arraySlot(table, key *Value) *Value {
	if table.is(TypeTable) && key.IsNumber() {
		array, f := (*Table)(table.p).array, key.Float()
		if i := int(f); float64(i) == f && uint(i-1) < uint(len(array)) {
			return &array[i-1]
		}
	}
	return nil
}

// isPlain reports whether an assignment to any key simply stores the value.
func (t *Table) isPlain() bool { return t.meta == nil && !t.ReadOnly }
