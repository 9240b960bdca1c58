package respreply

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
)

func TestNext(t *testing.T) {
	text := func(s string) Reply { return Reply{Text: []byte(s)} }
	for _, c := range []struct {
		in   string
		want Reply
		err  error
	}{
		{"+OK\r\n", text("OK"), nil},
		{"+PONG\n", text("PONG"), nil},
		{"\n\r\n:-5\r\n", text("-5"), nil},
		{"-LOADING wait\r\n", Reply{Err: Error("LOADING wait")}, nil},
		{"$4\r\na\r\nb\r\n", text("a\r\nb"), nil},
		{"$0\r\n\r\n", text(""), nil},
		{"*-1\r\n", Reply{Null: true}, nil},
		{"*2\r\n$-1\r\n*1\r\n:5\r\n", Reply{List: []Reply{{Null: true}, {List: []Reply{text("5")}}}}, nil},
		{"", Reply{}, io.EOF},
		{"$4\r\nab", Reply{}, io.ErrUnexpectedEOF},
		{"$-2\r\n", Reply{}, ErrProtocol},
		{"HTTP/1.1 400 Bad Request\r\n", Reply{}, ErrProtocol},
		{"+" + strings.Repeat("x", maxLine) + "\r\n", Reply{}, ErrProtocol},
		{strings.Repeat("*1\r\n", maxDepth+2) + ":1\r\n", Reply{}, ErrProtocol},
	} {
		got, err := NewReader(strings.NewReader(c.in)).Next()
		if !errors.Is(err, c.err) || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%.40q: got %+v, %v; want %+v, %v", c.in, got, err, c.want, c.err)
		}
	}
}

func TestDeclaredLengthsReserveLittleMemory(t *testing.T) {
	in := strings.Repeat("*1000000\r\n", maxDepth) + "$1000000000\r\nx"
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := NewReader(strings.NewReader(in)).Next()
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > 8*step {
		t.Errorf("allocated %d bytes for %d bytes of input, error %v", allocated, len(in), err)
	}
}

// FuzzReader checks that the value does not depend on how the network splits the input, and that Taken,
// from which replication offsets are computed, is the number of bytes consumed.
func FuzzReader(f *testing.F) {
	for _, seed := range []string{"*2\r\n$3\r\nDEL\r\n$0\r\n\r\n+next", "\n\n+OK\r\n", "-ERR x\r\n", "*2\r\n$-1\r\n*1\r\n:5\r\n", "$9223372036854775807\r\n", "*99999999999\r\n", "$-2\r\n", "+PONG\n"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		rest := bytes.NewReader(b)
		slow := NewReader(iotest.OneByteReader(rest))
		got, err := slow.Next()
		want, wantErr := NewReader(bytes.NewReader(b)).Next()
		if (err == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v, %v; at once %v, %v", got, err, want, wantErr)
		}
		if read := len(b) - rest.Len(); err == nil && slow.Taken != int64(read) {
			t.Fatalf("counted %d of %d bytes", slow.Taken, read)
		}
	})
}
