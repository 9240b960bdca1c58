package lua

// expression parses an expression.
func (p *parser) expression() operand { return p.subexpression(0) }

// subexpression parses operators that bind more tightly than limit.
func (p *parser) subexpression(limit int) (e operand) {
	p.descend()
	if t := p.token; t == tokNot || t == '-' || t == '#' {
		p.next()
		e = p.subexpression(unaryPriority)
		p.f.unary(t, &e)
	} else {
		e = p.simple()
	}
	for {
		t := p.token
		left, right := priorities(t)
		if left <= limit {
			p.depth--
			return e
		}
		p.next()
		p.f.beforeRight(t, &e)
		other := p.subexpression(right)
		p.f.binary(t, &e, &other)
	}
}

// expressions parses a list. All values but the last are put into the next registers.
func (p *parser) expressions() (last operand, n int) {
	for n = 1; ; n++ {
		if last = p.expression(); !p.accept(',') {
			return last, n
		}
		p.f.placeNext(&last)
	}
}

// nextValue parses an expression into the next register.
func (p *parser) nextValue() {
	e := p.expression()
	p.f.placeNext(&e)
}

func (p *parser) simple() (e operand) {
	switch p.token {
	case tokNumber:
		e = operand{kind: numberOperand, number: p.number}
	case tokString:
		e = operand{kind: stringOperand, at: p.f.stringConstant(p.text)}
	case tokNil:
		e.kind = nilOperand
	case tokTrue:
		e.kind = trueOperand
	case tokFalse:
		e.kind = falseOperand
	case tokDots:
		if !p.f.vararg {
			p.syntaxError("cannot use '...' outside a vararg function")
		}
		p.f.needsArg = false
		e = operand{kind: varargOperand, at: p.f.emit(opVararg, 0, 0, 2)}
	case '{':
		return p.constructor()
	case tokFunction:
		p.next()
		return p.function(false, p.line)
	default:
		return p.suffixed()
	}
	p.next()
	return e
}

func (p *parser) variable() operand {
	name := p.expectName()
	if e, ok := p.f.resolve(name, false); ok {
		return e
	}
	return operand{kind: globalOperand, at: p.f.stringConstant(name)}
}

// suffixed parses a name or an expression in parentheses, and the fields and calls that follow it.
func (p *parser) suffixed() (e operand) {
	f := p.f
	switch line := p.line; {
	case p.token == tokName:
		e = p.variable()
	case p.accept('('):
		e = p.expression()
		p.expectClosing(')', '(', line)
		f.read(&e)
	default:
		p.syntaxError("unexpected symbol")
	}
	for {
		switch p.token {
		case '.':
			p.field(&e)
		case '[':
			f.register(&e)
			key := p.bracketed()
			f.index(&e, &key)
		case ':':
			p.next()
			name := p.nameAsString()
			object := f.register(&e)
			f.discard(&e)
			e.at = f.reserve(2)
			f.emit(opMethod, e.at, object, name.at)
			p.call(&e)
		case '(', '{', tokString:
			f.placeNext(&e)
			p.call(&e)
		default:
			return e
		}
	}
}

// field parses ".name" or ":name" after e.
func (p *parser) field(e *operand) {
	p.f.register(e)
	p.next()
	key := p.nameAsString()
	p.f.index(e, &key)
}

// bracketed parses "[expression]".
func (p *parser) bracketed() operand {
	p.next()
	key := p.expression()
	p.f.settle(&key)
	p.expect(']')
	return key
}

// call parses the arguments for the function in e's register.
func (p *parser) call(e *operand) {
	f, line := p.f, p.line
	var last operand
	switch p.token {
	case '(':
		if line != p.lastLine && !p.legacy {
			p.syntaxError("ambiguous syntax (function call x new statement)")
		}
		if p.next(); p.token != ')' {
			last, _ = p.expressions()
		}
		if last.kind == varargOperand {
			f.needRegisters(1) // Lua 5.1 reports this limit before it reads on
		}
		p.expectClosing(')', '(', line)
	case '{', tokString:
		last = p.simple()
	default:
		p.syntaxError("function arguments expected")
	}
	base := e.at
	e.become(callOperand, f.emit(opCall, base, f.endList(&last, base), 2))
	f.setLine(line)
	f.free = base + 1
}

// endList puts the last value of a list into its register. It returns the operand b for a list
// that starts after the register base: its length plus one, or 0 if that is known only at run time.
func (f *funcState) endList(last *operand, base int) int {
	switch {
	case last.isMulti():
		f.wantResults(last, MultipleResults)
		return 0
	case last.kind != noOperand:
		f.placeNext(last)
	}
	return f.free - base
}

// function parses a function's parameters and body.
func (p *parser) function(method bool, line int) operand {
	f := p.openFunction(line)
	p.expect('(')
	if method {
		f.declare("self")
	}
	for more := p.token != ')'; more; more = !f.vararg && p.accept(',') {
		switch {
		case p.token == tokName:
			f.declare(p.expectName())
		case p.accept(tokDots):
			f.declare("arg")
			f.vararg, f.needsArg = true, true
		default:
			p.syntaxError("<name> or '...' expected")
		}
	}
	if f.params = f.pending; f.vararg {
		f.params--
	}
	f.reserve(f.pending)
	f.activate(f.pending)
	p.expect(')')
	p.statements()
	p.expectClosing(tokEnd, tokFunction, line)
	proto := p.closeFunction()
	outer := p.f
	outer.protos = append(outer.protos, proto)
	return operand{kind: unplacedOperand, at: outer.emit(opClosure, 0, 0, len(outer.protos)-1)}
}

// listBatch is how many positional items of a constructor are stored by one instruction.
const listBatch = 50

// constructor parses a table constructor.
func (p *parser) constructor() operand {
	f, line := p.f, p.line
	create := f.emit(opNewTable, 0, 0, 0)
	table := operand{kind: unplacedOperand, at: create}
	f.placeNext(&table)
	p.expect('{')
	var item operand // the last positional item, until it is known not to end the list
	items, stored, fields := 0, 0, 0
	flush := func(count int) {
		f.emit(opSetList, table.at, count, stored)
		stored, f.free = items, table.at+1
	}
	for more := true; more && p.token != '}'; more = p.accept(',') || p.accept(';') {
		if item.kind != noOperand {
			f.placeNext(&item)
			if item.kind = noOperand; items-stored == listBatch {
				flush(listBatch)
			}
		}
		if p.token == '[' || p.token == tokName && p.peek() == '=' {
			p.keyedField(table.at)
			fields++
		} else {
			item = p.expression()
			items++
		}
	}
	p.expectClosing('}', '{', line)
	if items > stored {
		open := f.endList(&item, table.at) == 0
		if open {
			flush(0)
			items--
		} else {
			flush(items - stored)
		}
	}
	f.code[create].b, f.code[create].c = uint16(encodeSize(fields)), int32(encodeSize(items))
	return table
}

// keyedField parses "name = value" or "[key] = value" for the table in a register.
func (p *parser) keyedField(table int) {
	f, free := p.f, p.f.free
	var key operand
	if p.token == tokName {
		key = p.nameAsString()
	} else {
		key = p.bracketed()
	}
	p.expect('=')
	target := operand{at: table}
	f.index(&target, &key)
	value := p.expression()
	f.store(&target, &value)
	f.free = free
}
