package node

import (
	"strings"
)

// configSecret hides the passwords of CONFIG SET, and all that follows a name which is none: it may be
// misspelt, or a word may be missing.
func configSecret(args [][]byte) func(i int) bool {
	name := func(i int) string { return strings.ToLower(string(args[i])) }
	lost := 2
	for ; lost < len(args); lost += 2 {
		if _, known := findParameter(name(lost)); !known {
			break
		}
	}
	return func(i int) bool {
		if i < 3 {
			return false
		}
		before := name(i - 1)
		return i >= lost || before == "requirepass" || before == "masterauth" || before == "masteruser" || strings.HasSuffix(before, "-pass")
	}
}
