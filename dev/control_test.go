package dev

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func withControl(t *testing.T, dir string) Config {
	port := testenv.FreePorts(t, 7)
	return Config{Dir: dir, Control: true, Program: "/nowhere", FirstNodePort: port, LastNodePort: port + 6}
}

// The hosts are there when Start returns, one in each zone, and share what there is of
// memory and ports.
func TestControlHosts(t *testing.T) {
	t.Parallel()
	d := start(t, withControl(t, t.TempDir()))
	o, err := fleet.Open(d.etcd.client, fleet.Options{}).Overview(t.Context())
	if err != nil || len(o.Hosts) != len(zones) {
		t.Fatalf("%d hosts, %v", len(o.Hosts), err)
	}
	seen := map[int]string{}
	for id, h := range o.Hosts {
		if id != "laptop-"+h.AZ || !slices.Contains(zones, h.AZ) || h.Address != loopback || h.Memory <= 0 || !slices.Equal(h.Engines, []string{engineVersion}) {
			t.Errorf("%s: %+v", id, h)
		}
		for port := h.FirstPort; port <= h.LastPort; port++ {
			if port < d.cfg.FirstNodePort || port > d.cfg.LastNodePort || seen[port] != "" {
				t.Errorf("port %d of %s, and of %q", port, id, seen[port])
			}
			seen[port] = id
		}
	}
	if len(seen) != 6 {
		t.Errorf("%d of 7 ports are shared out, want 6", len(seen))
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if c, err := net.Dial("tcp", strings.TrimPrefix(d.Endpoints().API.URL, "https://")); err == nil {
		c.Close()
		t.Error("the API is still served")
	}
}

// The token in the directory stays the same for as long as it is good, and there is
// always one that is.
func TestControlToken(t *testing.T) {
	t.Parallel()
	cfg := withControl(t, t.TempDir())
	var secrets []string
	for _, spoil := range []func(*Dev, string){
		func(*Dev, string) {},
		func(d *Dev, secret string) {
			id, _, _ := strings.Cut(strings.TrimPrefix(secret, "rdt_"), "_")
			if err := token.Open(d.etcd.client).Revoke(t.Context(), id); err != nil {
				t.Error(err)
			}
		},
		func(d *Dev, _ string) { must(t, os.Remove(d.endpoints.API.TokenFile)) },
		func(d *Dev, _ string) {
			weak, err := token.Open(d.etcd.client).Create(t.Context(), "test", wire.NewToken{Role: wire.Read})
			must(t, err)
			must(t, os.WriteFile(d.endpoints.API.TokenFile, []byte(weak.Secret), 0o600))
		},
		func(*Dev, string) {},
	} {
		d := start(t, cfg)
		b, err := os.ReadFile(d.endpoints.API.TokenFile)
		must(t, err)
		secret := strings.TrimSpace(string(b))
		if is, err := token.Open(d.etcd.client).Authenticate(t.Context(), secret); err != nil || is.Role != wire.Admin {
			t.Errorf("%+v, %v", is, err)
		}
		if info, err := os.Stat(d.endpoints.API.TokenFile); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("its file: %v, %v", info, err)
		}
		secrets = append(secrets, secret)
		spoil(d, secret)
		must(t, d.Close())
	}
	if secrets[0] != secrets[1] {
		t.Error("another token, though the one before was good")
	}
	if rest := slices.Compact(slices.Clone(secrets[1:])); len(rest) != len(secrets)-1 {
		t.Error("the same token, though it was no good")
	}
}

// The control plane does not manage dev's own cluster, but the console shows it.
func TestHealthCoversDevsOwnCluster(t *testing.T) {
	t.Parallel()
	cfg := withControl(t, t.TempDir())
	cfg.Replicas = 1
	d := start(t, cfg)
	api := d.Endpoints().API
	secret, err := os.ReadFile(api.TokenFile)
	must(t, err)
	ca, err := os.ReadFile(api.CAFile)
	must(t, err)
	c, err := apiclient.New(apiclient.Config{URL: api.URL, CA: ca, Token: wire.Secret(strings.TrimSpace(string(secret))), Direct: true})
	must(t, err)
	await := func(want wire.Severity, code string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "the cluster to be "+string(want), func(ctx context.Context) error {
			h, err := c.Conditions(ctx)
			if err != nil {
				return err
			}
			found := h.Where(func(c wire.Condition) bool { return c.Cluster == Cluster && c.Code == code })
			listed := slices.ContainsFunc(h.Clusters, func(c wire.ClusterHealth) bool { return c.Name == Cluster && c.State == want })
			if h.State != want || !listed || (code != "" && len(found) == 0) {
				return fmt.Errorf("%+v", h)
			}
			return nil
		})
	}
	await(wire.SeverityOK, "")

	db := client(t, d, 0)
	must(t, db.Set(t.Context(), "k", "v", 0).Err())
	must(t, db.ConfigSet(t.Context(), "maxmemory", "1").Err())
	await(wire.SeverityCritical, condition.MemorySpace)
	must(t, db.ConfigSet(t.Context(), "maxmemory", "0").Err())
	await(wire.SeverityOK, "")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Child processes go to S3 with the keys of the directory, and never with the user's.
func TestChildEnv(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "other")
	d := start(t, Config{Dir: t.TempDir()})
	for _, kv := range d.childEnv() {
		name, value, _ := strings.Cut(kv, "=")
		t.Setenv(name, value)
	}
	s3 := d.Endpoints().S3
	if access, secret, err := ParentKeys(); access != s3.AccessKey || secret != s3.SecretKey || err != nil {
		t.Errorf("a child has the keys of %q, %v", access, err)
	}
	must(t, os.Remove(s3.CredentialsFile))
	if _, _, err := ParentKeys(); err == nil {
		t.Error("without the file a child goes on with the user's keys")
	}
}

// A port that is taken is named with the flag to change.
func TestControlPortTaken(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	cfg := withControl(t, t.TempDir())
	cfg.APIPort = l.Addr().(*net.TCPAddr).Port
	if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), strconv.Itoa(cfg.APIPort)) || !strings.Contains(err.Error(), "--api-port") {
		t.Errorf("%v", err)
	}
}
