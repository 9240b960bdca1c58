package servers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/certs"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestProbesOfAServer(t *testing.T) {
	testenv.Exhaustive(t)
	const ports = 16
	m, first := newMachine(t, "a", testenv.Redoubt(t)), testenv.FreePorts(t, ports)
	m.Start(m.InitArgs(stores.StartVersityGW(t), "--ports", fmt.Sprint(first, "-", first+ports-1))...).AwaitReady()
	m.createShop("--num-replicas-per-shard", "0", "--num-shards", "2")
	status := func() string {
		out, _ := cluster.Run(t, m.Command("status"))
		return out
	}
	if out := status(); strings.Contains(out, "clients can write") || strings.Contains(out, "critical") {
		t.Errorf("right after the creation:\n%s", out)
	}

	port := fmt.Sprint(first + ports/2)
	foreign, err := net.Listen("tcp", "127.0.0.1:"+port)
	must(t, err)
	defer foreign.Close()
	out := m.Run(1, "cluster", "create", "cache", "--num-replicas-per-shard", "0", "--port", port, "--wait")
	contains(t, out, "fails on machine a", "another program", "rediss://")
	m.AwaitOutput("status", "EndpointDown")
	t.Log(out, status())
	foreign.Close()
	testenv.Eventually(t, patience, "the repair to show", func(context.Context) error {
		if out := status(); strings.Contains(out, "EndpointDown") {
			return fmt.Errorf("status:\n%s", out)
		}
		return nil
	})

	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", m.Port+6))
	must(t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	must(t, err)
	contains(t, string(page), `cluster="shop",path="endpoint",result="ok"`, `cluster="shop",path="primary",result="ok"`,
		`cluster="cache",path="endpoint",result="down"`, `redoubt_probe_duration_seconds_count{cluster="shop"`)
}

func TestFrozenRelayFailsACreation(t *testing.T) {
	testenv.Exhaustive(t)
	m := newMachine(t, "a", testenv.Redoubt(t))
	m.Start(m.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	m.says(0, "server set --automatic-moves off") // or the relay would be restarted
	relay := m.freezeRelay()
	awaitWithout := func(text string, command ...string) {
		testenv.Eventually(t, patience, text+" to disappear", func(context.Context) error {
			if out, _ := cluster.Run(t, m.Command(command...)); strings.Contains(out, text) {
				return errors.New(out)
			}
			return nil
		})
	}
	awaitWithout("first_endpoint_port", "host", "ls", "--json")
	contains(t, m.Run(1, "cluster", "create", "shop", "--num-replicas-per-shard", "0", "--wait"), "fails on machine a", "no endpoint yet")
	m.AwaitOutput("status", "EndpointDown")
	must(t, relay.Signal(syscall.SIGCONT))
	awaitWithout("EndpointDown", "status")
}

func TestDrillWritesRefused(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	m := newMachine(t, "a", testenv.Redoubt(t))
	m.Start(m.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	app := m.createShop("--num-replicas-per-shard", "0")
	app.write(m)
	c := redis.NewClient(app.options)
	defer c.Close()
	must(t, c.Do(t.Context(), "CLIENT", "PAUSE", 3_600_000, "WRITE").Err())
	d := runbooks.Await(t, m.Command, condition.WritesRefused)
	contains(t, d.Run("redoubt status"), "clients are paused")
	d.Do("CLIENT UNPAUSE", func() { must(t, c.ClientUnpause(t.Context()).Err()) })
	d.Finish()
	app.write(m)
	m.awaitHealthy()
}

// The control plane replaces such a certificate in etcd at once, so the test changes the node's files.
func TestDrillCertificateWithoutTheName(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	m := newMachine(t, "a", testenv.Redoubt(t))
	m.Start(m.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	app := m.createShop("--num-replicas-per-shard", "0")
	app.write(m)
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	must(t, err)
	defer etcd.Close()
	keys, err := keywrap.Open([]string{"file:" + m.Dir.Path(home.MasterKey)})
	must(t, err)
	issuer := certs.Issuer{Etcd: etcd, Keys: keys, Now: time.Now}
	wrong, err := issuer.IssueFor(t.Context(), "shop", "shop-0001-001", []string{"other.invalid"})
	must(t, err)
	for name, text := range map[string]string{"key.pem": wrong.Key, "cert.pem": wrong.Certificate} {
		must(t, os.WriteFile(m.Dir.Path(home.Agent+"/nodes/shop-0001-001/tls/"+name), []byte(text), 0o600))
	}
	d := runbooks.Await(t, m.Command, condition.CertificateInvalid)
	contains(t, d.Run("redoubt status"), "x509", "127.0.0.1")
	d.Run("redoubt cluster restart")
	d.Finish()
	app.write(m)
	m.awaitHealthy()
}
