package script

import (
	"bytes"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/resp"
)

// Flags are what a script says of itself in its first line, "#!lua flags=no-writes".
type Flags uint8

// The flags, in Redis's words.
const (
	NoWrites       Flags = 1 << iota // no-writes
	AllowOOM                         // allow-oom
	AllowStale                       // allow-stale
	NoCluster                        // no-cluster
	AllowCrossSlot                   // allow-cross-slot-keys
	Declared                         // it has such a line, with flags or without
)

// flagNames has them in their order.
var flagNames = [...]string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// flagOf is the flag of a name; 0: there is none.
func flagOf(name string) Flags {
	if i := slices.Index(flagNames[:], name); i >= 0 {
		return 1 << i
	}
	return 0
}

// Names are the flags that a script or function has given.
func (f Flags) Names() (names []string) {
	for i, name := range flagNames {
		if f&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// DeclaredBy are the flags of a source, whether it compiles or not.
func DeclaredBy(source []byte) Flags {
	if !bytes.HasPrefix(source, []byte("#!")) {
		return 0
	}
	f, _, err := parseShebang(string(source))
	if err != nil {
		return 0
	}
	return f
}

// parseShebang reads the first line, if it is one about the script, and returns what is behind it
// with the line's end: lines keep their numbers.
func parseShebang(source string) (f Flags, body string, err error) {
	if !strings.HasPrefix(source, "#!") {
		return 0, source, nil
	}
	end := strings.IndexByte(source, '\n')
	if end < 0 {
		return 0, "", Error("Invalid script shebang")
	}
	parts, ok := resp.SplitArgs([]byte(source[:end]))
	if !ok || len(parts) == 0 {
		return 0, "", Error("Invalid engine in script shebang")
	}
	if string(parts[0]) != "#!lua" {
		return 0, "", errorf("Unexpected engine in script shebang: %s", parts[0])
	}
	f = Declared
	for _, p := range parts[1:] {
		list, ok := strings.CutPrefix(string(p), "flags=")
		if !ok {
			return 0, "", errorf("Unknown lua shebang option: %s", p)
		}
		if list == "" {
			continue
		}
		for name := range strings.SplitSeq(list, ",") {
			flag := flagOf(name)
			if flag == 0 {
				return 0, "", errorf("Unexpected flag in script shebang: %s", name)
			}
			f |= flag
		}
	}
	return f, source[end:], nil
}
