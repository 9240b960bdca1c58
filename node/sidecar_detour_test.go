package node

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// awaitGauges waits until a sidecar's metrics have these values.
func awaitGauges(t *testing.T, r *prometheus.Registry, want map[string]float64) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, fmt.Sprint("the metrics are ", want), func(context.Context) error {
		families, err := r.Gather()
		for _, f := range families {
			value, wanted := want[strings.TrimPrefix(f.GetName(), "redoubt_relay_")]
			if got := f.GetMetric()[0].GetGauge().GetValue(); wanted && got != value {
				return fmt.Errorf("%s is %v", f.GetName(), got)
			}
		}
		return err
	})
}

// Sidecars reach the primary at its TLS port, and other relays at its plain port. Only the first path is cut.
func TestSidecarTakesADetour(t *testing.T) {
	t.Parallel()
	for _, through := range []string{"a server's relay", "a node's primary port"} {
		t.Run(through, func(t *testing.T) {
			t.Parallel()
			certs, addr := newCerts(t), testenv.FreeAddr(t)
			network, secure := testenv.NewProxy(t, addr), certs.config("no")
			first := startNode(t, func(c *Config) {
				c.TLS, c.RequirePass = secure, "pw"
				c.TLS.Listen, c.TLS.Announce = addr, network.Addr()
			})
			cfg := first.cfg
			cfg.NodeID, cfg.TLS, cfg.Metrics = "n2", secure, nil
			cfg.PrimaryListen, cfg.ReaderListen = "127.0.0.1:0", "127.0.0.1:0"
			second := runNode(t, cfg)
			waitRole(t, second, RoleReplica)

			primary, readers := primaryPort(second), readerPort(second)
			if through == "a server's relay" {
				_, primary, readers = holding(t, cfg.Cluster, endpointTLS(t, secure.Files))
			}
			metrics := prometheus.NewRegistry()
			s, err := endpoint.OpenSidecar(endpoint.SidecarConfig{
				Listen: "127.0.0.1:0", Nodes: []string{readers, primary}, NodeTLS: &tlsfiles.Client{CAFile: certs.path("ca.crt")}, Metrics: metrics,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			connect := func(addr string) *commandtest.Talker {
				c := commandtest.Whisper(t, addr)
				c.Expect([2]string{"AUTH pw", "+OK"}, [2]string{"SELECT 3", "+OK"})
				return c
			}
			idle, inDoubt, direct := connect(s.Addr()), connect(s.Addr()), connect(first.Addr())

			network.Blackhole(testenv.Down)
			inDoubt.Send("INCR n")
			awaitTrue(t, "the write to commit", func() bool { return direct.Get("GET n") == "1" })
			network.Cut()
			awaitGauges(t, metrics, map[string]float64{"detour": 1, "unreachable_primaries": 1, "primary_epoch": 0})
			detoured := connect(s.Addr())
			detoured.Expect([2]string{"INCR n", ":2"})
			idle.Gone()
			awaitGauges(t, metrics, map[string]float64{"detour_connections": 1})
			if healthy, cut := s.Healthy(), fmt.Sprint(s.CutOff()); healthy != nil || !strings.Contains(cut, primary) || !strings.Contains(cut, network.Addr()) {
				t.Errorf("on the detour, health is %v, and the cut is %s", healthy, cut)
			}

			network.Heal()
			awaitGauges(t, metrics, map[string]float64{"detour": 0, "unreachable_primaries": 0})
			// On a slow machine, the sidecar has given this connection up by now.
			if reply, err := inDoubt.R.ReadString('\n'); reply != ":1\r\n" && (reply != "" || err != io.EOF) {
				t.Errorf("the write whose reply was lost: %q, %v", reply, err)
			}
			connect(s.Addr()).Expect([2]string{"INCR n", ":3"})
			detoured.Gone()
			detoured.Conn.Close()
			awaitGauges(t, metrics, map[string]float64{"detour_connections": 0})
		})
	}
}

func endpointTLS(t *testing.T, files tlsfiles.Server) *endpoint.TLS {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	return &endpoint.TLS{Certificate: read(files.CertFile), Key: read(files.KeyFile)}
}
