package integration

import (
	"bufio"
	"fmt"
	"net"
	"testing"

	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Each process needs 14,000 open files.
func TestRelaysFollowMaxclients(t *testing.T) {
	testenv.Exhaustive(t)
	for name, start := range map[string]func(*cluster.Cluster) *cluster.Relay{
		"relay":   func(c *cluster.Cluster) *cluster.Relay { return c.StartRelay(c.Program, "--maxclients", "0") },
		"sidecar": func(c *cluster.Cluster) *cluster.Relay { return c.StartSidecar("--maxclients", "0") },
	} {
		t.Run(name, func(t *testing.T) {
			const clients = endpoint.DefaultMaxClients + 50
			c := cluster.Start(t, "shop", 1, cluster.Plain)
			c.AddNode(cluster.NodeOptions{Flags: []string{"--maxclients", fmt.Sprint(clients + 50)}})
			relay := start(c)
			for i := range clients {
				nc, err := net.Dial("tcp", relay.Addr)
				if err != nil {
					t.Fatal(err)
				}
				defer nc.Close()
				fmt.Fprint(nc, "PING\r\n")
				if got, err := bufio.NewReader(nc).ReadString('\n'); got != "+PONG\r\n" {
					t.Fatalf("client %d got %q, %v", i+1, got, err)
				}
			}
		})
	}
}
