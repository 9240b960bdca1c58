package node

import (
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// hasLocalLink reports whether the node's Unix socket has a connection. Those are listed under the listener's name.
func hasLocalLink(t *testing.T, n *Node) bool {
	sockets, err := os.ReadFile("/proc/net/unix")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(sockets)) {
		if strings.Contains(line, n.identity.Key()) && strings.Fields(line)[5] == "03" {
			return true
		}
	}
	return false
}

// The second node announces a proxy, and so is reached like one on another machine.
func TestLoginSurvivesAFailoverFromTheSocketToTCP(t *testing.T) {
	t.Parallel()
	first := startNode(t, func(c *Config) { c.RequirePass = "pw" })
	cfg, addr := first.cfg, testenv.FreeAddr(t)
	cfg.NodeID, cfg.Listen, cfg.Announce, cfg.Metrics = "n2", addr, testenv.NewProxy(t, addr).Addr(), nil
	second := runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	var c *commandtest.Talker
	awaitTrue(t, "a local link", func() bool { // a stall makes a relay fall back to TCP
		h, port, _ := holding(t, cfg.Cluster, nil)
		c = commandtest.Whisper(t, port)
		if c.Expect([2]string{"AUTH pw", "+OK"}); hasLocalLink(t, first) {
			return true
		}
		h.Close()
		return false
	})
	c.Expect([2]string{"INCR n", ":1"})
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
		t.Fatal(err)
	}
	waitRole(t, second, RolePrimary)
	if c.Expect([2]string{"INCR n", ":2"}); hasLocalLink(t, second) {
		t.Error("the relay has bypassed the announced address")
	}
}
