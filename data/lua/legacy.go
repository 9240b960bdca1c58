package lua

import (
	"fmt"
	"slices"
)

// Limits of CompileLegacy that are higher than those of Lua 5.1.
const (
	maxLegacyNesting  = 5000
	maxLegacyUpvalues = 255
)

// CompileLegacy is Compile for a source that an earlier, more lenient compiler has accepted. It also
// accepts goto and labels, empty statements, a call's parenthesis on a new line, a keyword directly
// after a number, escapes above 255, deeper nesting and more upvalues.
func CompileLegacy(source, name string) (*Proto, error) {
	if proto, err := Compile(source, name); err == nil {
		return proto, nil // "goto" may be a name in it
	}
	return compile(source, name, maxNesting-maxLegacyNesting, true)
}

// label is a label, or a goto whose label is not known yet.
type label struct {
	name   string
	pc     int // a goto is an opClose and a jump
	active int // locals that are active there; for a goto, in the block that it has reached
}

// labels are those of a block, and the gotos in it that are still open.
type labels struct{ defined, open []label }

func (f *funcState) labels() *labels {
	if f.block == nil {
		return &f.rootLabels
	}
	return &f.block.labels
}

// legacyStatement parses a statement that Lua 5.1 does not have, and reports whether there was one.
func (p *parser) legacyStatement() bool {
	f := p.f
	switch {
	case p.token == ';':
	case p.token == tokName && p.text == "goto":
		p.next()
		jump := label{name: p.expectName(), pc: f.emit(opClose, 0, 0, 0), active: len(f.active)}
		f.emit(opJump, 0, 0, 0)
		f.addGoto(jump)
	case p.accept(tokLabel):
		target := label{name: p.expectName(), pc: f.here(), active: len(f.active)}
		p.expect(tokLabel)
		scope := f.labels()
		scope.defined = append(scope.defined, target)
		f.checkLimit(len(scope.defined), maxLocals, "labels")
		scope.open = slices.DeleteFunc(scope.open, func(jump label) bool { return f.link(jump, target) })
	default:
		return false
	}
	return true
}

// addGoto links a goto to an earlier label of the current block, or leaves it open there.
func (f *funcState) addGoto(jump label) {
	scope := f.labels()
	if !slices.ContainsFunc(scope.defined, func(target label) bool { return f.link(jump, target) }) {
		scope.open = append(scope.open, jump)
	}
}

// link makes a goto jump to a label if that has its name.
func (f *funcState) link(jump, target label) bool {
	if jump.name != target.name {
		return false
	}
	f.code[jump.pc].a = uint8(min(jump.active, target.active))
	in := &f.code[jump.pc+1]
	if in.c = int32(target.pc); target.pc <= jump.pc {
		in.op = opLoop
	}
	return true
}

// raiseGotos moves the open gotos of a block that has ended to the one around it.
func (f *funcState) raiseGotos(b *block) {
	for _, jump := range b.labels.open {
		jump.active = b.base
		f.addGoto(jump)
	}
}

// checkGotos fails for a goto that is still open at the end of its function.
func (f *funcState) checkGotos() {
	for _, jump := range f.rootLabels.open {
		f.p.fail(fmt.Sprintf("no visible label '%s' for goto", jump.name))
	}
}
