package relay

import (
	"io"
	"net"
	"testing"
)

func TestLinkWriterKeepsFramesWhole(t *testing.T) {
	near, far := net.Pipe()
	w := linkWriter{port: newPort(nil, near)}
	go func() {
		defer near.Close()
		unwritten, _ := w.offer([]byte("request "))
		_ = w.write([]byte("ack "))
		_ = w.write(unwritten)
		_ = w.end([]byte("finish"))
		_ = w.write([]byte(" late ack"))
	}()
	if got, _ := io.ReadAll(far); string(got) != "request ack finish" {
		t.Errorf("the link has %q", got)
	}
}
