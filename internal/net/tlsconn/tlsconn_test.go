package tlsconn

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"time"
)

// Who only looks whether somebody is there is told from a client whose handshake fails.
func TestSilentClient(t *testing.T) {
	for said, silent := range map[string]bool{"": true, "\x16": false, "PING\r\n": false} {
		client, server := net.Pipe()
		go func() {
			_, _ = client.Write([]byte(said)) // the other side may have left
			_ = client.Close()
		}()
		err := New(server, &tls.Config{MinVersion: tls.VersionTLS12}, NewSlots()).Agree(time.Minute, nil)
		if !errors.Is(err, ErrHandshake) || errors.Is(err, ErrSilent) != silent {
			t.Errorf("%q: %v", said, err)
		}
		_ = server.Close()
	}
}
