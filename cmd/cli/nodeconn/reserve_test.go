package nodeconn

import (
	"errors"
	"io"
	"net"
	"testing"
)

func TestFallbackOnlyAfterARefusal(t *testing.T) {
	const later = "+OK\r\n" + maxClientsReply + "\r\n"
	for reply, want := range map[string]string{
		"-ERR m\r\n":             "-ERR m\r\n",
		later:                    later,
		maxClientsReply + "\r\n": "ERR max number of clients reached, and the node's reserve is unavailable: denied",
	} {
		nc, node := net.Pipe()
		go func() {
			defer node.Close()
			for i := range len(reply) {
				io.WriteString(node, reply[i:i+1])
			}
		}()
		c := withFallback(nc, func() (net.Conn, error) { return nil, errors.New("denied") })
		got, err := io.ReadAll(c)
		if c.Close(); err != nil {
			got = append(got, err.Error()...)
		}
		if string(got) != want {
			t.Errorf("%q: got %q", reply, got)
		}
	}
}
