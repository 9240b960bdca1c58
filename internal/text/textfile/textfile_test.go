package textfile

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestDecode(t *testing.T) {
	const text = "user Grüße 𝄞\r\nend\n"
	wide := func(order binary.AppendByteOrder, s string) string {
		var b []byte
		for _, u := range utf16.Encode([]rune(s)) {
			b = order.AppendUint16(b, u)
		}
		return string(b)
	}
	const mark = "\ufeff"
	for name, saved := range map[string]string{
		"UTF-8": text, "UTF-8 with a mark": mark + text,
		"UTF-16LE": wide(binary.LittleEndian, mark+text), "UTF-16BE": wide(binary.BigEndian, mark+text),
	} {
		if got, err := Decode([]byte(saved)); err != nil || string(got) != text {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for saved, want := range map[string]string{
		"a\nGr\xfc\xdfe\n":                    "line 2 is not valid UTF-8",
		"\xff\xfea\x00b":                      "UTF-16",
		wide(binary.LittleEndian, "password"): "UTF-16 without a byte-order mark",
		wide(binary.BigEndian, text):          "UTF-16 without a byte-order mark",
	} {
		if got, err := Decode([]byte(saved)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v", saved, got, err)
		}
	}
	if got, err := Decode(nil); err != nil || len(got) != 0 {
		t.Errorf("nothing: %q, %v", got, err)
	}
}
