package server

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
)

// A batch ends before its replies outgrow the buffer that the connection reuses.
func TestPipelinedRepliesFitTheReusedBuffer(t *testing.T) {
	const requests, size = 32, 10_000
	var longest atomic.Int64
	value := make([]byte, size)
	s := serve(t, &command.Command{Name: "value", Arity: 1, Flags: command.Fast, Handler: func(x *command.Ctx) {
		x.Out.Bulk(value)
		longest.Store(max(longest.Load(), int64(len(x.Out.B))))
	}})
	c := talk(t, s)
	for range 10 { // a batch may also end because its time is up
		if _, err := io.WriteString(c.Conn, strings.Repeat("VALUE\r\n", requests)); err != nil {
			t.Fatal(err)
		}
		for range requests {
			c.Reply()
		}
	}
	if got := longest.Load(); got < 2*size || got > maxBatchReply {
		t.Errorf("the longest batch has %d bytes of replies, want several replies within %d bytes", got, maxBatchReply)
	}
}

// The buffer of a long reply is not reused while a part of it waits for the client.
func TestUnreadRepliesKeepTheirBuffers(t *testing.T) {
	const keys, size = 24, 900_000
	s := serve(t)
	slow, fast := talk(t, s), commandtest.Dial(t, s.addr)
	value := func(i int) string { return strings.Repeat(string(rune('a'+i)), size) }
	for i := range keys + 1 {
		fast.Do("SET", fmt.Sprint(i), value(i))
	}
	for _, wait := range []struct{ request, reply string }{{}, {"SET k v\r\n", "+OK\r\n"}} {
		for i := range keys {
			if _, err := fmt.Fprintf(slow.Conn, "%sGET %d\r\n", wait.request, i); err != nil {
				t.Fatal(err)
			}
			fast.Do("GET", fmt.Sprint(keys))
		}
		for i := range keys {
			want := fmt.Appendf(nil, "%s$%d\r\n%s\r\n", wait.reply, size, value(i))
			got := make([]byte, len(want))
			if _, err := io.ReadFull(slow.Conn, got); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("reply %d after %q is not its key's value: %v", i, wait.request, err)
			}
			fast.Do("GET", fmt.Sprint(keys))
		}
	}
}
