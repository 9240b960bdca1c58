package cluster

import (
	"net"
	"os"
	"path/filepath"
	"strings"
)

// ListenDNS returns a name server's socket, at a new address that hosts reach. resolv.conf cannot name another port.
func (n *Network) ListenDNS() (_ net.PacketConn, address string) {
	n.t.Helper()
	address = n.newAddress()
	n.ip("address add " + assignment(address, "lo"))
	socket, err := net.ListenPacket("udp", net.JoinHostPort(address, "53"))
	must(n.t, err)
	return socket, address
}

// UseNameServers gives the host a resolv.conf of its own, with the default options.
func (h *Host) UseNameServers(addresses ...string) {
	h.t.Helper()
	var text strings.Builder
	for _, address := range addresses {
		text.WriteString("nameserver " + address + "\n")
	}

	file := filepath.Join(h.t.TempDir(), "resolv.conf")
	must(h.t, os.WriteFile(file, []byte(text.String()), 0o644))
	system(h.t, h.enter("mount", "--bind", file, "/etc/resolv.conf")...)
}
