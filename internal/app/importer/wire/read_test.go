package wire

import (
	"bytes"
	"reflect"
	"testing"
	"testing/iotest"
)

// FuzzReader: offsets in a stream rest on Taken, however the network cuts it.
func FuzzReader(f *testing.F) {
	for _, seed := range []string{"*2\r\n$3\r\nDEL\r\n$0\r\n\r\n+next", "\n\n+OK\r\n", "-ERR x\r\n", "*2\r\n$-1\r\n*1\r\n:5\r\n", "$9223372036854775807\r\n", "*99999999999\r\n", "$-2\r\n"} {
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
