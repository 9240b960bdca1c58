package relay

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
)

func TestClientWithoutTLSIsCountedAndLogged(t *testing.T) {
	var log strings.Builder
	r := &Relay{cfg: Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	for range 3 {
		client, nc := net.Pipe()
		go io.WriteString(client, "*")
		if _, err := r.receive(nc); err == nil {
			t.Fatal("it was accepted")
		}
	}
	if n := r.failures.total.Load(); n != 3 || strings.Count(log.String(), "TLS on a plain port") != 1 {
		t.Errorf("%d failures; the log: %s", n, &log)
	}
}
