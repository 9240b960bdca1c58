package printable

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

var cases = map[string]string{
	"":                         "",
	`größe 東京 שלום "a\b"`:      `größe 東京 שלום "a\b"`,
	"👩\u200d💻 \ufffd":          "👩\u200d💻 \ufffd",
	"a\x1b[2Jb\x07":            `a\x1b[2Jb\a`,
	"a\r\nb\tc\x00\x7f":        `a\r\nb\tc\x00\x7f`,
	"\u009b31m \u202e \u2028.": `\u009b31m \u202e \u2028.`,
	"\x9b\xff\xe2\x80":         `\x9b\xff\xe2\x80`,
}

func TestLine(t *testing.T) {
	for in, want := range cases {
		if got := Line(in); got != want || Is(in) != (in == want) {
			t.Errorf("%q: got %q, want %q; Is: %v", in, got, want, Is(in))
		}
	}
	if got := Text("a\r\n\tb\x1b"); got != "a\\r\n\tb\\x1b" {
		t.Errorf("Text: %q", got)
	}
}

func FuzzPrintable(f *testing.F) {
	for in := range cases {
		f.Add(in)
	}
	f.Fuzz(func(t *testing.T, in string) {
		if got := Line(in); !Is(got) {
			t.Errorf("Line(%q) = %q", in, got)
		}
		var whole, pieces strings.Builder
		NewWriter(&whole).Write([]byte(in + "."))
		w := NewWriter(&pieces)
		for _, c := range []byte(in + ".") {
			w.Write([]byte{c})
		}
		if got := whole.String(); got != pieces.String() || got != Text(got) || Is(in) && got != in+"." {
			t.Errorf("%q is written as %q, and in pieces as %q", in, got, &pieces)
		}
		b, _ := json.Marshal(in)
		b = JSON(b)
		var back string
		if err := json.Unmarshal(b, &back); err != nil || !Is(string(b)) || utf8.ValidString(in) && back != in {
			t.Errorf("JSON of %q is %q: %v", in, b, err)
		}
	})
}
