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
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const patience = cluster.Patience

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

// machine adds this suite's checks and faults to a server.
type machine struct {
	*cluster.Machine
	t *testing.T
}

func newMachine(t *testing.T, name, program string) *machine {
	return &machine{cluster.NewMachine(t, name, program), t}
}

// longLease returns a server's flags for a test in which a stall must not end a primary's term.
func longLease(t *testing.T) []string {
	return []string{"--agent-config", tempFile(t, "node-config: "+tempFile(t, "lease-ttl: "+cluster.LongLease.String()))}
}

// refuses checks that the server does not start.
func (m *machine) refuses(why string, args ...string) {
	m.t.Helper()
	contains(m.t, m.Run(2, m.ServerArgs(args)...), why)
}

func (m *machine) destroyEtcd() {
	outside, err := os.MkdirTemp(filepath.Dir(string(m.Dir)), "") // on the same disk
	must(m.t, err)
	must(m.t, os.Rename(m.Dir.Path(home.Etcd), filepath.Join(outside, "gone")))
}

func (m *machine) shop() (status spec.ClusterStatus) {
	m.t.Helper()
	var r wire.Resource[spec.Cluster]
	must(m.t, json.Unmarshal([]byte(m.Run(0, "cluster", "show", "shop", "--json")), &r))
	must(m.t, json.Unmarshal(r.Status, &status))
	return status
}

// hasDefaults checks the defaults of the installation and of its cluster. Version 0 is that of releases up to level 11.
func (m *machine) hasDefaults(version int) {
	m.t.Helper()
	var r wire.Resource[spec.Cluster]
	must(m.t, json.Unmarshal([]byte(m.Run(0, "cluster", "show", "shop", "--json")), &r))
	want := spec.Heritage{DefaultsVersion: version, EncryptSnapshots: version >= spec.DefaultsV2}
	if got, own := r.Spec.Heritage(), m.State().Shared.Defaults; got != want || own != version {
		m.t.Errorf("server %s has version %d of the defaults and its cluster %+v, want %+v", m.Name, own, got, want)
	}
}

// hasFixedReserve checks that the server has the memory reserve of a new installation.
func (m *machine) hasFixedReserve() {
	m.t.Helper()
	if got := m.State().Shared.MemoryReserve; got != 4<<30 {
		m.t.Errorf("server %s has a reserve of %d bytes, want 4 GiB", m.Name, got)
	}
}

// importsEncrypted seeds a cluster from a file, without any flag for encryption.
func (m *machine) importsEncrypted() {
	m.t.Helper()
	file := filepath.Join(m.t.TempDir(), "appendonly.aof")
	must(m.t, os.WriteFile(file, []byte("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), 0o600))
	said := m.Run(0, "snapshot", "import", file, "--cluster", "imported", "--shards", "2")
	contains(m.t, said, "encrypted, as the file is", "redoubt cluster create imported --num-shards 2 --wait")
}

// application keeps the login and the CA that the cluster was created with.
type application struct {
	options *redis.Options
	written int64
}

func (m *machine) createShop(flags ...string) *application {
	m.t.Helper()
	return m.printedLogin(m.Run(0, append([]string{"cluster", "create", "shop", "--wait"}, flags...)...))
}

// printedLogin returns an application with the URL of shop that a command has printed.
func (m *machine) printedLogin(out string) *application {
	m.t.Helper()
	options, err := redis.ParseURL(regexp.MustCompile(`rediss://\S+`).FindString(out))
	must(m.t, err)
	options.TLSConfig.RootCAs = x509.NewCertPool()
	options.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(m.shop().CACertificate))
	return &application{options: options}
}

// orderKeys has a key in each of a cluster's one or two shards.
var orderKeys = []string{"orders", "{a}orders"}

// write adds to a set in each shard, and checks that it has all earlier additions. Machines that share an address
// cannot all hold one endpoint, so the application asks for the primary.
func (a *application) write(m *machine) {
	m.t.Helper()
	a.written++
	testenv.Eventually(m.t, patience, "a write", func(ctx context.Context) error {
		shards := m.shop().Shards
		if len(shards) == 0 {
			return errors.New("the cluster has no shards")
		}
		for i, shard := range shards {
			if size, err := a.add(ctx, shard.Nodes, orderKeys[i]); err != nil {
				return err
			} else if size != a.written {
				m.t.Fatalf("shard %d has %d of %d writes", i, size, a.written)
			}
		}
		return nil
	})
}

// add adds the latest write to a set, and returns its size.
func (a *application) add(ctx context.Context, nodes []spec.NodeStatus, key string) (int64, error) {
	options := *a.options
	for _, n := range nodes {
		if n.Role == "primary" {
			options.Addr = fmt.Sprint(n.Endpoint.Address, ":", n.Endpoint.Port)
		}
	}
	c := redis.NewClient(&options)
	defer c.Close()
	if err := c.SAdd(ctx, key, a.written).Err(); err != nil {
		return 0, err
	}
	return c.SCard(ctx, key).Result()
}
