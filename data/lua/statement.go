package lua

// atBlockEnd reports whether the current token ends a block.
func (p *parser) atBlockEnd() bool {
	switch p.token {
	case tokElse, tokElseif, tokEnd, tokUntil, tokEOF:
		return true
	}
	return false
}

// statements parses up to the end of a block, or up to a return or break, which must be last.
func (p *parser) statements() {
	p.descend()
	for last := false; !last && !p.atBlockEnd(); {
		last = p.token == tokReturn || p.token == tokBreak
		p.statement()
		p.accept(';')
		p.f.free = len(p.f.active)
	}
	p.depth--
}

// block is statements in a scope of their own.
func (p *parser) block() {
	p.f.enterBlock(false)
	p.statements()
	p.f.leaveBlock()
}

func (p *parser) statement() {
	switch line := p.line; {
	case p.legacy && p.legacyStatement():
	case p.token == tokIf:
		p.ifStatement(line)
	case p.accept(tokWhile):
		p.whileStatement(line)
	case p.accept(tokDo):
		p.block()
		p.expectClosing(tokEnd, tokDo, line)
	case p.accept(tokFor):
		p.forStatement(line)
	case p.accept(tokRepeat):
		p.repeatStatement(line)
	case p.accept(tokFunction):
		p.functionStatement(line)
	case p.accept(tokLocal):
		p.localStatement()
	case p.accept(tokReturn):
		p.returnStatement()
	case p.accept(tokBreak):
		p.breakStatement()
	default:
		if e := p.suffixed(); e.kind == callOperand {
			p.f.wantResults(&e, 0)
		} else {
			p.assignment(e)
		}
	}
}

// condition parses an expression, and returns the jumps that are taken if it is false.
func (p *parser) condition() jumpList {
	e := p.expression()
	p.f.continueIf(&e, true)
	return e.ifFalse
}

func (p *parser) ifStatement(line int) {
	f := p.f
	var done, otherwise jumpList
	for {
		p.next() // "if" or "elseif"
		otherwise = p.condition()
		p.expect(tokThen)
		if p.block(); p.token != tokElse && p.token != tokElseif {
			break
		}
		done = f.join(f.jump(opJump, 0, 0), done)
		f.landHere(otherwise)
		if otherwise = 0; p.accept(tokElse) {
			p.block()
			break
		}
	}
	f.landHere(otherwise)
	f.landHere(done)
	p.expectClosing(tokEnd, tokIf, line)
}

func (p *parser) whileStatement(line int) {
	f, start := p.f, p.f.here()
	exit := p.condition()
	f.enterBlock(true)
	p.expect(tokDo)
	p.block()
	f.emit(opLoop, 0, 0, start)
	p.expectClosing(tokEnd, tokWhile, line)
	f.leaveBlock()
	f.landHere(exit)
}

// repeatStatement parses a loop whose condition is within the scope of its body.
func (p *parser) repeatStatement(line int) {
	f, start := p.f, p.f.here()
	f.enterBlock(true)
	body := f.enterBlock(false)
	p.statements()
	p.expectClosing(tokUntil, tokRepeat, line)
	e := p.expression()
	if e.kind == numberOperand {
		e.kind = trueOperand // it takes no constant, which 0 and -0 would share
	}
	f.continueIf(&e, false)
	f.leaveBlock()
	f.emit(opLoop, 0, 0, start)
	if f.landHere(e.ifTrue); body.captured {
		f.emit(opClose, body.base, 0, 0)
	}
	f.leaveBlock()
}

func (p *parser) breakStatement() {
	f, captured := p.f, false
	b := f.block
	for ; b != nil && !b.loop; b = b.outer {
		captured = captured || b.captured
	}
	if b == nil {
		p.syntaxError("no loop to break")
	}
	if captured {
		f.emit(opClose, b.base, 0, 0)
	}
	b.breaks = f.join(f.jump(opJump, 0, 0), b.breaks)
}

func (p *parser) forStatement(line int) {
	p.f.enterBlock(true)
	switch name := p.expectName(); p.token {
	case '=':
		p.numericFor(name, line)
	case ',', tokIn:
		p.genericFor(name)
	default:
		p.syntaxError("'=' or 'in' expected")
	}
	p.expectClosing(tokEnd, tokFor, line)
	p.f.leaveBlock()
}

func (p *parser) numericFor(name string, line int) {
	f, base := p.f, p.f.free
	for _, local := range [...]string{"(for index)", "(for limit)", "(for step)", name} {
		f.declare(local)
	}
	p.expect('=')
	p.nextValue()
	p.expect(',')
	if p.nextValue(); p.accept(',') {
		p.nextValue()
	} else {
		f.placeNext(&operand{kind: numberOperand, number: 1})
	}
	f.emit(opForLoop, base, 0, p.forBody(opForPrepare, base))
	f.setLine(line)
}

func (p *parser) genericFor(name string) {
	f, base := p.f, p.f.free
	for _, local := range [...]string{"(for generator)", "(for state)", "(for control)", name} {
		f.declare(local)
	}
	for p.accept(',') {
		f.declare(p.expectName())
	}
	p.expect(tokIn)
	line, variables := p.line, f.pending-3
	last, n := p.expressions()
	f.adjust(3, n, &last)
	f.needRegisters(3) // for the call of the generator
	f.emit(opForIn, base, variables, p.forBody(opJump, base))
	f.setLine(line)
}

// forBody parses "do block" of a loop whose three control values are in place and whose variables
// are declared. The instruction enter jumps over it. It returns the body's first instruction.
func (p *parser) forBody(enter opcode, base int) int {
	f := p.f
	f.activate(3)
	f.free = base + 3
	p.expect(tokDo)
	over := f.jump(enter, base, 0)
	start := f.here()
	f.enterBlock(false)
	f.reserve(f.pending)
	f.activate(f.pending)
	p.block()
	f.leaveBlock()
	f.landHere(over)
	return start
}

// adjust completes a list of n expressions so that at least want values are in consecutive registers.
func (f *funcState) adjust(want, n int, last *operand) {
	missing := want - n
	if last.isMulti() {
		f.wantResults(last, max(0, missing+1))
		f.reserve(max(0, missing))
		return
	}
	if last.kind != noOperand {
		f.placeNext(last)
	}
	if missing > 0 {
		first := f.reserve(missing)
		f.emit(opNil, first, first+missing-1, 0)
	}
}

func (p *parser) functionStatement(line int) {
	target := p.variable()
	for p.token == '.' {
		p.field(&target)
	}
	method := p.token == ':'
	if method {
		p.field(&target)
	}
	body := p.function(method, line)
	p.f.store(&target, &body)
	p.f.setLine(line)
}

func (p *parser) localStatement() {
	f := p.f
	if p.accept(tokFunction) {
		f.declare(p.expectName())
		target := operand{kind: localOperand, at: f.reserve(1)}
		f.activate(1)
		body := p.function(false, p.line)
		f.store(&target, &body)
		return
	}
	for more := true; more; more = p.accept(',') {
		f.declare(p.expectName())
	}
	var last operand
	n := 0
	if p.accept('=') {
		last, n = p.expressions()
	}
	f.adjust(f.pending, n, &last)
	f.activate(f.pending)
}

func (p *parser) returnStatement() {
	f, first := p.f, p.f.free
	if p.atBlockEnd() || p.token == ';' {
		f.emit(opReturn, 0, 1, 0)
		return
	}
	last, n := p.expressions()
	switch {
	case n == 1 && last.kind == callOperand:
		f.code[last.at].op = opTailCall
	case n == 1 && !last.isMulti():
		f.emit(opReturn, f.register(&last), 2, 0)
		return
	}
	f.emit(opReturn, first, f.endList(&last, first-1), 0)
}

// assignment parses an assignment after its first target. All values are computed first, and then
// stored from the last target to the first.
func (p *parser) assignment(first operand) {
	f, targets := p.f, []operand{first}
	for {
		if !targets[len(targets)-1].isVariable() {
			p.syntaxError("syntax error")
		}
		if !p.accept(',') {
			break
		}
		target := p.suffixed()
		if target.kind == localOperand {
			f.preserve(targets, target.at)
		}
		f.checkLimit(len(targets), maxNesting-p.depth, "variables in assignment")
		targets = append(targets, target)
	}
	p.expect('=')
	last, n := p.expressions()
	left := len(targets)
	if n == left {
		left--
		f.store(&targets[left], &last)
	} else {
		f.adjust(left, n, &last)
		f.free -= max(0, n-left)
	}
	for left--; left >= 0; left-- {
		f.store(&targets[left], &operand{kind: registerOperand, at: f.free - 1})
	}
}

// preserve makes earlier targets use a copy of a local that a later target changes.
func (f *funcState) preserve(targets []operand, local int) {
	used := false
	for i := range targets {
		t := &targets[i]
		for _, register := range [...]*int{&t.at, &t.key} {
			if t.kind == indexOperand && *register == local {
				*register, used = f.free, true
			}
		}
	}
	if used {
		f.emit(opMove, f.reserve(1), local, 0)
	}
}
