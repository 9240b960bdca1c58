package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// networkUnit stops when a network manager would, and waits until the test has disconnected the host.
const networkUnit = `[Unit]
Wants=network.target network-online.target
Before=network.target network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=sh -c 'touch /root/network-stops; while [ -e /root/network-stops ]; do sleep 0.1; done'
`

// patch reboots each host. An idle client must see its connection close, instead of waiting for a timeout.
func (in *installation) patch(t *testing.T) {
	commands := pageCommands(t, patchSection)
	for i, h := range in.hosts {
		write(t, h.path("/run/systemd/system/test-network.service"), networkUnit)
		h.enter(t, "systemctl start test-network")
		clients := in.connectIdleClients(t, h)
		switch i { // neither command may stop the nodes, or keep the reboot from doing so
		case 1:
			h.enter(t, "systemctl restart redoubt-shutdown")
		case 2:
			h.enter(t, "systemctl stop redoubt-server")
		}
		for _, c := range clients {
			exchange(t, c, "PING", "+PONG\r\n")
		}
		for _, c := range commands {
			if c.prompt == "a" {
				in.reboot(t, h, c.line, clients)
			} else {
				await(t, "Health: ok", in.hosts[(i+1)%3].shell(c.line)...)
			}
		}
		in.awaitHealthy(t)
	}
}

func (in *installation) reboot(t *testing.T, h *serverHost, command string, clients []net.Conn) {
	h.enter(t, command)
	marker := in.home + "/network-stops"
	testenv.Eventually(t, patience, "the network to stop", func(context.Context) error {
		_, err := os.Stat(marker)
		return err
	})
	h.disconnect(t)
	check(t, os.Remove(marker))
	h.process.Wait(patience)
	for _, c := range clients {
		check(t, c.SetDeadline(time.Now().Add(time.Second))) // the host is off, so nothing more can arrive
		if _, err := io.ReadAll(c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%s has shut down without closing the connection to %s", h.name, c.RemoteAddr())
		}
	}
	in.app.write(t)
	in.start(t, h)
}

// connectIdleClients logs in at the host's relay, and at its replica of shop if it has one.
func (in *installation) connectIdleClients(t *testing.T, h *serverHost) (clients []net.Conn) {
	status := in.awaitCluster(t, "shop")
	ports := []int{status.ClusterEndpoint.Port}
	for _, n := range status.Shards[0].Nodes {
		if n.Host == h.name && n.Role == "replica" {
			ports = append(ports, n.Endpoint.Port)
		}
	}
	for _, port := range ports {
		c, err := in.dialer(t, status.CACertificate)(t.Context(), "tcp", fmt.Sprint(h.address, ":", port))
		check(t, err)
		t.Cleanup(func() { c.Close() })
		password, _ := in.login.Password()
		exchange(t, c, "AUTH "+in.login.Username()+" "+password, "+OK\r\n")
		clients = append(clients, c)
	}
	return clients
}

func exchange(t *testing.T, c net.Conn, command, want string) {
	t.Helper()
	check(t, c.SetDeadline(time.Now().Add(patience)))
	fmt.Fprint(c, command, "\r\n")
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("%s answers %q, %v", c.RemoteAddr(), got, err)
	}
}
