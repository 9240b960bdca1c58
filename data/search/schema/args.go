package schema

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/text"
)

// Reply is an error whose text is sent to the client as it is. Many follow Redis, and so have no error code.
type Reply string

func (r Reply) Error() string { return string(r) }

// Replyf formats a Reply.
func Replyf(format string, a ...any) error { return Reply(fmt.Sprintf(format, a...)) }

// Args reads the arguments of an FT command. After the first error it has no more.
type Args struct {
	rest []string
	last string
	err  error
}

// NewArgs reads args.
func NewArgs(args []string) *Args { return &Args{rest: args} }

// Err is the first error.
func (a *Args) Err() error { return a.err }

// Fail records an error, unless there is one.
func (a *Args) Fail(format string, args ...any) {
	if a.rest = nil; a.err == nil {
		a.err = Replyf(format, args...)
	}
}

// Unsupported refuses a feature of Redis by its name.
func (a *Args) Unsupported(what string) { a.Fail("ERR %s is not supported", what) }

// Unknown refuses the argument that was read last.
func (a *Args) Unknown() { a.Fail("Unknown argument `%.100s`", a.last) }

// More reports whether an argument is left.
func (a *Args) More() bool { return len(a.rest) > 0 }

// Rest returns the arguments that are left.
func (a *Args) Rest() []string { return a.rest }

// Skip passes n of the arguments that are left.
func (a *Args) Skip(n int) { a.rest = a.rest[n:] }

// Peek returns the next argument, which must exist.
func (a *Args) Peek() string { return a.rest[0] }

// Take consumes the next argument if it is a keyword, in any case.
func (a *Args) Take(keyword string) bool {
	if !a.More() || !strings.EqualFold(a.rest[0], keyword) {
		return false
	}
	a.Skip(1)
	return true
}

// String reads the value of an option.
func (a *Args) String(option string) string {
	if !a.More() {
		a.Fail("Bad arguments for %s: Expected an argument, but none provided", option)
		return ""
	}
	a.last, a.rest = a.rest[0], a.rest[1:]
	return a.last
}

// Keyword reads an argument in upper case.
func (a *Args) Keyword() string {
	const longest = 64
	word := a.String("the command")
	return strings.ToUpper(word[:min(len(word), longest)])
}

// Count reads an integer that is not negative.
func (a *Args) Count(option string) int {
	n, err := strconv.ParseUint(a.String(option), 10, 63)
	if err != nil {
		a.Fail("Bad arguments for %s: expected an integer that is not negative, got `%.40s`", option, a.last)
		return 0
	}
	return int(n)
}

// Number reads a decimal number.
func (a *Args) Number(option string) float64 {
	n, ok := query.ParseNumber(a.String(option))
	if !ok {
		a.Fail("Bad arguments for %s: expected a number, got `%.40s`", option, a.last)
	}
	return n
}

// List reads a count and as many arguments.
func (a *Args) List(option string) []string {
	n := a.Count(option)
	if n > len(a.rest) {
		a.Fail("Bad arguments for %s: Expected an argument, but none provided", option)
		return nil
	}
	list := a.rest[:n:n]
	a.Skip(n)
	return list
}

// Language reads the value of LANGUAGE.
func (a *Args) Language() text.Language {
	l, ok := text.ParseLanguage(a.String("LANGUAGE"))
	if !ok {
		a.Fail("ERR the language `%.40s` is not supported", a.last)
	}
	return l
}
