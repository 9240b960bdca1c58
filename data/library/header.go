package library

import (
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/internal/resp"
)

// Error is what Redis tells a client of a library, but for the code.
type Error string

func (e Error) Error() string { return string(e) }

// Header is what the first line of a library says.
type Header struct {
	Name string
	Body string // the source behind that line, beginning with its end: lines keep their numbers
}

// Parse reads the first line. Its errors are Errors.
func Parse(code string) (h Header, err error) {
	if !strings.HasPrefix(code, "#!") {
		return h, Error("Missing library metadata")
	}
	end := strings.IndexByte(code, '\n')
	if end < 0 || strings.IndexByte(code[:end], 0) >= 0 {
		return h, Error("Invalid library metadata")
	}
	parts, ok := resp.SplitArgs([]byte(code[:end]))
	if !ok || len(parts) == 0 {
		return h, Error("Invalid library metadata")
	}
	named := false
	for _, p := range parts[1:] {
		name, ok := cutPrefixFold(string(p), "name=")
		switch {
		case !ok:
			return h, Error(fmt.Sprintf("Invalid metadata value given: %s", p))
		case named:
			return h, Error("Invalid metadata value, name argument was given multiple times")
		}
		h.Name, named = name, true
	}
	engine := strings.TrimPrefix(string(parts[0]), "#!")
	switch {
	case !named:
		return h, Error("Library name was not given")
	case !ValidName(h.Name):
		return h, ErrName
	case !strings.EqualFold(engine, "lua"):
		return h, Error(fmt.Sprintf("Engine '%s' not found", engine))
	}
	h.Body = code[end:]
	return h, nil
}

// ErrName is what Redis says of a name that no library or function can have.
const ErrName Error = "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"

// ValidName tells whether a library or function can have a name.
func ValidName(name string) bool {
	for _, c := range []byte(name) {
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '_' {
			return false
		}
	}
	return name != ""
}

func cutPrefixFold(s, prefix string) (after string, ok bool) {
	if len(s) < len(prefix) || !strings.EqualFold(s[:len(prefix)], prefix) {
		return s, false
	}
	return s[len(prefix):], true
}
