package feed

import (
	"bytes"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp"
)

func FuzzParseRequest(f *testing.F) {
	for _, text := range []string{"+ 0 news", "- 1 n*", "? 1", "? 0 1 17", "? 0 1 ", "+ 0", "", "x 1 y"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := ParseRequest(bytes.Split(text, []byte(" ")))
		if err != nil {
			return
		}
		var w resp.Writer
		r.write(&w)
		rd, src := resp.NewReader(resp.Limits{}), bytes.NewReader(w.B)
		rd.SetAuthenticated(true)
		words, ok, err := rd.Next()
		for ; !ok && err == nil; words, ok, err = rd.Next() {
			if err := rd.Fill(src); err != nil {
				t.Fatal(err)
			}
		}
		if again, err := ParseRequest(words); err != nil || again != r {
			t.Errorf("%v was read back as %v, %v", r, again, err)
		}
	})
}
