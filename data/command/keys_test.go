package command

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

// ACLs, routing and the log's readers all depend on the keys of a request, also in its shortest form.
func TestShortestRequestsHaveTheirKeys(t *testing.T) {
	for _, parent := range NewTable(Data()).All() {
		for _, c := range append([]*Command{parent}, parent.Sub...) {
			byPosition := !slices.ContainsFunc(c.KeySpecs, func(s KeySpec) bool { return !s.simple() })
			if len(c.KeySpecs) == 0 || !byPosition {
				continue
			}
			args := slices.Repeat([][]byte{[]byte("1")}, max(c.Arity, -c.Arity))
			if keys, err := c.AppendKeys(nil, args); err != nil || len(keys) == 0 {
				t.Errorf("%s with %d arguments has the keys %v: %v", c.FullName(), len(args)-1, keys, err)
			}
		}
	}

	args := bytes.Fields([]byte("PFMERGE union"))
	c, _ := NewTable(Data()).Lookup(args)
	if keys, _ := c.AppendKeys(nil, args); !slices.Equal(keys, []KeyPos{{1, KeyRW | KeyAccess | KeyInsert}}) {
		t.Errorf("PFMERGE without sources has the keys %v", keys)
	}
}

func TestKeysAmongOptions(t *testing.T) {
	const read, stored, consumed = "[RO access]", "[OW update]", "[RW access update]"
	table := NewTable(Data())
	for request, want := range map[string]string{
		"GEORADIUS a 8 47 200 km STORE b STORE c":            "a" + read + "c" + stored,
		"GEORADIUS a 8 47 200 km STOREDIST b STORE c":        "a" + read + "c" + stored,
		"GEORADIUS a 8 47 200 km STORE storedist ASC":        "a" + read + "storedist" + stored,
		"GEORADIUSBYMEMBER a store 200 km STORE b STORE c":   "a" + read + "c" + stored,
		"SORT a STORE by STORE c":                            "a" + read + "c" + stored,
		"SORT a STORE store ALPHA":                           "a" + read + "store" + stored,
		"SORT a BY store GET store ALPHA":                    "a" + read,
		"XREADGROUP GROUP g c GROUP streams c STREAMS a >":   "a" + consumed,
		"XREADGROUP NOACK GROUP g streams STREAMS a b > >":   "a" + consumed + "b" + consumed,
		"XREADGROUP GROUP g c STREAMS group streams b > > >": "group" + consumed + "streams" + consumed + "b" + consumed,
		"XREAD COUNT 1 STREAMS streams b 0 0":                "streams" + read + "b" + read,
	} {
		args := bytesOf(request)
		cmd, _ := table.Lookup(args)
		keys, err := cmd.AppendKeys(nil, args)
		got := ""
		for _, k := range keys {
			got += fmt.Sprintf("%s%s", args[k.Index], k.Flags.Names())
		}
		if got != want || err != nil {
			t.Errorf("%s has the keys %s (error: %v), want %s", request, got, err, want)
		}
	}
}
