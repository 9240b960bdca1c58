package lua

import (
	"math"
	"unsafe"
)

// execute runs Lua functions until the thread has only floor calls left, or yields.
func (l *Thread) execute(floor int) {
	for {
		in := l.runSimple(floor)
		fr := l.frame
		at := fr.base + int(in.a)
		switch in.op {
		case opCall:
			if l.setArguments(at, in); l.enter(at, int(in.c)-1) == yielded {
				return
			}
		case opTailCall:
			if l.setArguments(at, in); l.tailCall(at) == yielded {
				return
			}
		case opReturn:
			l.setArguments(at-1, in)
			if l.open != nil {
				l.closeUpvalues(fr.base)
			}
			if l.leave(at, l.top-at); l.depth == floor {
				return
			}
		case opForIn:
			l.forIn(fr, in)
		default:
			l.step(fr, in)
		}
	}
}

// setArguments sets the top after the values that a call or return passes, which follow the slot at.
func (l *Thread) setArguments(at int, in *instruction) {
	if in.b != 0 {
		l.top = at + int(in.b)
	}
}

// runSimple runs the common case of each instruction, and returns the first that needs more: one that
// may allocate, raise an error or call Go. The frame's pc is past it.
//
// It calls no function that is not inlined. With one such call the compiler would save all of the
// loop's variables before every instruction.
func (l *Thread) runSimple(floor int) *instruction {
resume:
	code, k := l.frame.fn.proto.code, l.frame.fn.proto.constants
	r := (*[window]Value)(l.stack[l.frame.base:])
	for pc := l.frame.pc; ; {
		in := code[pc].packed()
		pc++
		a := &r[in.a()]
		switch in.op() {
		case opMove:
			*a = r[uint8(in.b())]
			continue
		case opConstant:
			*a = k[in.c()]
			continue
		case opNil:
			for i := int(in.a()); i <= int(in.b()); i++ {
				r[uint8(i)] = Value{}
			}
			continue
		case opBool:
			*a = Bool(in.b() != 0)
			pc += int(in.c())
			continue
		case opGetUp:
			*a = *l.frame.fn.upvalues[in.b()].value
			continue
		case opSetUp:
			*l.frame.fn.upvalues[in.b()].value = *a
			continue

		case opGetGlobal:
			if n := l.frame.fn.env.candidate(&k[in.c()]); n != nil && !n.value.IsNil() && sameShort(&n.key, &k[in.c()]) {
				*a = n.value
				continue
			}
		case opGetField:
			if b := &r[uint8(in.b())]; b.is(TypeTable) {
				t := (*Table)(b.p)
				if n := t.candidate(&k[in.c()]); n != nil && !n.value.IsNil() && sameShort(&n.key, &k[in.c()]) {
					*a = n.value
					continue
				} else if n == nil && t.meta == nil {
					*a = Value{}
					continue
				}
			}
		case opGetIndex:
			if b, c := &r[uint8(in.b())], &r[uint8(in.c())]; b.is(TypeTable) && c.IsNumber() {
				if slot := (*Table)(b.p).arraySlot(c.Float()); slot != nil && !slot.IsNil() {
					*a = *slot
					continue
				}
			}
		case opGetIndexK:
			if b, c := &r[uint8(in.b())], &k[in.c()]; b.is(TypeTable) && c.IsNumber() {
				if slot := (*Table)(b.p).arraySlot(c.Float()); slot != nil && !slot.IsNil() {
					*a = *slot
					continue
				}
			}
		case opSetIndex:
			if b := &r[uint8(in.b())]; a.is(TypeTable) && b.IsNumber() && (*Table)(a.p).isPlain() {
				if slot := (*Table)(a.p).arraySlot(b.Float()); slot != nil {
					*slot = *operandRK(r, k, in.c())
					continue
				}
			}
		case opSetField:
			if a.is(TypeTable) && !(*Table)(a.p).ReadOnly {
				if n := (*Table)(a.p).candidate(&k[in.b()]); n != nil && !n.value.IsNil() && sameShort(&n.key, &k[in.b()]) {
					n.value = *operandRK(r, k, in.c())
					continue
				}
			}

		case opAdd:
			if b, c := &r[uint8(in.b())], &r[uint8(in.c())]; b.IsNumber() && c.IsNumber() {
				if x := b.float() + c.float(); !math.IsNaN(x) { // arithmetic decides the sign of NaN
					a.setNumber(x)
					continue
				}
			}
		case opSub:
			if b, c := &r[uint8(in.b())], &r[uint8(in.c())]; b.IsNumber() && c.IsNumber() {
				if x := b.float() - c.float(); nativeNaN || !math.IsNaN(x) {
					a.setNumber(x)
					continue
				}
			}
		case opMul:
			if b, c := &r[uint8(in.b())], &r[uint8(in.c())]; b.IsNumber() && c.IsNumber() {
				if x := b.float() * c.float(); !math.IsNaN(x) { // arithmetic decides the sign of NaN
					a.setNumber(x)
					continue
				}
			}
		case opDiv:
			if b, c := &r[uint8(in.b())], &r[uint8(in.c())]; b.IsNumber() && c.IsNumber() {
				if x := b.float() / c.float(); nativeNaN || !math.IsNaN(x) {
					a.setNumber(x)
					continue
				}
			}
		case opMod:
			if b, c := &r[uint8(in.b())], &r[uint8(in.c())]; b.IsNumber() && c.IsNumber() {
				if q, ok := floorOf(b.float() / c.float()); ok {
					a.setNumber(b.float() - float64(q*c.float()))
					continue
				}
			}
		case opAddK:
			if b := &r[uint8(in.b())]; b.IsNumber() {
				if x := b.float() + k[in.c()].float(); nativeNaN || !math.IsNaN(x) {
					a.setNumber(x)
					continue
				}
			}
		case opSubK:
			if b := &r[uint8(in.b())]; b.IsNumber() {
				if x := b.float() - k[in.c()].float(); nativeNaN || !math.IsNaN(x) {
					a.setNumber(x)
					continue
				}
			}
		case opMulK:
			if b := &r[uint8(in.b())]; b.IsNumber() {
				if x := b.float() * k[in.c()].float(); nativeNaN || !math.IsNaN(x) {
					a.setNumber(x)
					continue
				}
			}
		case opDivK:
			if b := &r[uint8(in.b())]; b.IsNumber() {
				if x := b.float() / k[in.c()].float(); nativeNaN || !math.IsNaN(x) {
					a.setNumber(x)
					continue
				}
			}
		case opModK:
			if b := &r[uint8(in.b())]; b.IsNumber() {
				if q, ok := floorOf(b.float() / k[in.c()].float()); ok {
					a.setNumber(b.float() - float64(q*k[in.c()].float()))
					continue
				}
			}
		case opNot:
			*a = Bool(!r[uint8(in.b())].Truthy())
			continue
		case opLen:
			if b := &r[uint8(in.b())]; b.IsString() {
				*a = Int(b.strLen())
				continue
			}

		case opJump:
			pc = int(in.c())
			continue
		case opJumpTruthy, opJumpFalsy:
			pc = in.branch(a.Truthy(), pc)
			continue
		case opJumpTruthyMove, opJumpFalsyMove:
			if b := &r[uint8(in.b())]; b.Truthy() == (in.op() == opJumpTruthyMove) {
				*a, pc = *b, int(in.c())
			}
			continue
		case opJumpEq, opJumpNotEq:
			if b := &r[uint8(in.b())]; a.IsNumber() && b.IsNumber() {
				pc = in.branch(a.float() == b.float(), pc)
				continue
			}
		case opJumpEqK, opJumpNotEqK:
			switch b := &k[in.b()]; {
			case b.IsNumber():
				pc = in.branch(a.IsNumber() && a.float() == b.float(), pc)
				continue
			case uint32(a.n) != uint32(b.n): // in type or length
				pc = in.branch(false, pc)
				continue
			case a.p == b.p:
				pc = in.branch(true, pc)
				continue
			}
		case opJumpLess, opJumpNotLess:
			if b := &r[uint8(in.b())]; a.IsNumber() && b.IsNumber() {
				pc = in.branch(a.float() < b.float(), pc)
				continue
			}
		case opJumpLessEq, opJumpNotLessEq:
			if b := &r[uint8(in.b())]; a.IsNumber() && b.IsNumber() {
				pc = in.branch(a.float() <= b.float(), pc)
				continue
			}
		case opJumpLessK, opJumpNotLessK:
			if a.IsNumber() {
				pc = in.branch(a.float() < k[in.b()].float(), pc)
				continue
			}
		case opJumpLessEqK, opJumpNotLessEqK:
			if a.IsNumber() {
				pc = in.branch(a.float() <= k[in.b()].float(), pc)
				continue
			}
		case opJumpKLess, opJumpNotKLess:
			if a.IsNumber() {
				pc = in.branch(k[in.b()].float() < a.float(), pc)
				continue
			}
		case opJumpKLessEq, opJumpNotKLessEq:
			if a.IsNumber() {
				pc = in.branch(k[in.b()].float() <= a.float(), pc)
				continue
			}

		case opLoop:
			if l.fuel -= pc - int(in.c()); l.fuel >= 0 {
				pc = int(in.c())
				continue
			}
		case opForLoop:
			limit, step := r[in.a()+1].float(), r[in.a()+2].float()
			i := a.float() + step
			if step > 0 && !(i <= limit) || !(step > 0) && !(limit <= i) {
				continue
			}
			a.n = math.Float64bits(i)
			r[in.a()+3].setNumber(i)
			if l.fuel -= pc - int(in.c()); l.fuel >= 0 {
				pc = int(in.c())
				continue
			}

		case opCall:
			fr := l.frame
			fn, next := a.Function(), fr.next
			if fn == nil || fn.proto == nil || next == nil {
				break
			}
			p, at := fn.proto, fr.base+int(in.a())
			if l.fuel < len(p.code) || p.vararg || int(in.b()) <= p.params || at+window >= len(l.stack) || l.depth >= l.maxDepth {
				break
			}
			fr.pc = pc
			next.fn, next.at, next.base, next.pc, next.want, next.tailCalls = fn, at, at+1, 0, int(in.c())-1, 0
			l.frame, l.depth, l.fuel = next, l.depth+1, l.fuel-len(p.code)
			goto resume
		case opReturn:
			fr := l.frame
			if in.b() == 2 && fr.want == 1 && l.open == nil && l.depth-1 != floor {
				l.stack[fr.at], l.frame, l.depth = *a, fr.prev, l.depth-1
				goto resume
			}
		}
		l.frame.pc = pc
		return &code[pc-1]
	}
}

// candidate returns the first node whose key has the length and hash of a string constant, or nil.
func (t *Table) candidate(key *Value) *node {
	nodes := t.nodes
	for i := uint(key.n>>32) & uint(len(nodes)-1); i < uint(len(nodes)); i = uint(nodes[i].next) - 1 {
		if nodes[i].key.n == key.n {
			return &nodes[i]
		}
	}
	return nil
}

// sameShort reports whether a candidate's key is a string constant. It says no for a long string
// at another address.
func sameShort(candidate, key *Value) bool {
	if candidate.p == key.p {
		return true
	}
	n := uintptr(uint32(key.n) >> typeBits)
	if candidate.IsNumber() || n > maxNameLen {
		return false
	}
	for n > 0 && *(*byte)(unsafe.Add(candidate.p, n-1)) == *(*byte)(unsafe.Add(key.p, n-1)) {
		n--
	}
	return n == 0
}

// floorOf is math.Floor for a number that is not 0 and fits an integer.
func floorOf(f float64) (floor float64, ok bool) {
	if floor = float64(int64(f)); floor > f {
		floor--
	}
	return floor, f != 0 && f > -1<<52 && f < 1<<52
}

// branch returns the next instruction after a conditional jump whose even opcode tests for holds.
func (in packed) branch(holds bool, pc int) int {
	if holds == (in.op()&1 == 0) {
		return int(in.c())
	}
	return pc
}

func operandRK(r *[window]Value, k []Value, c int32) *Value {
	if c < 0 {
		return &k[^c]
	}
	return &r[uint8(c)]
}

// arraySlot returns the slot of a number in the array part; nil if it is not there.
func (t *Table) arraySlot(f float64) *Value {
	if i := int(f); float64(i) == f && uint(i-1) < uint(len(t.array)) {
		return &t.array[i-1]
	}
	return nil
}

// isPlain reports whether an assignment to any key simply stores the value.
func (t *Table) isPlain() bool { return t.meta == nil && !t.ReadOnly }
