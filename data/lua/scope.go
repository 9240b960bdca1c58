package lua

import (
	"slices"
	"strings"
)

// declare adds a local variable, which is not visible until activate.
func (f *funcState) declare(name string) {
	f.pending++
	f.checkLimit(len(f.active)+f.pending, maxLocals, "local variables")
	f.locals = append(f.locals, localName{name: strings.Clone(name)})
}

// activate makes the first n declared variables visible.
func (f *funcState) activate(n int) {
	for ; n > 0; n-- {
		i := len(f.locals) - f.pending
		f.locals[i].from = int32(f.here())
		f.active = append(f.active, i)
		f.pending--
	}
}

// deactivate ends the variables from a register on.
func (f *funcState) deactivate(from int) {
	for _, i := range f.active[from:] {
		f.locals[i].to = int32(f.here())
	}
	f.active = f.active[:from]
}

func (f *funcState) enterBlock(loop bool) *block {
	f.block = &block{outer: f.block, base: len(f.active), loop: loop}
	return f.block
}

func (f *funcState) leaveBlock() {
	b := f.block
	f.block = b.outer
	if f.deactivate(b.base); b.captured {
		f.emit(opClose, b.base, 0, 0)
	}
	f.free = b.base
	f.landHere(b.breaks)
	f.raiseGotos(b)
}

// resolve finds the local variable or upvalue of a name; false if it is a global. inner says that a
// nested function asks.
func (f *funcState) resolve(name string, inner bool) (operand, bool) {
	for register := len(f.active) - 1; register >= 0; register-- {
		if f.locals[f.active[register]].name == name {
			if inner {
				f.capture(register)
			}
			return operand{kind: localOperand, at: register}, true
		}
	}
	if f.outer == nil {
		return operand{}, false
	}
	outside, ok := f.outer.resolve(name, true)
	if !ok {
		return operand{}, false
	}
	source := upvalueSource{name: name, local: outside.kind == localOperand, index: uint8(outside.at)}
	at := slices.Index(f.upvalues, source)
	if at < 0 {
		at = len(f.upvalues)
		limit := maxUpvalues
		if f.p.legacy {
			limit = maxLegacyUpvalues
		}
		f.checkLimit(at+1, limit, "upvalues")
		source.name = strings.Clone(name)
		f.upvalues = append(f.upvalues, source)
	}
	return operand{kind: upvalueOperand, at: at}, true
}

// capture notes that a closure refers to a local, whose block must then close it.
func (f *funcState) capture(register int) {
	b := f.block
	for b != nil && b.base > register {
		b = b.outer
	}
	if b != nil {
		b.captured = true
	}
}
