package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

func packedWords(words string) string {
	var l listpackBuilder
	l.reset()
	for w := range strings.FieldsSeq(words) {
		l.add([]byte(w))
	}
	return rstr(string(l.bytes()))
}

const (
	templateFields = "\x02\xc0\x09\x02ab" // 9 and ab
	template7      = "\xf2\x07" + templateFields
)

func TestHashTemplates(t *testing.T) {
	t.Parallel()
	const plain = "\x01x\xc0\x05"
	packed := packedWords("7 x 5")
	for _, value := range []string{
		"\x1e" + packed, "\x20\x07" + plain,
		"\x1d\x00" + packedWords("9 ab") + packed, "\x1d\x01" + templateFields + packed,
		"\x1f\x00" + packedWords("9 ab") + plain, "\x1f\x01" + templateFields + plain,
	} {
		b := between(15, "\xf2\x00\x01\x01o"+template7+value[:1]+"\x01k"+value[1:])
		ks, _, err := load(b)
		if err != nil || fmt.Sprint(contents(ks)) != "map[a:1 k.9:x k.ab:5 z:2]" {
			t.Fatalf("%q: %v, %v", value, contents(ks), err)
		}
		if _, _, err := Scan(bytes.NewReader(b), ScanOptions{}); err != nil {
			t.Errorf("%q: %v", value, err)
		}
		for n := range b {
			if _, _, err := load(b[:n]); err == nil {
				t.Fatalf("%q loads when cut at %d", value, n)
			}
		}
		inline := value[0] == typeTemplateInline || value[0] == typeTemplateInlinePacked
		if err := Restore(footed(15, value), ks, ks.DB(0), []byte("r"), keyspace.NoExpire); (err == nil) != inline || inline && contents(ks)["r.ab"] != "5" {
			t.Errorf("the dump %q: %v", value, err)
		}
	}
}

func TestDamagedHashTemplates(t *testing.T) {
	t.Parallel()
	for name, records := range map[string]string{
		"template twice":   template7,
		"field twice":      "\xf2\x01\x02\x01a\x01a",
		"unknown template": "\x20\x01k\x08",
		"no ID":            "\x1e\x01k" + packedWords("x y z"),
		"too few values":   "\x1e\x01k" + packedWords("7 x"),
		"too many values":  "\x1e\x01k" + packedWords("7 x y z"),
		"unknown format":   "\x1f\x01k\x02",
	} {
		if _, _, err := load(file(15, template7, records)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
