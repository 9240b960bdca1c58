package servers

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/app/machine/home"
	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

const patience = 2 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("no %q in:\n%s", part, text)
		}
	}
}

// machine is a directory, a set of ports and an installed program.
type machine struct {
	*testenv.Process
	t             *testing.T
	name, program string
	dir           home.Dir
	port          int
	env           []string
}

func newMachine(t *testing.T, name, program string) *machine {
	root := t.TempDir()
	m := &machine{t: t, name: name, program: filepath.Join(root, "redoubt"), dir: home.Dir(filepath.Join(root, "s")), port: testenv.FreePorts(t, 16)}
	m.env = []string{home.Env + "=" + string(m.dir), "AWS_EC2_METADATA_DISABLED=true"}
	m.install(program)
	return m
}

func (m *machine) install(program string) {
	must(m.t, errors.Join(os.RemoveAll(m.program), os.Symlink(program, m.program)))
}

// initArgs also gives the machine the bucket's keys. Machines that join receive them.
func (m *machine) initArgs(s3 *stores.S3, more ...string) []string {
	m.env = append(m.env, s3.Env()...)
	return append([]string{"--init", "--store", s3.URL("prod"), "--store-endpoint", s3.Endpoint, "--store-path-style"}, more...)
}

// joinArgs are --join ADDRESS --token TOKEN, for joining this machine.
func (m *machine) joinArgs(flags ...string) []string {
	words := strings.Fields(m.run(0, append([]string{"server", "token"}, flags...)...))
	return words[len(words)-4:]
}

func (m *machine) serverArgs(args []string) []string {
	return append([]string{"server", "--name", m.name, "--address", "127.0.0.1", "--memory", "1GiB", "--etcd-port", strconv.Itoa(m.port),
		"--api-port", strconv.Itoa(m.port + 3), "--metrics-listen", fmt.Sprint("127.0.0.1:", m.port+4), "--ports", fmt.Sprint(m.port+7, "-", m.port+15)}, args...)
}

func (m *machine) start(args ...string) *machine {
	m.Process = testenv.Start(m.t, testenv.Command{Name: m.name, Path: m.program, Args: m.serverArgs(args), Env: m.env, Forbid: []string{"DATA RACE"}})
	m.t.Cleanup(m.powerOff)
	return m
}

func (m *machine) powerOff() {
	m.Kill()
	testenv.Eventually(m.t, patience, "the end of the nodes", func(context.Context) error { return agent.StopAll(m.dir.Path(home.Agent), 50*time.Millisecond) })
}

func (m *machine) awaitReady() *machine {
	m.t.Helper()
	must(m.t, m.Ready(patience, func(context.Context) error {
		if !strings.Contains(m.Log(), "Server "+m.name+" is ready.") {
			return errors.New("not ready")
		}
		return nil
	}))
	return m
}

func (m *machine) try(args ...string) (string, int, error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	return testenv.Run(ctx, testenv.Command{Name: "redoubt", Path: m.program, Args: args, Env: m.env})
}

// run runs a command that must exit with the given code.
func (m *machine) run(want int, args ...string) string {
	m.t.Helper()
	out, code, err := m.try(args...)
	if err != nil || code != want {
		m.t.Fatalf("%s$ redoubt %s: exit code %d, %v:\n%s", m.name, strings.Join(args, " "), code, err, out)
	}
	return out
}

// refuses checks that the server does not start.
func (m *machine) refuses(why string, args ...string) {
	m.t.Helper()
	contains(m.t, m.run(2, m.serverArgs(args)...), why)
}

// awaitOutput repeats a command until its output, with single spaces, matches all patterns.
func (m *machine) awaitOutput(command string, patterns ...string) {
	m.t.Helper()
	testenv.Eventually(m.t, patience, command, func(context.Context) error {
		out, _, err := m.try(strings.Fields(command)...)
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(strings.Join(strings.Fields(out), " ")) {
				time.Sleep(300 * time.Millisecond) // each attempt starts a program
				return fmt.Errorf("no %q in:\n%s", p, out)
			}
		}
		return err
	})
}

// awaitServers waits for rows such as "a voter ready".
func (m *machine) awaitServers(summary string, rows ...string) {
	m.t.Helper()
	for i, row := range rows {
		rows[i] = " " + strings.Replace(row, " ", " 127.0.0.1 ", 1)
	}
	m.awaitOutput("server ls", append(rows, summary)...)
}

func (m *machine) state() home.State {
	state, err := m.dir.Load()
	must(m.t, err)
	return state
}

func (m *machine) destroyEtcd() {
	must(m.t, os.Rename(m.dir.Path(home.Etcd), filepath.Join(m.t.TempDir(), "gone")))
}

func (m *machine) shop() (status spec.ClusterStatus) {
	m.t.Helper()
	var r wire.Resource[spec.Cluster]
	must(m.t, json.Unmarshal([]byte(m.run(0, "cluster", "show", "shop", "--json")), &r))
	must(m.t, json.Unmarshal(r.Status, &status))
	return status
}

// application keeps the login and the CA that the cluster was created with.
type application struct {
	options *redis.Options
	written int64
}

func (m *machine) createShop(flags ...string) *application {
	m.t.Helper()
	out := m.run(0, append([]string{"cluster", "create", "shop", "--wait"}, flags...)...)
	options, err := redis.ParseURL(regexp.MustCompile(`rediss://\S+`).FindString(out))
	must(m.t, err)
	options.TLSConfig.RootCAs = x509.NewCertPool()
	options.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(m.shop().CACertificate))
	return &application{options: options}
}

// write adds to a set, and checks that it has all earlier additions. The machines share an address, so they cannot all
// hold one endpoint, and the application asks for the primary.
func (a *application) write(m *machine) {
	m.t.Helper()
	a.written++
	var size int64
	testenv.Eventually(m.t, patience, "a write", func(ctx context.Context) (err error) {
		options := *a.options
		for _, shard := range m.shop().Shards {
			for _, n := range shard.Nodes {
				if n.Role == "primary" {
					options.Addr = fmt.Sprint("127.0.0.1:", n.Endpoint.Port)
				}
			}
		}
		c := redis.NewClient(&options)
		defer c.Close()
		if err = c.SAdd(ctx, "orders", a.written).Err(); err == nil {
			size, err = c.SCard(ctx, "orders").Result()
		}
		return err
	})
	if size != a.written {
		m.t.Fatalf("the cluster has %d of %d writes", size, a.written)
	}
}
