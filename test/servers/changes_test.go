package servers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// configFiles are the paths of a machine's four files.
type configFiles struct{ server, control, agent, node string }

func newConfigFiles(t *testing.T) (f configFiles) {
	f.node, f.control = tempFile(t, "# nothing"), tempFile(t, "# nothing")
	f.agent = tempFile(t, "node-config: "+f.node)
	f.server = tempFile(t, "agent-config: "+f.agent+"\ncontrol-config: "+f.control)
	return f
}

// withLine adds a line to a file while do runs.
func withLine(t *testing.T, path, line string, do func()) {
	was, err := os.ReadFile(path)
	must(t, errors.Join(err, os.WriteFile(path, fmt.Appendf(nil, "%s\n%s\n", was, line), 0o600)))
	do()
	must(t, os.WriteFile(path, was, 0o600))
}

// refusesTypos runs commands on m, with mistakes in the files of another server.
func (m *machine) refusesTypos(other *machine, f configFiles) {
	t := m.t
	for _, c := range [][3]string{
		{f.server, "metrics-listen:127.0.0.1:9121", "line "},
		{f.server, "agent-config: " + f.agent, "already set"},
		{f.control, "host-grace: 1ms", "at least 1s"},
		{f.agent, "log-file: 3", `did you mean "log-files"`},
		{f.node, "segment-ag: 1s", `did you mean "segment-age"`},
		{f.node, "requirepass: secret", "managed users"},
	} {
		withLine(t, c[0], c[1], func() { m.AwaitOutput("server restart "+other.Name, "would not start again", c[0], c[2]) })
	}
	withLine(t, f.control, "typo: 1", func() {
		m.AwaitOutput("server set --endpoint-address localhost --dry-run", "nothing was changed: server "+other.Name, f.control)
		m.AwaitOutput("server set --automatic-moves off --dry-run", "from on to off", "Nothing restarts")
	})
	m.AwaitOutput("server restart --dry-run "+other.Name, "can restart")
	m.AwaitOutput("server set --endpoint-address localhost --dry-run", "Servers restart", "Relays restart", "Dry run")
	if secrets, err := m.Dir.Secrets(); err != nil || secrets.Revision != 0 || strings.Contains(m.Log()+other.Log(), "the next start adopts them") {
		t.Fatalf("a server has restarted, or has new settings: revision %d, %v", secrets.Revision, err)
	}
}

// asPreviewed runs a command after its dry run, and expects the same effects.
func (m *machine) asPreviewed(line string) string {
	m.t.Helper()
	effects, _, _ := strings.Cut(m.Run(0, strings.Fields(line+" --dry-run")...), "Dry run")
	out := m.Run(0, strings.Fields(line)...)
	m.t.Logf("$ redoubt %s\n%s", line, out)
	for line := range strings.Lines(effects) {
		if strings.HasSuffix(line, ".\n") { // otherwise it reports a wait
			contains(m.t, out, line)
		}
	}
	return out
}

func TestChangesAreCheckedAndCanBeUndone(t *testing.T) {
	testenv.Exhaustive(t)
	const first, second = "127.0.0.2", "127.0.0.3" // floating addresses
	step, s3, program, files := steps(t), stores.StartVersityGW(t), testenv.Redoubt(t), newConfigFiles(t)
	a, b := newMachine(t, "a", program), newMachine(t, "b", program)
	a.Start(a.InitArgs(s3, "--endpoint-address", first)...).AwaitReady()
	b.Start(append(a.JoinArgs(), "--config", files.server)...).AwaitReady()

	step("the only node of shop runs on b, and a is full")
	a.Run(0, "server", "drain", "a")
	a.AwaitServers("Draining, and getting no new nodes: a")
	app := a.createShop("--num-replicas-per-shard", "0", "--node-memory", "600MiB")
	a.Run(0, "server", "undrain", "a")
	a.Run(0, strings.Fields("cluster create filler --num-replicas-per-shard 0 --node-memory 600MiB --wait")...)
	app.write(a)
	a.AwaitServers("FREE", "b learner ready .* 1 424 MiB")

	step("typos")
	a.refusesTypos(b, files)
	withLine(t, files.node, "segment-ag: 1s", func() {
		for _, line := range []string{"server set --endpoint-address " + second, "server rotate ca", "server restart b"} {
			out := a.Run(1, strings.Fields(line)...)
			t.Log(out)
			contains(t, out, "server b", "would not start again")
		}
	})
	withLine(t, files.server, "store-endpoint: "+stores.StartVersityGW(t).Endpoint, func() { contains(t, a.Run(1, "server", "restart", "b"), "with these settings") })

	step("a removal waits for room")
	refusal := a.Run(1, "server", "remove", "b")
	t.Log(refusal)
	contains(t, refusal, "last node of shard 0 of cluster shop", "--force")
	contains(t, a.Run(0, "server", "remove", "b", "--force", "--dry-run"), "The shard is unavailable")
	contains(t, a.Run(0, "server", "drain", "b", "--dry-run"), "stays until")
	app.write(a)
	a.Run(0, "cluster", "delete", "filler", "--skip-final-snapshot", "--wait")
	contains(t, a.asPreviewed("server remove b"), "It serves until", "cannot be undone")
	app.write(a)

	step("both addresses work until one is dropped")
	a.AwaitOutput("cluster show shop", "status available", first)
	port := strconv.Itoa(a.shop().ClusterEndpoint.Port)
	handshake := func(ctx context.Context, at, name string) error {
		conn, err := (&tls.Dialer{Config: &tls.Config{RootCAs: app.options.TLSConfig.RootCAs, ServerName: name}}).DialContext(ctx, "tcp", net.JoinHostPort(at, port))
		if err == nil {
			_ = conn.Close()
		}
		return err
	}
	work := func(addresses ...string) {
		for _, at := range addresses {
			testenv.Eventually(t, patience, "the API and the cluster at "+at, func(ctx context.Context) error {
				api, err := tlsfiles.Client{CAFile: a.Dir.Path(home.CA)}.Dial(ctx, "tcp", fmt.Sprint(at, ":", a.State().Settings.APIPort))
				if err != nil {
					return err
				}
				return errors.Join(api.Close(), handshake(ctx, at, at))
			})
		}
	}
	contains(t, a.asPreviewed("server set --endpoint-address "+second), first+" keeps working")
	work(second, first)
	a.AwaitServers("still work: " + first)
	a.asPreviewed("server set --endpoint-address " + first)
	work(first, second)
	contains(t, a.Run(1, "server", "set", "--drop-endpoint-address", first), "present endpoint address")
	contains(t, a.asPreviewed("server set --drop-endpoint-address "+second), "can no longer connect")
	work(first)
	testenv.Eventually(t, patience, "a certificate without "+second, func(ctx context.Context) error {
		if _, rejected := errors.AsType[*tls.CertificateVerificationError](handshake(ctx, first, second)); !rejected {
			return errors.New("it is still accepted")
		}
		return nil
	})
	app.write(a)
}
