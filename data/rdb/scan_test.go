package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

func TestScanHandsOverEverything(t *testing.T) {
	t.Parallel()
	ks := keyspace.New(keyspace.Config{Databases: 100})
	fillMixed(ks, 1)
	fillStreams(ks, 1)
	ks.DB(99).SetString([]byte("far"), []byte("away"))
	ks.Libraries().Put("lib", "#!lua name=lib\nreturn")
	got, aux := keyspace.New(keyspace.Config{Databases: 100}), map[string]string{}
	const behind = "*1\r\n$4\r\nPING\r\n"
	_, rest, err := Scan(pieces{bytes.NewReader(append(save(t, ks, Aux{"repl-stream-db", "3"}), behind...)), 1000}, ScanOptions{
		Key:     func(k Key) error { return Restore(dump(t, k.Value), got, got.DB(k.DB), k.Name, k.ExpireAt) },
		Library: func(name, code string) error { got.Libraries().Put(name, code); return nil },
		Aux:     func(name, value string) error { aux[name] = value; return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	if !sameContent(ks, got) || aux["repl-stream-db"] != "3" {
		t.Errorf("%d keys of %d, or other content; aux fields %v", got.Len(), ks.Len(), aux)
	}
	if b, _ := io.ReadAll(rest); string(b) != behind {
		t.Errorf("behind the file: %q", b)
	}
}

func TestScanEnds(t *testing.T) {
	t.Parallel()
	b := file(11, "\x02"+rstr("empty")+"\x00", "\x00"+rstr("a")+rstr("1"))
	if info, _, err := Scan(io.MultiReader(bytes.NewReader(b), nothingMore{t}), ScanOptions{}); err != nil || info.EmptyKeys != 1 {
		t.Errorf("%+v, %v", info, err)
	}
	if _, _, err := Scan(bytes.NewReader(b), ScanOptions{Key: func(Key) error { return io.ErrClosedPipe }}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the caller's error: %v", err)
	}
	b[len(b)-1]++
	if _, _, err := Scan(bytes.NewReader(b), ScanOptions{}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a wrong checksum: %v", err)
	}
}

func TestScanHoldsOneValue(t *testing.T) {
	const keys, size = 4000, 10000
	value := rstr(strings.Repeat("v", size))
	parts := []io.Reader{strings.NewReader("REDIS0004")}
	for i := range keys {
		parts = append(parts, strings.NewReader("\x01"+rstr(fmt.Sprint("k", i))+"\x01"), strings.NewReader(value))
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, n := heap(), 0
	_, _, err := Scan(io.MultiReader(append(parts, strings.NewReader("\xff"))...), ScanOptions{Key: func(Key) error {
		if n++; n == keys && heap()-before > keys*size/4 {
			return fmt.Errorf("%d bytes are held", heap()-before)
		}
		return nil
	}})
	if err != nil || n != keys {
		t.Errorf("%d keys, %v", n, err)
	}
}

func BenchmarkScan(b *testing.B) {
	f := save(b, benchKeyspace())
	b.SetBytes(int64(len(f)))
	for b.Loop() {
		if _, _, err := Scan(bytes.NewReader(f), ScanOptions{Key: func(Key) error { return nil }}); err != nil {
			b.Fatal(err)
		}
	}
}
