package stdlib

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/lua"
)

const (
	maxCaptures = 32
	// maxMatchDepth is how many items of a pattern may wait for those behind them.
	maxMatchDepth = 20_000

	unfinished = -1
	isPosition = -2
)

// matcher matches one of Lua's patterns, which has no NUL, against one string.
type matcher struct {
	l        *lua.Thread
	src, pat string
	level    int
	depth    int
	captures [maxCaptures]struct{ start, len int }
}

func (m *matcher) fail(msg string) { m.l.Errorf("%s", msg) }

// at is the pattern's byte p; 0 behind its end.
func (m *matcher) at(p int) byte {
	if p < len(m.pat) {
		return m.pat[p]
	}
	return 0
}

// match matches the pattern from p on at s, and returns where the match ends; -1: there is none.
func (m *matcher) match(s, p int) int {
	if m.depth++; m.depth > maxMatchDepth {
		m.fail("pattern too complex")
	}
	end := m.matchItems(s, p)
	m.depth--
	return end
}

func (m *matcher) matchItems(s, p int) int {
	for {
		m.l.Work(4)
		if p >= len(m.pat) {
			return s
		}
		switch m.pat[p] {
		case '(':
			if m.at(p+1) == ')' {
				return m.startCapture(s, p+2, isPosition)
			}
			return m.startCapture(s, p+1, unfinished)
		case ')':
			return m.endCapture(s, p+1)
		case '$':
			if p+1 == len(m.pat) {
				if s == len(m.src) {
					return s
				}
				return -1
			}
		case '%':
			switch c := m.at(p + 1); {
			case c == 'b':
				if s = m.balance(s, p+2); s < 0 {
					return -1
				}
				p += 4
				continue
			case c == 'f':
				if m.at(p+2) != '[' {
					m.fail("missing '[' after '%f' in pattern")
				}
				end := m.classEnd(p + 2)
				m.l.Work(end - p)
				if m.inSet(m.byteAt(s-1), p+2, end-1) || !m.inSet(m.byteAt(s), p+2, end-1) {
					return -1
				}
				p = end
				continue
			case isDigit(c):
				if s = m.again(s, c); s < 0 {
					return -1
				}
				p += 2
				continue
			}
		}
		end := m.classEnd(p)
		m.l.Work(end - p)
		here := s < len(m.src) && m.single(m.src[s], p, end)
		switch m.at(end) {
		case '?':
			if here {
				if r := m.match(s+1, end+1); r >= 0 {
					return r
				}
			}
			p = end + 1
		case '*':
			return m.most(s, p, end)
		case '+':
			if !here {
				return -1
			}
			return m.most(s+1, p, end)
		case '-':
			return m.least(s, p, end)
		default:
			if !here {
				return -1
			}
			s, p = s+1, end
		}
	}
}

func (m *matcher) byteAt(s int) byte {
	if s < 0 || s >= len(m.src) {
		return 0
	}
	return m.src[s]
}

// classEnd is where the single item at p ends.
func (m *matcher) classEnd(p int) int {
	switch m.at(p) {
	case '%':
		if p+1 >= len(m.pat) {
			m.fail("malformed pattern (ends with '%')")
		}
		return p + 2
	case '[':
		if p++; m.at(p) == '^' {
			p++
		}
		for first := true; first || m.at(p) != ']'; first = false {
			if p >= len(m.pat) {
				m.fail("malformed pattern (missing ']')")
			}
			if p++; m.pat[p-1] == '%' && p < len(m.pat) {
				p++
			}
		}
		return p + 1
	}
	return p + 1
}

// single tells whether c matches the item from p to end.
func (m *matcher) single(c byte, p, end int) bool {
	switch m.pat[p] {
	case '.':
		return true
	case '%':
		return inClass(c, m.pat[p+1])
	case '[':
		return m.inSet(c, p, end-1)
	}
	return m.pat[p] == c
}

// inSet tells whether c is in the set from p, its '[', to end, its ']'.
func (m *matcher) inSet(c byte, p, end int) bool {
	is := true
	if m.at(p+1) == '^' {
		is = false
		p++
	}
	for p++; p < end; p++ {
		switch {
		case m.pat[p] == '%':
			if p++; inClass(c, m.at(p)) {
				return is
			}
		case m.at(p+1) == '-' && p+2 < end:
			if p += 2; m.pat[p-2] <= c && c <= m.pat[p] {
				return is
			}
		case m.pat[p] == c:
			return is
		}
	}
	return !is
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
func isLower(c byte) bool { return c >= 'a' && c <= 'z' }
func isUpper(c byte) bool { return c >= 'A' && c <= 'Z' }
func isAlpha(c byte) bool { return isLower(c | 0x20) }

// inClass tells whether c is in the class of a letter; an upper-case one is its complement.
func inClass(c, class byte) bool {
	is := false
	switch class | 0x20 {
	case 'a':
		is = isAlpha(c)
	case 'c':
		is = c < ' ' || c == 127
	case 'd':
		is = isDigit(c)
	case 'l':
		is = isLower(c)
	case 'p':
		is = c > ' ' && c < 127 && !isAlpha(c) && !isDigit(c)
	case 's':
		is = c == ' ' || c >= '\t' && c <= '\r'
	case 'u':
		is = isUpper(c)
	case 'w':
		is = isAlpha(c) || isDigit(c)
	case 'x':
		is = isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'f'
	case 'z':
		is = c == 0
	default:
		return class == c
	}
	if !isAlpha(class) {
		return class == c
	}
	return is == isLower(class)
}

func (m *matcher) balance(s, p int) int {
	if p+1 >= len(m.pat) {
		m.fail("unbalanced pattern")
	}
	if s >= len(m.src) || m.src[s] != m.pat[p] {
		return -1
	}
	opening, closing, open := m.pat[p], m.pat[p+1], 1
	for i := s + 1; i < len(m.src); i++ {
		switch m.src[i] {
		case closing:
			if open--; open == 0 {
				m.l.Work(i - s)
				return i + 1
			}
		case opening:
			open++
		}
	}
	m.l.Work(len(m.src) - s)
	return -1
}

func (m *matcher) most(s, p, end int) int {
	n := 0
	for s+n < len(m.src) && m.single(m.src[s+n], p, end) {
		m.l.Work(end - p)
		n++
	}
	for ; n >= 0; n-- {
		if r := m.match(s+n, end+1); r >= 0 {
			return r
		}
	}
	return -1
}

func (m *matcher) least(s, p, end int) int {
	for {
		m.l.Work(end - p)
		if r := m.match(s, end+1); r >= 0 {
			return r
		}
		if s >= len(m.src) || !m.single(m.src[s], p, end) {
			return -1
		}
		s++
	}
}

func (m *matcher) startCapture(s, p, what int) int {
	if m.level >= maxCaptures {
		m.fail("too many captures")
	}
	m.captures[m.level].start, m.captures[m.level].len = s, what
	m.level++
	r := m.match(s, p)
	if r < 0 {
		m.level--
	}
	return r
}

func (m *matcher) endCapture(s, p int) int {
	i := m.level - 1
	for ; i >= 0 && m.captures[i].len != unfinished; i-- {
	}
	if i < 0 {
		m.fail("invalid pattern capture")
	}
	m.captures[i].len = s - m.captures[i].start
	r := m.match(s, p)
	if r < 0 {
		m.captures[i].len = unfinished
	}
	return r
}

// again matches what a capture has.
func (m *matcher) again(s int, c byte) int {
	i := int(c) - '1'
	if i < 0 || i >= m.level || m.captures[i].len == unfinished {
		m.fail("invalid capture index")
	}
	if m.captures[i].len == isPosition {
		return -1
	}
	part := m.src[m.captures[i].start:][:m.captures[i].len]
	m.l.Work(len(part))
	if !strings.HasPrefix(m.src[s:], part) {
		return -1
	}
	return s + len(part)
}

// capture is number i of a match from s to e; without any the whole match is the first.
func (m *matcher) capture(i, s, e int) lua.Value {
	if i >= m.level {
		if i > 0 {
			m.fail("invalid capture index")
		}
		return m.part(s, e)
	}
	c := m.captures[i]
	switch c.len {
	case unfinished:
		m.fail("unfinished capture")
	case isPosition:
		return lua.Int(c.start + 1)
	}
	return m.part(c.start, c.start+c.len)
}

func (m *matcher) part(s, e int) lua.Value {
	return m.l.NewString(m.src[s:e])
}

// pushCaptures pushes all captures, or the whole match when there are none and whole is set.
func (m *matcher) pushCaptures(s, e int, whole bool) int {
	n := m.level
	if n == 0 && whole {
		n = 1
	}
	for i := range n {
		m.l.Push(m.capture(i, s, e))
	}
	return n
}

// find looks for the pattern from s on. An anchor is no part of the pattern.
func (m *matcher) find(s int, anchored bool) (from, to int) {
	for ; s <= len(m.src); s++ {
		m.level = 0
		if e := m.match(s, 0); e >= 0 {
			return s, e
		}
		if anchored {
			break
		}
	}
	return -1, -1
}
