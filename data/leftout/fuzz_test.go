package leftout

import (
	"bytes"
	"testing"

	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// No requests, however wrong, are changed in place, or bring a terminal's controls into the list.
// What they come to is compared with a real server in package aof.
func FuzzFilter(f *testing.F) {
	f.Add("JSON.MSET a $ 1 b;EXPIRE a 1;RENAME a c;COPY c d DB 1;SWAPDB 0 1;MOVE d 1;MSETEX 1 c v XX;JSON.DEL;\x1b.x \x1b")
	f.Add("ARSET a 0 v;XNACK s g FATAL IDS 1 1-1 FORCE;XNACK s;XADD s MAXLEN ~ 1 IDMP p i 1-1 f v;RESTORE a 0 \x07")
	f.Fuzz(func(t *testing.T, requests string) {
		var l List
		for r := range bytes.SplitSeq([]byte(requests), []byte(";")) {
			args := bytes.Split(bytes.Clone(r), []byte(" "))
			if _, err := l.Filter(0, args); !bytes.Equal(bytes.Join(args, []byte(" ")), r) {
				t.Errorf("%q became %q, %v", r, args, err)
			}
		}
		for _, line := range l.Lines() {
			if !printable.Is(line) {
				t.Errorf("%q", line)
			}
		}
	})
}
