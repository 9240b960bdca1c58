package testenv

import (
	"net"
	"testing"
)

func TestPortsAreClaimedAcrossProcesses(t *testing.T) {
	first := FreePorts(t, 2)
	for _, port := range []int{first, first + 1} {
		if c, err := net.ListenPacket("unixgram", claimName(port)); err == nil {
			c.Close()
			t.Errorf("another process could claim port %d", port)
		}
	}
}
