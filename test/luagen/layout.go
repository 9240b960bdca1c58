package luagen

import "strings"

// tokens splits generated code into tokens, single white space characters and comments.
func tokens(code string) []string {
	var all []string
	for code != "" {
		n := tokenLength(code)
		all, code = append(all, code[:n]), code[n:]
	}
	return all
}

func tokenLength(code string) int {
	n := 1
	switch c := code[0]; {
	case c == '"' || c == '\'':
		for ; code[n] != c; n++ {
			if code[n] == '\\' {
				n++
			}
		}
		return n + 1
	case strings.HasPrefix(code, "--["):
		return 2 + tokenLength(code[2:])
	case strings.HasPrefix(code, "--"):
		return strings.IndexByte(code, '\n') + 1
	case strings.HasPrefix(code, "[[") || strings.HasPrefix(code, "[="):
		closing := "]" + code[1:1+strings.IndexByte(code[1:], '[')] + "]"
		return strings.Index(code, closing) + len(closing)
	case isDigit(c) || c == '.' && len(code) > 1 && isDigit(code[1]):
		for n < len(code) && (isWord(code[n]) || code[n] == '.' || code[n-1]|0x20 == 'e' && (code[n] == '-' || code[n] == '+')) {
			n++
		}
	case isWord(c):
		for n < len(code) && isWord(code[n]) {
			n++
		}
	case c == '.':
		return len(code) - len(strings.TrimLeft(code, "."))
	case strings.IndexByte("=~<>", c) >= 0 && strings.HasPrefix(code[1:], "="):
		return 2
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isWord(c byte) bool { return isDigit(c) || c == '_' || 'a' <= c|0x20 && c|0x20 <= 'z' }

// layout indents code. In some programs it also puts line breaks and comments between tokens.
func (g *generator) layout(code string) string {
	var b strings.Builder
	breaks, indent, lineStart := pick(g, 0, 0, 2, 15), 0, true
	all := tokens(code)
	for i, token := range all {
		switch token {
		case "end", "until", "else", "elseif":
			indent--
		}
		if lineStart {
			b.WriteString(strings.Repeat("  ", indent))
		}
		// A line break before the arguments of a call is a syntax error.
		if token != "(" && token != " " && i > 0 && breaks > 0 && g.chance(breaks) {
			b.WriteString(pick(g, "\n", "\n", "\n", "\n\n", "\r\n", "\n\r", "\r", "\t", " -- note\n", " --[[ a\nb ]] ", " --[==[ ]] ]==] "))
		}
		b.WriteString(token)
		switch token {
		case "function", "do", "then", "else", "repeat":
			indent++
		}
		lineStart = token == "\n"
	}
	return b.String()
}
