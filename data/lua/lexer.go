package lua

import (
	"fmt"
	"strings"
)

// token is a kind of token. One of a single character is that character.
type token int

const (
	tokAnd token = 256 + iota
	tokBreak
	tokDo
	tokElse
	tokElseif
	tokEnd
	tokFalse
	tokFor
	tokFunction
	tokIf
	tokIn
	tokLocal
	tokNil
	tokNot
	tokOr
	tokRepeat
	tokReturn
	tokThen
	tokTrue
	tokUntil
	tokWhile
	tokConcat
	tokDots
	tokEq
	tokGreaterEq
	tokLessEq
	tokNotEq
	tokLabel // only in legacy source
	tokNumber
	tokName
	tokString
	tokEOF
)

var tokenNames = [...]string{
	"and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or",
	"repeat", "return", "then", "true", "until", "while", "..", "...", "==", ">=", "<=", "~=", "::", "<number>", "<name>", "<string>", "<eof>",
}

var keywords = func() map[string]token {
	m := map[string]token{}
	for t := tokAnd; t <= tokWhile; t++ {
		m[t.String()] = t
	}
	return m
}()

func (t token) String() string {
	switch {
	case t >= tokAnd:
		return tokenNames[t-tokAnd]
	case t < ' ' || t == 127:
		return fmt.Sprintf("char(%d)", int(t))
	}
	return string([]byte{byte(t)})
}

// lexeme is a token with its value.
type lexeme struct {
	token  token
	text   string // a name, a number as it is written, or a string's value
	quotes string // what opens a string
	number float64
}

// String is how an error message quotes the lexeme.
func (x lexeme) String() string {
	switch x.token {
	case tokName, tokNumber:
		return x.text
	case tokString:
		return x.quotes + x.text + strings.ReplaceAll(x.quotes, "[", "]")
	}
	return x.token.String()
}

// SyntaxError is why a source does not compile.
type SyntaxError string

func (e SyntaxError) Error() string { return string(e) }

// lexer splits a source into tokens. It raises errors as panics with a SyntaxError.
type lexer struct {
	source string
	name   string // of the chunk
	legacy bool   // see CompileLegacy
	at     int
	line   int // of the last character that was read

	lexeme          // the current one
	ahead    lexeme // valid if peeked
	peeked   bool
	lastLine int // line when the current token was requested: where the previous one ended
}

// endOfSource is what peekByte returns after the last byte.
const endOfSource = -1

func (x *lexer) peekByte() int {
	if x.at < len(x.source) {
		return int(x.source[x.at])
	}
	return endOfSource
}

// skip consumes the next byte if it is c.
func (x *lexer) skip(c byte) bool {
	found := x.peekByte() == int(c)
	if found {
		x.at++
	}
	return found
}

// skipWhile consumes bytes as long as they match.
func (x *lexer) skipWhile(match func(byte) bool) {
	for x.at < len(x.source) && match(x.source[x.at]) {
		x.at++
	}
}

// skipNewline consumes one line break of any kind: \n, \r, \r\n or \n\r.
func (x *lexer) skipNewline() bool {
	switch {
	case x.skip('\n'):
		x.skip('\r')
	case x.skip('\r'):
		x.skip('\n')
	default:
		return false
	}
	x.line++
	return true
}

// syntaxIDSize bounds a chunk's name in syntax errors.
const syntaxIDSize = 80

func (x *lexer) fail(message string) {
	panic(SyntaxError(fmt.Sprintf("%s:%d: %s", chunkID(x.name, syntaxIDSize), x.line, message)))
}

func (x *lexer) failNear(message, near string) { x.fail(message + " near '" + CString(near) + "'") }

// syntaxError fails near the current token.
func (x *lexer) syntaxError(message string) {
	if x.token == 0 { // a NUL byte
		x.fail(message)
	}
	x.failNear(message, x.lexeme.String())
}

// next moves to the next token.
func (x *lexer) next() {
	x.lastLine = x.line
	if x.peeked {
		x.lexeme, x.peeked = x.ahead, false
		return
	}
	x.lexeme = x.scan()
}

// peek returns the token after the current one.
func (x *lexer) peek() token {
	x.ahead, x.peeked = x.scan(), true
	return x.ahead.token
}

func isNameByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' }

func (x *lexer) scan() lexeme {
	x.skipBlanks()
	start := x.at
	if start == len(x.source) {
		return lexeme{token: tokEOF}
	}
	c := x.source[start]
	x.at++
	switch {
	case isDigit(c), c == '.' && x.at < len(x.source) && isDigit(x.source[x.at]):
		return x.scanNumber(start)
	case isNameByte(c):
		x.skipWhile(isNameByte)
		if t, ok := keywords[x.source[start:x.at]]; ok {
			return lexeme{token: t}
		}
		return lexeme{token: tokName, text: x.source[start:x.at]}
	case c == '"' || c == '\'':
		return x.scanString(c)
	case c == '[':
		if x.opensLong() {
			quotes := x.source[start:x.at]
			return lexeme{token: tokString, quotes: quotes, text: x.scanLong(len(quotes)-2, "string")}
		}
		if x.at > start+1 {
			x.failNear("invalid long string delimiter", x.source[start:x.at])
		}
	}
	return lexeme{token: x.operator(c)}
}

// operator completes the operator that starts with c.
func (x *lexer) operator(c byte) token {
	switch {
	case c == '.' && x.skip('.'):
		if x.skip('.') {
			return tokDots
		}
		return tokConcat
	case c == '=' && x.skip('='):
		return tokEq
	case c == '<' && x.skip('='):
		return tokLessEq
	case c == '>' && x.skip('='):
		return tokGreaterEq
	case c == '~' && x.skip('='):
		return tokNotEq
	case c == ':' && x.legacy && x.skip(':'):
		return tokLabel
	}
	return token(c)
}

// skipBlanks consumes white space and comments.
func (x *lexer) skipBlanks() {
	for {
		switch {
		case x.skipNewline(), x.skip(' '), x.skip('\t'), x.skip('\v'), x.skip('\f'):
		case strings.HasPrefix(x.source[x.at:], "--"):
			x.at += 2
			if start := x.at; x.skip('[') && x.opensLong() {
				x.scanLong(x.at-start-2, "comment")
			} else {
				x.skipWhile(func(c byte) bool { return c != '\n' && c != '\r' })
			}
		default:
			return
		}
	}
}

// opensLong consumes the rest of a long bracket after its first '[', and reports whether it is one.
func (x *lexer) opensLong() bool {
	x.skipWhile(func(c byte) bool { return c == '=' })
	return x.skip('[')
}

// scanLong reads a long string or comment whose brackets have level equal signs.
func (x *lexer) scanLong(level int, what string) string {
	x.skipNewline()
	var text []byte
	for {
		start := x.at
		switch {
		case start == len(x.source):
			x.failNear("unfinished long "+what, tokEOF.String())
		case x.skipNewline():
			text = append(text, '\n')
			continue
		case x.skip(']'):
			if x.skipWhile(func(c byte) bool { return c == '=' }); x.at-start-1 == level && x.skip(']') {
				return string(text)
			}
		default:
			x.at++
		}
		text = append(text, x.source[start:x.at]...)
	}
}

func (x *lexer) scanString(quote byte) lexeme {
	var text []byte
	quotes := x.source[x.at-1 : x.at]
	for !x.skip(quote) {
		switch c := x.peekByte(); c {
		case endOfSource:
			x.failNear("unfinished string", tokEOF.String())
		case '\n', '\r':
			x.failNear("unfinished string", quotes+string(text))
		case '\\':
			if x.at++; x.at < len(x.source) {
				escaped := x.scanEscape()
				if escaped > 255 && !x.legacy {
					x.failNear("escape sequence too large", quotes+string(text))
				}
				text = append(text, byte(escaped))
			}
		default:
			text = append(text, byte(c))
			x.at++
		}
	}
	return lexeme{token: tokString, quotes: quotes, text: string(text)}
}

// scanEscape reads what follows a backslash.
func (x *lexer) scanEscape() int {
	if x.skipNewline() {
		return '\n'
	}
	c := x.source[x.at]
	if !isDigit(c) {
		x.at++
		if i := strings.IndexByte("abfnrtv", c); i >= 0 {
			return int("\a\b\f\n\r\t\v"[i])
		}
		return int(c)
	}
	code := 0
	for end := min(x.at+3, len(x.source)); x.at < end && isDigit(x.source[x.at]); x.at++ {
		code = code*10 + int(x.source[x.at]-'0')
	}
	return code
}

func (x *lexer) scanNumber(start int) lexeme {
	x.skipWhile(func(c byte) bool { return isDigit(c) || c == '.' })
	if x.skip('e') || x.skip('E') {
		_ = x.skip('+') || x.skip('-')
	}
	x.skipWhile(isNameByte)
	if _, n := ScanNumber(x.source[start:x.at]); x.legacy && n > 0 {
		x.at = start + n
	}
	text := x.source[start:x.at]
	f, ok := ParseNumber(text)
	if !ok {
		x.failNear("malformed number", text)
	}
	return lexeme{token: tokNumber, text: text, number: f}
}
