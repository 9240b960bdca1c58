package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"pgregory.net/rapid"
)

// loadAlone reads a file by one goroutine, one key after the other: what Load means.
func loadAlone(b []byte, size int64) (*keyspace.Keyspace, *Info, error) {
	ks := keyspace.New(keyspace.Config{})
	d := newDecoder(bytes.NewReader(b), ks, LoadOptions{Size: size})
	d.alone = true
	err := d.load()
	return ks, &d.info, err
}

// loadInRuns reads it with a buffer of a size in bytes, in runs up to that.
func loadInRuns(r io.Reader, size int64, buffer int) (*keyspace.Keyspace, *Info, bool, error) {
	ks := keyspace.New(keyspace.Config{})
	d := newDecoder(r, ks, LoadOptions{Size: size})
	d.in.buf = make([]byte, buffer)
	err := d.load()
	return ks, &d.info, d.runs != nil, err
}

// TestRunsMeanTheSame: a file that is loaded on all processors gives what it gives when it is
// read from front to back, and one that is damaged the same error.
func TestRunsMeanTheSame(t *testing.T) {
	t.Parallel()
	inRuns, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		ks := keyspace.New(keyspace.Config{})
		fillRandom(t, ks)
		for i := range rapid.IntRange(0, 3).Draw(t, "streams") {
			key := fmt.Appendf(nil, "stream%d", i)
			s, err := ks.DB(0).StreamForWrite(key)
			if err != nil {
				t.Fatal(err)
			}
			g, _ := s.CreateGroup([]byte("group"), keyspace.StreamID{}, 0)
			c, _ := g.CreateConsumer([]byte("consumer"), 5)
			c.ActiveTime = rapid.Int64Range(4, 5).Draw(t, "active")
		}
		var file bytes.Buffer
		if _, err := Save(&file, ks, SaveOptions{Usage: rapid.Bool().Draw(t, "usage")}); err != nil {
			t.Fatal(err)
		}
		b := file.Bytes()
		switch end := len(b) - 8; rapid.IntRange(0, 4).Draw(t, "damage") {
		case 0:
			b = b[:rapid.IntRange(0, len(b)).Draw(t, "cut")]
		case 1:
			b[rapid.IntRange(0, len(b)-1).Draw(t, "flipped")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		case 2: // without a checksum that would tell anyway
			clear(b[end:])
			b[rapid.IntRange(9, end-1).Draw(t, "changed")] = rapid.Byte().Draw(t, "to")
		case 3: // some records twice
			clear(b[end:])
			from := rapid.IntRange(9, end-1).Draw(t, "from")
			b = append(bytes.Clone(b[:end-1]), b[from:]...)
		}
		size := rapid.SampledFrom([]int64{int64(len(b)), -1}).Draw(t, "size")
		want, wantInfo, wantErr := loadAlone(b, size)
		buffer := rapid.SampledFrom([]int{32, 100, 1000, 20_000, ioBuffer}).Draw(t, "buffer")
		var r io.Reader = bytes.NewReader(b)
		if rapid.Bool().Draw(t, "in pieces") {
			r = pieces{r, rapid.IntRange(1, 200).Draw(t, "piece")}
		}
		got, info, runs, err := loadInRuns(r, size, buffer)
		if fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Fatalf("%v, one by one: %v", err, wantErr)
		}
		if runs {
			inRuns++
		}
		if err != nil {
			refused++
			return
		}
		if !sameContent(want, got) || !reflect.DeepEqual(info, wantInfo) {
			t.Fatalf("%d keys, %+v; one by one %d, %+v", got.Len(), info, want.Len(), wantInfo)
		}
		for i := range got.NumDBs() {
			got.DB(i).Each(func(key []byte, ref keyspace.Ref) bool {
				other, _ := want.DB(i).Lookup(key)
				if ref.Encoding() != other.Encoding() || ref.MemoryUsed() != other.MemoryUsed() || ref.ExpireAt() != other.ExpireAt() {
					t.Fatalf("%q: %s of %d bytes, one by one %s of %d", key, ref.Encoding(), ref.MemoryUsed(), other.Encoding(), other.MemoryUsed())
				}
				return true
			})
		}
	})
	if inRuns == 0 || refused == 0 {
		t.Errorf("%d files were read in runs, %d refused", inRuns, refused)
	}
}

// pieces reads a few bytes at a time.
type pieces struct {
	r io.Reader
	n int
}

func (p pieces) Read(b []byte) (int, error) { return p.r.Read(b[:min(len(b), p.n)]) }

// TestNothingIsReadBehindTheEnd: a file may come over a connection that stays open.
func TestNothingIsReadBehindTheEnd(t *testing.T) {
	t.Parallel()
	for i := range 70 { // the checksum begins with anything
		b := file(10, "\x00"+rstr(fmt.Sprint("k", i))+rstr("v"), "\xfe\x01", "\x00"+rstr("k")+rstr("v"))
		if _, _, err := load(b); err != nil {
			t.Fatal(err)
		}
		ks, _, _, err := loadInRuns(io.MultiReader(bytes.NewReader(b), nothingMore{t}), -1, ioBuffer)
		if err != nil || ks.Len() != 2 {
			t.Fatalf("%d keys, %v", ks.Len(), err)
		}
	}
}

// nothingMore would wait for ever if it were read.
type nothingMore struct{ t *testing.T }

func (n nothingMore) Read([]byte) (int, error) {
	n.t.Fatal("read behind the end")
	return 0, nil
}

// TestRunsTellTheFirstError: however the work is shared out, the first thing that is wrong in a
// file is what is told.
func TestRunsTellTheFirstError(t *testing.T) {
	t.Parallel()
	var records []string
	for i := range 2000 {
		records = append(records, "\x00"+rstr(fmt.Sprint("k", i))+rstr("v"))
	}
	records[700] = records[600]                  // twice
	records[701] = "\x10" + rstr("h") + rstr("") // no listpack
	b := file(10, records...)
	for range 20 {
		_, _, _, err := loadInRuns(bytes.NewReader(b), int64(len(b)), 100)
		if !errors.Is(err, ErrCorrupt) || !bytes.Contains([]byte(err.Error()), []byte(`twice (key "k600"`)) {
			t.Fatal(err)
		}
	}
}

// TestLargeValues: a value is the same in whichever order its elements are in the
// file, and a member that is there twice is found.
func TestLargeValues(t *testing.T) {
	t.Parallel()
	const n = 3 * fillAside
	member := func(i int) string {
		return rstr(fmt.Sprintf("m%06d", i)) + string([]byte{0, 0, 0, 0, 0, byte(i), byte(i >> 8), 0x40})
	}
	plain := func(i int) string { return rstr(fmt.Sprintf("m%06d", i)) }
	pair := func(i int) string { return plain(i) + rstr("v") }
	for _, kind := range []struct {
		typ     string
		element func(int) string
	}{{"\x05", member}, {"\x02", plain}, {"\x04", pair}} {
		var digest keyspace.Digest
		for _, step := range []int{1, n - 1, 7} {
			var b strings.Builder
			b.WriteString(kind.typ + rstr("key") + "\x80" + string([]byte{0, 0, n >> 8, n & 255}))
			for i := range n {
				b.WriteString(kind.element(i * step % n))
			}
			value := b.String()
			ks, _, err := load(file(10, value))
			if err != nil {
				t.Fatal(err)
			}
			if digest == (keyspace.Digest{}) {
				digest = ks.Digest()
			}
			if ks.Digest() != digest || ks.DigestInSteps(nil) != digest {
				t.Errorf("type %x, in steps of %d: another value", kind.typ, step)
			}
			last := kind.element((n - 1) * step % n)
			twice := value[:len(value)-len(last)] + kind.element(5)
			if _, _, err := load(file(10, twice)); !errors.Is(err, ErrCorrupt) {
				t.Errorf("type %x with an element twice: %v", kind.typ, err)
			}
		}
	}
}
