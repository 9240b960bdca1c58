package snippet

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
)

// quoters turn text into a string literal of each template's language. Python and YAML have all of Go's escapes.
var quoters = map[string]func(string) string{
	"redis-py":   strconv.QuoteToASCII,
	"go-redis":   strconv.QuoteToASCII,
	"ioredis":    quoteUTF16,
	"lettuce":    quoteUTF16,
	Systemd:      quoteSystemd,
	"compose":    quoteExpanded,
	"kubernetes": quoteExpanded,
}

// quoteUTF16 quotes for Java and JavaScript. Java decodes \u before it parses, so that cannot escape a quote or a line break.
func quoteUTF16(s string) string {
	var text strings.Builder
	for _, unit := range utf16.Encode([]rune(s)) {
		switch {
		case unit == '"' || unit == '\\':
			fmt.Fprintf(&text, `\%c`, unit)
		case unit == '\n':
			text.WriteString(`\n`)
		case unit == '\r':
			text.WriteString(`\r`)
		case unit < ' ' || unit > '~':
			fmt.Fprintf(&text, `\u%04x`, unit)
		default:
			text.WriteByte(byte(unit))
		}
	}
	return `"` + text.String() + `"`
}

// quoteExpanded quotes for a file in which $ begins a variable.
func quoteExpanded(s string) string { return strconv.QuoteToASCII(strings.ReplaceAll(s, "$", "$$")) }

func quoteSystemd(s string) string {
	quoted := quoteExpanded(strings.ReplaceAll(s, "%", "%%"))
	if s != "" && quoted == `"`+s+`"` && !strings.ContainsAny(s, " ';") {
		return s
	}
	return quoted
}
