package lua

import "fmt"

// parser compiles a chunk. It raises errors as panics with a SyntaxError.
type parser struct {
	lexer
	f       *funcState // the innermost function
	depth   int        // of nested statements and expressions
	strings map[string]Value
}

// Compile compiles a chunk. Error messages show its name: without the first character if that is
// '@' or '=', and otherwise as the start of a source text. The error is a SyntaxError.
func Compile(source, name string) (proto *Proto, err error) { return compile(source, name, 0, false) }

// Compile is the function Compile within a program, whose memory and nesting it counts against.
func (l *Thread) Compile(source, name string) (*Proto, error) {
	// compileCost is how many times its length a source can take while it is compiled.
	const compileCost = 40
	l.Alloc(compileCost * len(source))
	return compile(source, name, l.vm.nesting, false)
}

func compile(source, name string, depth int, legacy bool) (proto *Proto, err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case SyntaxError:
			err = r
		default:
			panic(r)
		}
	}()
	p := &parser{lexer: lexer{source: source, name: CString(name), line: 1, legacy: legacy}, depth: depth, strings: map[string]Value{}}
	p.openFunction(0).vararg = true
	p.next()
	p.statements()
	p.check(tokEOF)
	return p.closeFunction(), nil
}

func (p *parser) openFunction(line int) *funcState {
	p.f = &funcState{Proto: &Proto{source: p.name, registers: 2}, p: p, outer: p.f, line: line}
	return p.f
}

func (p *parser) closeFunction() *Proto {
	f := p.f
	f.checkGotos()
	f.deactivate(0)
	f.emit(opReturn, 0, 1, 0)
	f.size += f.ownSize()
	if p.f = f.outer; p.f != nil {
		p.f.size += f.size
	}
	return f.Proto
}

// descend counts a level of nesting, which the caller takes back.
func (p *parser) descend() {
	if p.depth++; p.depth > maxNesting {
		p.fail("chunk has too many syntax levels")
	}
}

// accept consumes the current token if it is t.
func (p *parser) accept(t token) bool {
	found := p.token == t
	if found {
		p.next()
	}
	return found
}

func (p *parser) check(t token) {
	if p.token != t {
		p.syntaxError("'" + t.String() + "' expected")
	}
}

func (p *parser) expect(t token) {
	p.check(t)
	p.next()
}

// expectClosing is expect for the token that closes one on an earlier line.
func (p *parser) expectClosing(t, opening token, line int) {
	if p.token != t && line != p.line {
		p.syntaxError(fmt.Sprintf("'%v' expected (to close '%v' at line %d)", t, opening, line))
	}
	p.expect(t)
}

func (p *parser) expectName() string {
	name := p.text
	p.expect(tokName)
	return name
}

// nameAsString reads a name as a string constant.
func (p *parser) nameAsString() operand {
	return operand{kind: stringOperand, at: p.f.stringConstant(p.expectName())}
}
