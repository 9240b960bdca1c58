package split

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// plan splits for two shards, of which the second has the keys that begin with b.
func plan(write string) (Plan, error) {
	s := Splitter{Shards: 2, Owner: func(key []byte) int { return bytes.Count(key[:1], []byte("b")) }}
	return s.Split(0, bytes.Fields([]byte(write)))
}

// The importer's tests compare the outcomes with those of real servers.
func TestSplit(t *testing.T) {
	for write, want := range map[string]string{
		"RENAME b1 b2":                             "1[RENAME b1 b2]",
		"FUNCTION FLUSH":                           "0[FUNCTION FLUSH] 1[FUNCTION FLUSH]",
		"MSETNX a 1 b 2 a 3":                       "0[mset a 1] 1[mset b 2] 0[mset a 3]",
		"MSETEX 2 a NX b 2 NX PXAT 5":              "0[SET a NX PXAT 5] 1[SET b 2 PXAT 5]",
		"JSON.MSET a $ 1 b $.x 2":                  "0[json.mset a $ 1] 1[json.mset b $.x 2]",
		"BLMOVE a b LEFT RIGHT 0":                  "0/b 0[LPOP a]",
		"BRPOPLPUSH a b 0":                         "0/b 0[RPOP a]",
		"COPY a b REPLACE DB 3":                    "3/b",
		"SORT a BY nosort STORE a*":                "0[SORT a BY nosort STORE a*]",
		"SORT a GET b*->f STORE a2":                "0/a2",
		"GEORADIUS a 0 0 1 m STORE a2 STOREDIST b": "0/b",
		"GEORADIUS a 0 0 1 m STORE b STORE a2":     "0[GEORADIUS a 0 0 1 m STORE b STORE a2]",
		"SORT a STORE get STORE b":                 "0/b",
		"ZUNIONSTORE a 2 a b":                      "0/a",
		"PFCOUNT a b":                              "",
		"LMPOP 2 a b LEFT":                         ErrUnsplittable.Error(),
	} {
		p, err := plan(write)
		var got []string
		if err != nil {
			got = append(got, err.Error())
		}
		if p.Transfer != nil {
			got = append(got, fmt.Sprintf("%d/%s", p.Transfer.DB, p.Transfer.Key))
		}
		for _, part := range p.Parts {
			got = append(got, fmt.Sprintf("%d%s", part.Shard, part.Args))
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s: got %s, want %s", write, got, want)
		}
	}
}

func TestMissingInputIsReported(t *testing.T) {
	nothing := func(...[]string) ([]respreply.Reply, error) { return []respreply.Reply{{Null: true}, {}}, nil }
	for _, write := range []string{"RENAME a b", "RPOPLPUSH a b"} {
		p, _ := plan(write)
		if err := p.Transfer.Run(nothing, func(...[]byte) error { return nil }); !errors.Is(err, ErrDiverged) {
			t.Errorf("%s: %v", write, err)
		}
	}
}
