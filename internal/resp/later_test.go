package resp

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Large strings that are copied later come out where they belong, whatever is written around
// them or taken back.
func TestPartsAreFilled(t *testing.T) {
	a, b := bytes.Repeat([]byte("a"), large.From), bytes.Repeat([]byte("b"), 3*large.From)
	for _, later := range []bool{false, true} {
		w := &Writer{Later: later}
		w.Array(5)
		w.Part(a, 0, len(a))
		w.Part(a, 3, 5)
		taken := len(w.B)
		w.Part(b, 0, len(b))
		w.Truncate(taken)
		w.Int(7)
		w.Part(b, 1, len(b))
		for range 3 * large.From / 64 { // beyond the room that is left
			w.B = append(w.B, make([]byte, 64)...)
		}
		w.B = w.B[:len(w.B)-3*large.From/64*64]
		w.Part(a, 0, len(a))
		if later != large.Shared(a) || later != large.Shared(b) {
			t.Errorf("later %v: shared %v, %v", later, large.Shared(a), large.Shared(b))
		}
		w.Fill()
		want := fmt.Appendf(nil, "*5\r\n$%d\r\n%s\r\n$2\r\naa\r\n:7\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(a), a, len(b)-1, b[1:], len(a), a)
		if !bytes.Equal(w.B, want) {
			t.Errorf("later %v: %d bytes, want %d", later, len(w.B), len(want))
		}
		if large.Sharing() != 0 {
			t.Errorf("later %v: %d strings are still shared", later, large.Sharing())
		}
	}
}

// A buffer that was given away is not written to any more.
func TestGive(t *testing.T) {
	value := bytes.Repeat([]byte("v"), large.From)
	request := fmt.Appendf(nil, "*2\r\n$4\r\nECHO\r\n$%d\r\n%s\r\n", len(value), value)
	stream := bytes.NewReader(bytes.Repeat(append(request, "*1\r\n$4\r\nPING\r\n"...), 5))
	r := NewReader(Limits{})
	r.SetAuthenticated(true)
	var kept [][]byte
	for r.Fill(stream) == nil {
		for {
			args, ok, err := r.Next()
			if err != nil {
				t.Fatal(err)
			}
			if !ok {
				break
			}
			if len(args) == 2 {
				kept = append(kept, args[1])
				r.Give()
			}
		}
	}
	for i, b := range kept {
		if !bytes.Equal(b, value) {
			t.Errorf("value %d was overwritten", i)
		}
	}
	if len(kept) != 5 {
		t.Errorf("%d values", len(kept))
	}
}
