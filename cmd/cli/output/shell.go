package output

import (
	"os"
	"strings"
)

// ProgramName returns how to invoke this program in a suggested command. After `go run`, it is not on the PATH.
func ProgramName() string {
	if exe, err := os.Executable(); err == nil && strings.Contains(exe, "go-build") {
		return "go run ./cmd/redoubt"
	}
	return "redoubt"
}

// ShellQuote quotes a word for a POSIX shell where it needs it.
func ShellQuote(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_./:=@%+,", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
