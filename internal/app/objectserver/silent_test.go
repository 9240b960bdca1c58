package objectserver

import (
	"net"
	"testing"
	"time"
)

// TestCloseWaitsForRequestsOnly: a connection that was opened and not used is none.
func TestCloseWaitsForRequestsOnly(t *testing.T) {
	s := startServer(t, t.TempDir())
	for range 10 {
		c, err := net.Dial("tcp", s.addr.String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	began := time.Now()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > closeGrace/2 {
		t.Errorf("Close took %v", took)
	}
}
