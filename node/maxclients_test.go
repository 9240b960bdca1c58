package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const maxClientsReply = "-ERR max number of clients reached"

func TestFullNodeServesOtherShards(t *testing.T) {
	t.Parallel()
	name := fmt.Sprintf("c%d", clusters.Add(1))
	if _, err := etcdfence.OpenCluster(etcd, name, etcdfence.Options{}).CreateTopology(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	cfg := Config{Cluster: name, NodeID: "n0", Listen: "127.0.0.1:0", ClusterEnabled: true, Etcd: etcd, Store: testStore(t), LeaseTTL: longLease, MaxClients: 1}
	full := runNode(t, cfg)
	leak := talk(t, full)
	cfg.NodeID, cfg.Shard, cfg.MaxClients = "n1", 1, 100
	other := runNode(t, cfg)
	for _, n := range []*Node{full, other} {
		waitRole(t, n, RolePrimary)
		awaitTrue(t, "the other shard's primary", func() bool {
			v := n.directory.View()
			return v != nil && v.RedirectTarget(1-n.cfg.Shard) != nil
		})
	}

	searcher, subscriber := talk(t, other), talk(t, other)
	if got := searcher.Get("FT.CREATE i SCHEMA n NUMERIC"); got != "+OK" {
		t.Fatal(got)
	}
	leak.Expect([2]string{"HSET b n 1", ":1"})
	awaitText(t, searcher, "FT.SEARCH i * NOCONTENT", "[:1 b]")
	subscriber.Get("SUBSCRIBE news")
	for range 10 {
		if got := commandtest.Whisper(t, full.Addr()).Ask("PING"); got != maxClientsReply {
			t.Errorf("a client got %s", got)
		}
		if got := searcher.Get("FT.SEARCH i * NOCONTENT"); got != "[:1 b]" {
			t.Errorf("the search returned %s", got)
		}
		leak.Get("PUBLISH news hello")
		if got := subscriber.Reply(); got != "[message news hello]" {
			t.Errorf("the subscriber got %s", got)
		}
	}
	if got := leak.Get("INFO clients"); !strings.Contains(got, "connected_clients:1\r") || strings.Contains(got, "reserved_connections:0") {
		t.Error(got)
	}
}

func TestFullNodeServesTools(t *testing.T) {
	t.Parallel()
	for _, onlyTLS := range []bool{false, true} {
		c := newCerts(t)
		n := startNode(t, func(cfg *Config) {
			if cfg.RequirePass = "pw"; onlyTLS {
				cfg.TLS, cfg.Listen = c.config("no"), ""
				cfg.TLS.Handshake = time.Hour
			}
		})
		n.settings.MaxClients.Store(0)
		o := observer.New(n.shard)
		defer o.Close()
		var nodes []etcdfence.NodeInfo
		testenv.Eventually(t, testenv.Patience, "a report", func(ctx context.Context) (err error) {
			if nodes, err = n.shard.Nodes(ctx); len(nodes) == 0 {
				return errors.Join(errors.New("no node is registered"), err)
			}
			return o.Ask(ctx, nodes, func(etcdfence.NodeInfo) insight.Question { return insight.Question{} })[0].Err
		})
		importer, err := o.DialImport(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer importer.Close()
		if got := say(t, importer, "SET k 1"); got != "+OK" {
			t.Errorf("an importer got %s", got)
		}
		tool, err := o.DialNode(t.Context(), nodes[0])
		if err != nil {
			t.Fatal(err)
		}
		defer tool.Close()
		for _, step := range [][2]string{{"INCR k", "-NOAUTH"}, {"AUTH pw", "+OK"}, {"INCR k", ":2"}} {
			if got := say(t, tool, step[0]); !strings.HasPrefix(got, step[1]) {
				t.Errorf("a tool's %s: %s", step[0], got)
			}
		}
		if onlyTLS {
			expectRefusalOverTLS(t, n.TLSAddr(), c.client())
			probeAmongStalledHandshakes(t, n, c)
		}
	}
}

func probeAmongStalledHandshakes(t *testing.T, n *Node, c certs) {
	for hello := clientHello(t); ; {
		if _, err := begin(t, n, hello).Read(make([]byte, 1)); err != nil {
			break // the node starts no further handshakes with clients
		}
	}
	config := c.client()
	config.NextProtos = []string{tlsfiles.ProbeProtocol}
	expectRefusalOverTLS(t, n.TLSAddr(), config)
}

// expectRefusalOverTLS retries, because a full node drops a connection whose first bytes are late.
func expectRefusalOverTLS(t *testing.T, addr string, config *tls.Config) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, "a handshake", func(context.Context) error {
		nc, err := tls.Dial("tcp", addr, config)
		if err != nil {
			return err
		}
		defer nc.Close()
		if got := say(t, nc, "QUIT"); got != maxClientsReply {
			t.Errorf("a TLS client got %s", got)
		}
		return nil
	})
}

// Forwarded clients arrive over the inter-node channel, but are ordinary clients.
func TestForwardedClientsDoNotUseTheReserve(t *testing.T) {
	t.Parallel()
	c := newCerts(t)
	first, second := relayed(t, func(cfg *Config) { cfg.TLS = c.config("no") })
	_, primary, readers := holding(t, first.cfg.Cluster, nil)
	first.settings.MaxClients.Store(0)
	for _, addr := range []string{primaryPort(second), primary} {
		if got := commandtest.Whisper(t, addr).Ask("PING"); got != maxClientsReply {
			t.Errorf("a client got %s", got)
		}
	}
	expectRefusalOverTLS(t, primaryPort(second), c.client())
	second.settings.MaxClients.Store(0)
	if got := commandtest.Whisper(t, readers).Ask("PING"); got != maxClientsReply {
		t.Errorf("a reader got %s", got)
	}
}
