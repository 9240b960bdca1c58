package clients

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// balancer is haproxy, which stands for any TCP load balancer over all primary ports.
type balancer struct {
	t     *testing.T
	at    endpoint
	admin string // address for orders
	lost  string // the node on the host that is gone
}

// haproxyConfig has connections wait for as long as clients like. A host that does not take one is
// passed over.
const haproxyConfig = `
global
	stats socket ipv4@%s level admin
defaults
	mode tcp
	timeout connect 250ms
	timeout client 1h
	timeout server 1h
	retries 3
	option redispatch 1
listen primary
	bind 127.0.0.1:%d
	balance roundrobin
	default-server check inter 200ms fall 1 rise 1
`

func startBalancer(t *testing.T, nodes []*cluster.Node) *balancer {
	t.Helper()
	dir := t.TempDir()
	b := &balancer{t: t, at: endpoint{"127.0.0.1", testenv.FreePort(t)}, admin: testenv.FreeAddr(t)}
	config := fmt.Sprintf(haproxyConfig, b.admin, b.at.Port)
	for _, m := range nodes {
		config += fmt.Sprintf("\tserver %s %s\n", m.ID, m.PrimaryAddr)
	}
	file := filepath.Join(dir, "haproxy.cfg")
	must(t, os.WriteFile(file, []byte(config), 0o600))
	testenv.Start(t, testenv.Command{Name: "haproxy", Path: testenv.Tool(t, "haproxy"), Args: []string{"-db", "-f", file}})
	return b
}

// lose tells the balancer that a node's host is gone, as its provider would.
func (b *balancer) lose(node string) {
	b.t.Helper()
	b.lost = node
	b.order("set server primary/" + node + " state maint")
	b.order("shutdown sessions server primary/" + node)
}

// regain takes lose back.
func (b *balancer) regain() {
	b.t.Helper()
	b.order("set server primary/" + b.lost + " state ready")
	b.lost = ""
}

func (b *balancer) order(what string) {
	b.t.Helper()
	nc, err := net.DialTimeout("tcp", b.admin, 5*time.Second)
	must(b.t, err)
	defer nc.Close()
	must(b.t, nc.SetDeadline(time.Now().Add(testenv.Patience)))
	_, err = io.WriteString(nc, what+"\n")
	must(b.t, err)
	answer, err := io.ReadAll(nc)
	must(b.t, err)
	if text := strings.TrimSpace(string(answer)); text != "" {
		b.t.Fatalf("haproxy answers %q to %q", text, what)
	}
}
