package command

import (
	"bytes"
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
