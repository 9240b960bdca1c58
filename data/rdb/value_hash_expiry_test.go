package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

func eightBytes(n int64) string { return string(binary.LittleEndian.AppendUint64(nil, uint64(n))) }

func packedStrings(all ...string) string {
	var l listpackBuilder
	l.reset()
	for _, s := range all {
		l.add([]byte(s))
	}
	return rstr(string(l.bytes()))
}

// expiringFiles all have a hash h whose field a expires at 50, and b never.
func expiringFiles() [][]byte {
	const h, a, b = "\x01h", "\x01a\x011", "\x01b\x012"
	list := packedStrings("a", "1", "50", "b", "2", "0")
	return [][]byte{
		file(12, "\x16"+h+"\x02\x32"+a+"\x00"+b),
		file(12, "\x17"+h+list),
		file(12, "\x18"+h+eightBytes(48)+"\x02\x03"+a+"\x00"+b),
		file(12, "\x19"+h+eightBytes(50)+list),
		valkeyFile(80, "\x16"+h+"\x02"+a+eightBytes(50)+b+eightBytes(-1)),
	}
}

func TestExpiringFieldsLoad(t *testing.T) {
	t.Parallel()
	want := keyspace.New(keyspace.Config{})
	h, _ := want.DB(0).HashForWrite([]byte("h"))
	h.SetWithExpiry([]byte("a"), []byte("1"), 50)
	h.Set([]byte("b"), []byte("2"))
	for _, f := range expiringFiles() {
		if ks, _, err := load(f); err != nil || ks.Digest() != want.Digest() || ks.DB(0).ExpiringHashes() != 1 {
			t.Errorf("%q has other data: %v", f, err)
		}
		record := f[9 : len(f)-9]
		if n, _ := wholeKeys(record, f[0] == 'V', false); n != len(record) {
			t.Errorf("%d bytes of %q are passed", n, record)
		}
	}
	for _, header := range []string{"REDIS0012", "REDIS0010"} {
		if got := save(t, want); !bytes.HasPrefix(got, []byte(header)) {
			t.Errorf("a file with %d expiries begins with %.9s", h.Expiring(), got)
		}
		h.SetExpire([]byte("a"), keyspace.NoExpire)
	}
}

func TestBadExpiringFieldsAreRefused(t *testing.T) {
	t.Parallel()
	const h, a = "\x01h", "\x01a\x011"
	for _, f := range [][]byte{
		file(12, "\x16"+h+"\x02\x32"+a+"\x00"+a),
		file(12, "\x17"+h+packedStrings("a", "1")),
		file(12, "\x17"+h+packedStrings("a", "1", "soon")),
		file(12, "\x17"+h+packedStrings("a", "1", "-1")),
		file(12, "\x17"+h+packedStrings("a", "1", "5", "a", "1", "6")),
		file(12, "\x18"+h+eightBytes(-1)+"\x01\x03"+a),
		file(12, "\x18"+h+eightBytes(keyspace.MaxFieldExpire)+"\x01\x02"+a),
		valkeyFile(80, "\x16"+h+"\x01"+a+eightBytes(-2)),
	} {
		if _, _, err := load(f); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%q: %v", f, err)
		}
	}
}

func FuzzExpiringFields(f *testing.F) {
	for _, b := range expiringFiles() {
		f.Add(b[:len(b)-8])
	}
	f.Fuzz(func(t *testing.T, b []byte) { fuzzFile(t, append(bytes.Clone(b), eightBytes(0)...)) }) // no checksum
}
