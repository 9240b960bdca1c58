package aggregate

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// maxTimestamp is far beyond any date, and keeps the arithmetic of package time from overflowing.
const maxTimestamp = 1 << 55

func toTime(v Value) (time.Time, bool) {
	f, ok := v.Float()
	if !ok || !(math.Abs(f) <= maxTimestamp) {
		return time.Time{}, false
	}
	return time.Unix(int64(f), 0).UTC(), true
}

// calendar returns a function of a Unix time in UTC, which gives null for anything but a non-negative number.
func calendar(apply func(time.Time) int64) function {
	return eager(1, 1, func(a *operands) Value {
		if t, ok := toTime(a.values[0]); ok && t.Unix() >= 0 {
			return Number(float64(apply(t)))
		}
		return Null()
	})
}

// shorthands expands the directives of strftime that stand for several others, in the C locale.
var shorthands = strings.NewReplacer("%%", "%%", "%F", "%Y-%m-%d", "%T", "%H:%M:%S", "%X", "%H:%M:%S", "%R", "%H:%M",
	"%D", "%m/%d/%y", "%x", "%m/%d/%y", "%r", "%I:%M:%S %p", "%c", "%a %b %e %H:%M:%S %Y", "%h", "%b", "%n", "\n", "%t", "\t")

// layouts has package time's spelling of directives.
var layouts = map[byte]string{
	'Y': "2006", 'y': "06", 'm': "01", 'd': "02", 'e': "_2", 'j': "002", 'H': "15", 'I': "03", 'M': "04", 'S': "05",
	'p': "PM", 'a': "Mon", 'A': "Monday", 'b': "Jan", 'B': "January", 'z': "-0700",
}

// pattern returns an argument with its shorthands expanded.
func (a *operands) pattern(i int) string {
	pattern := a.optionalText(i, "%FT%TZ")
	if len(pattern) > MaxExpressionSize {
		return a.fail("the format exceeds the limit of %d bytes", MaxExpressionSize).text
	}
	return shorthands.Replace(pattern)
}

func (a *operands) unsupported(directive byte) Value {
	return a.fail("the directive %%%c is not supported", directive)
}

func timefmt(a *operands) Value {
	t, ok := toTime(a.values[0])
	if !ok {
		return Null()
	}
	return a.expand(a.pattern(1), func(directive byte) string {
		if layout, ok := layouts[directive]; ok {
			return t.Format(layout)
		}
		isoYear, isoWeek := t.ISOWeek()
		sinceMonday := (int(t.Weekday()) + 6) % 7
		switch directive {
		case 's':
			return strconv.FormatInt(t.Unix(), 10)
		case 'Z':
			return "GMT"
		case 'w':
			return strconv.Itoa(int(t.Weekday()))
		case 'u':
			return strconv.Itoa(sinceMonday + 1)
		case 'G':
			return strconv.Itoa(isoYear)
		case 'V':
			return fmt.Sprintf("%02d", isoWeek)
		case 'U':
			return fmt.Sprintf("%02d", (t.YearDay()+6-int(t.Weekday()))/7)
		case 'W':
			return fmt.Sprintf("%02d", (t.YearDay()+6-sinceMonday)/7)
		}
		return a.unsupported(directive).text
	})
}

// parsetime reads a time as strptime does, and gives null if the text does not match. It cuts the text into the parts
// that the directives match, so that package time never takes the pattern's literal text for a layout.
func parsetime(a *operands) Value {
	const space, separator = " \t\r\n", "|"
	text, pattern := a.text(0), a.pattern(1)
	layout, parts := []string{"2006"}, []string{"1900"}
	for i := 0; i < len(pattern); i++ {
		c, isDirective := pattern[i], false
		if c == '%' && i+1 < len(pattern) {
			i++
			c, isDirective = pattern[i], pattern[i] != '%'
		}
		switch {
		case isDirective && layouts[c] == "":
			return a.unsupported(c)
		case isDirective:
			text = strings.TrimLeft(text, space)
			partLayout, n := matchDirective(c, text)
			layout, parts, text = append(layout, partLayout), append(parts, text[:n]), text[n:]
			if c == 'p' {
				parts[len(parts)-1] = strings.ToUpper(parts[len(parts)-1])
			}
		case strings.IndexByte(space, c) >= 0:
			text = strings.TrimLeft(text, space)
		case text == "" || text[0] != c:
			return Null()
		default:
			text = text[1:]
		}
	}
	t, err := time.Parse(strings.Join(layout, separator), strings.Join(parts, separator))
	if err != nil {
		return Null()
	}
	return Number(float64(t.Unix()))
}

// matchDirective returns the length of the start of text that belongs to a directive, and a layout for it.
func matchDirective(directive byte, text string) (layout string, n int) {
	layout = layouts[directive]
	span := func(limit int, belongs func(byte) bool) {
		for n < min(limit, len(text)) && belongs(text[n]) {
			n++
		}
	}
	switch directive {
	case 'p':
		span(len(layout), isLetter)
	case 'a', 'A', 'b', 'B': // each takes both abbreviated and full names
		const lowerCase = 0x20
		if span(len("September"), isLetter); n == len("Jan") {
			return layouts[directive|lowerCase], n
		}
		return layouts[directive&^lowerCase], n
	case 'z':
		span(len("+07:00"), func(c byte) bool { return isDigit(c) || strings.IndexByte("Z+-:", c) >= 0 })
		if strings.Contains(text[:n], ":") {
			return "Z07:00", n
		}
		return "Z0700", n
	default:
		if span(len(layout), isDigit); directive != 'y' && directive != 'j' {
			layout = strings.TrimLeft(layout, "0_") // the leading zero is optional
		}
	}
	return layout, n
}
