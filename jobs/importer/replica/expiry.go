package replica

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"sync"
)

// grain is how exact a Timeline is, in milliseconds.
const grain = 10

// Timeline knows by when a source had written each offset, at the latest. It is safe for concurrent use.
type Timeline struct {
	mu    sync.Mutex
	marks []mark
}

type mark struct{ offset, ms int64 }

// Reached notes that the source was at offset or beyond at a time.
func (t *Timeline) Reached(offset, ms int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch n := len(t.marks); {
	case n > 0 && offset <= t.marks[n-1].offset:
	case n > 0 && ms/grain == t.marks[n-1].ms/grain:
		t.marks[n-1] = mark{offset, ms}
	default:
		t.marks = append(t.marks, mark{offset, ms})
	}
}

// When is the time of an offset that was reached. Earlier offsets are forgotten.
func (t *Timeline) When(offset int64) (ms int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.marks[0].offset < offset {
		t.marks = t.marks[1:]
	}
	return t.marks[0].ms
}

// Absolute rewrites a command, whose name is given in upper case, so that its expiry counts from the time
// when the source ran it. Redis before 7.0 passes on times to live, which would grow by however long
// the command lay in the spool. It may change args.
func Absolute(name string, args [][]byte, ranAtMs int64) [][]byte {
	at := func(ttl []byte, seconds bool) []byte {
		n, err := strconv.ParseInt(string(ttl), 10, 64)
		if err != nil {
			return ttl
		}
		if seconds {
			n = min(n, math.MaxInt64/1000) * 1000
		}
		return strconv.AppendInt(nil, ranAtMs+min(n, math.MaxInt64-ranAtMs), 10)
	}
	is := func(arg []byte, word string) bool { return bytes.EqualFold(arg, []byte(word)) }
	switch {
	case (name == "EXPIRE" || name == "PEXPIRE") && len(args) >= 3:
		args[0], args[2] = []byte("PEXPIREAT"), at(args[2], name == "EXPIRE")
	case (name == "SETEX" || name == "PSETEX") && len(args) == 4:
		return [][]byte{[]byte("SET"), args[1], args[3], []byte("PXAT"), at(args[2], name == "SETEX")}
	case name == "SET":
		for i := 3; i+1 < len(args); i++ {
			if seconds := is(args[i], "EX"); seconds || is(args[i], "PX") {
				args[i], args[i+1] = []byte("PXAT"), at(args[i+1], seconds)
			} else if len(args[i]) > 2 && is(args[i][:2], "IF") {
				i++ // a value to compare with, which may be any word
			}
		}
	case name == "RESTORE" && len(args) >= 4 && string(args[2]) != "0":
		if !slices.ContainsFunc(args[4:], func(a []byte) bool { return is(a, "ABSTTL") }) {
			args[2] = at(args[2], false)
			return append(args, []byte("ABSTTL"))
		}
	}
	return args
}
