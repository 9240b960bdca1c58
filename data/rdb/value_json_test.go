package rdb

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// jsonRecord is the key k with a document in an encoding version.
func jsonRecord(version byte, items string) string {
	return "\x07\x01k" + jsonID[:8] + string(version) + items + "\x00"
}

func stringItem(s string) string {
	var b bytes.Buffer
	out := newOutput(&b)
	out.length(moduleString)
	out.str([]byte(s))
	_ = out.flush() // a buffer does not fail
	return b.String()
}

const sampleCBOR = "\xa4" + "\x61z\x87\x01\x38\x63\x1b\xff\xff\xff\xff\xff\xff\xff\xff\xf4\xf5\xf6\x62é" +
	"\x61f\x83\xf9\x3c\x00\xfa\x47\xc3\x50\x00\xfb\x3f\xf1\x99\x99\x99\x99\x99\x9a" +
	"\x61i\x82\xd8\x40\x42\x01\xff\xd8\x4d\x44\xfe\xff\x00\x01" +
	"\x61t\x83\xd8\x54\x42\x00\xc4\xd8\x55\x44\x00\x00\xc0\x3f\xda\x00\x01\x00\x00\x42\x20\x40"

func TestLoadJSON(t *testing.T) {
	const module = "values of the module RedisJSON (ReJSON-RL)"
	for _, c := range []struct{ record, want string }{
		{jsonRecord(3, stringItem(`{"b":1.0,"a":[]}`)), `{"b":1.0,"a":[]}`},
		{jsonRecord(3, stringItem("7")), "7"}, // stored as an integer
		{jsonRecord(2, stringItem("[]")+"\x02\x01"+stringItem("index")+stringItem("field")), "[]"},
		{jsonRecord(4, stringItem(sampleCBOR)),
			`{"z":[1,-100,18446744073709551615,false,true,null,"é"],"f":[1.0,100000.0,1.1],"i":[[1,255],[-2,256]],"t":[[-4.0],[1.5],[2.5]]}`},
		{jsonRecord(0, "\x02\x20\x02\x01\x02\x40\x80"+stringItem("a")+"\x02\x40\x40\x02\x05"+"\x02\x01"+"\x02\x02"+stringItem("s")+
			"\x02\x04\x04\x00\x00\x00\x00\x00\x00\xf8\x3f"+"\x02\x08\x02\x81\xff\xff\xff\xff\xff\xff\xff\xfe"+"\x02\x10"+stringItem("1")), `{"a":[null,"s",1.5,-2,true]}`},
		{jsonRecord(5, moduleData[:len(moduleData)-1]), module + " in encoding version 5"},
		{jsonRecord(3, ""), module},
		{jsonRecord(3, stringItem("\"\xff\"")), "JSON documents that are malformed or not in UTF-8"},
		{jsonRecord(4, stringItem(sampleCBOR[:20])), "JSON documents that are malformed or not in UTF-8"},
		{jsonRecord(3, stringItem(strings.Repeat("[", 128)+strings.Repeat("]", 128))), "JSON documents nested deeper than 127 levels"},
		{jsonRecord(4, stringItem(strings.Repeat("\x81", 128)+"\x01")), "JSON documents nested deeper than 127 levels"},
		{jsonRecord(0, strings.Repeat("\x02\x40\x40\x02\x01", 128)+"\x02\x01"), "JSON documents nested deeper than 127 levels"},
	} {
		for _, skipping := range []bool{false, true} {
			var got string
			o := LoadOptions{Size: -1}
			if skipping {
				o.Skip = func(s Skipped) error { got = s.What; return nil }
			}
			ks := keyspace.New(keyspace.Config{})
			_, err := Load(strings.NewReader("REDIS0011"+c.record+"\x00\x01x\x01y\xff"+strings.Repeat("\x00", 8)), ks, o)
			if refused, ok := errors.AsType[*UnsupportedError](err); ok && !skipping {
				got = refused.What
			} else if _, next := ks.DB(0).Lookup([]byte("x")); err != nil || !next {
				t.Errorf("%s: the next key is missing: %v", c.want, err)
			}
			if ref, ok := ks.DB(0).Lookup([]byte("k")); ok {
				got = ref.JSON().Root().String()
			}
			if got != c.want {
				t.Errorf("skipping %v:\n got %s\nwant %s", skipping, got, c.want)
			}
		}
	}
}

func TestSaveJSON(t *testing.T) {
	ks := keyspace.New(keyspace.Config{})
	root, _ := jsondoc.Parse([]byte(`{"a":1}`))
	ks.DB(0).SetObject([]byte("k"), ks.NewJSON(root))
	ks.DB(0).SetObject([]byte("other"), ks.NewJSON(root.Clone()))
	var file bytes.Buffer
	record := jsonRecord(3, stringItem(`{"a":1}`))
	if _, err := Save(&file, ks, SaveOptions{}); err != nil || !strings.Contains(file.String(), record) {
		t.Fatalf("%q: %v", file.String(), err)
	}
	if n, _ := wholeKeys([]byte(record), false, false); n != len(record) {
		t.Error("documents are not loaded in parallel")
	}
	some := keyspace.New(keyspace.Config{})
	if _, err := Select(&file, some, func(_ int, key []byte) bool { return string(key) == "k" }); err != nil || some.Len() != 1 || !some.HasJSON() {
		t.Errorf("%d keys are selected: %v", some.Len(), err)
	}
}

func FuzzCBOR(f *testing.F) {
	f.Add([]byte(sampleCBOR))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := parseCBOR(b); err != nil && !errors.Is(err, errCBOR) && !errors.Is(err, jsondoc.ErrTooDeep) && !errors.Is(err, jsondoc.ErrNotUTF8) {
			t.Fatalf("it was converted to invalid text: %v", err)
		}
	})
}
