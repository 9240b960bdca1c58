package provider

import (
	"bytes"
	"context"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/namespace"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var (
	etcd    *stores.Etcd
	scratch string // a directory for all tests
	tests   atomic.Int64
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

// run runs the tests beside one etcd.
func run(m *testing.M) int {
	if testenv.Quick() {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "provider")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	scratch = dir
	defer os.RemoveAll(dir)
	// For child processes: the many short runs of terraform otherwise spend much of their time collecting garbage.
	if err := os.Setenv("GOGC", "400"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	p := testenv.NewProgram("provider", dir)
	defer p.Close()
	if err := p.Catch(func() error { etcd = stores.StartEtcd(p, 1, stores.EtcdOptions{}); return nil }); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// control is a control plane: the real API over a real etcd, and a stand-in for what
// reconciles.
type control struct {
	*standIn
	url, ca, caFile string
	token           string
	tokens          *token.Store
	store           *store.Store
	client          *client.Client
	log             *log
	env             map[string]string // the environment variables that its providers see
}

// startControl starts one whose etcd is empty and its own. Providers find it through env, not through the
// process's environment, so that tests can run in parallel.
func startControl(t *testing.T) *control {
	t.Helper()
	return startControlWith(t, hosts{}, api.Access{})
}

func startControlWith(t *testing.T, registered api.Hosts, access api.Access) *control {
	t.Helper()
	return startControlOn(t, nil, registered, access)
}

// startControlOn also takes what the API knows of the bucket; nil: nothing.
func startControlOn(t *testing.T, data api.Data, registered api.Hosts, access api.Access) *control {
	t.Helper()
	testenv.NeedsPrograms(t)
	cli := etcd.Client(t)
	prefix := fmt.Sprintf("/test-%d", tests.Add(1))
	cli.KV, cli.Watcher, cli.Lease = namespace.NewKV(cli.KV, prefix), namespace.NewWatcher(cli.Watcher, prefix), namespace.NewLease(cli.Lease, prefix)
	etcdset.Enable(cli, etcdset.Dial(clientv3.Config{}))
	s, err := store.Open(t.Context(), cli, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	tokens := token.Open(cli)
	made, err := tokens.Create(t.Context(), "the test", wire.NewToken{Role: wire.Operate})
	if err != nil {
		t.Fatal(err)
	}
	c := &control{store: s, tokens: tokens, token: string(made.Secret), log: &log{}}
	c.standIn = reconcile(t, s, elect(t, cli))
	handler := api.New(api.Config{
		Etcd: cli, Store: s, Tokens: tokens, Hosts: registered, Access: access, Data: data,
		Logger: slog.New(slog.NewTextHandler(c.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	})
	srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler.ServeHTTP(w, r)
		if r.Method != http.MethodGet {
			c.wake()
		}
	}))
	t.Cleanup(srv.Close)
	c.url = srv.URL
	c.ca = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}))
	c.client, err = client.New(client.Config{URL: c.url, Token: wire.Secret(c.token), CA: []byte(c.ca)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.client.Close)
	c.caFile = t.TempDir() + "/ca.pem"
	if err := os.WriteFile(c.caFile, []byte(c.ca), 0o600); err != nil {
		t.Fatal(err)
	}
	c.env = map[string]string{envEndpoint: c.url, envToken: c.token, envCAFile: c.caFile}
	return c
}

func elect(t *testing.T, cli *clientv3.Client) store.Fence {
	t.Helper()
	r, err := cli.Put(t.Context(), "leader", "")
	if err != nil {
		t.Fatal(err)
	}
	return store.Fence{Key: "leader", CreateRevision: r.Header.Revision}
}

type hosts struct{}

func (hosts) Hosts(context.Context) ([]fleet.Host, error) {
	all := []fleet.Host{{ID: "h1", AZ: "a", Engines: []string{"1.0.0", "1.2.0", "1.3.0"}}}
	for i, az := range []string{"b", "c", "a", "b", "c"} {
		all = append(all, fleet.Host{ID: fmt.Sprint("h", i+2), AZ: az, Engines: []string{"1.0.0", "1.2.0"}})
	}
	for i := range all {
		all[i].Memory, all[i].DefaultUserEngines = 1<<40, all[i].Engines
	}
	return all, nil
}
func (hosts) Drain(context.Context, string, bool) error { return nil }

// log keeps what was logged.
type log struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// steps runs Terraform through a sequence of configurations, and looks after each
// whether the next plan is empty.
func (c *control) steps(t *testing.T, all ...resource.TestStep) {
	t.Helper()
	if err := os.Setenv("TF_ACC_TERRAFORM_PATH", testenv.Tool(t, "terraform")); err != nil { // the same for all tests
		t.Fatal(err)
	}
	resource.UnitTest(t, resource.TestCase{
		ProtoV6ProviderFactories: map[string]func() (tfprotov6.ProviderServer, error){
			"redoubt": providerserver.NewProtocol6WithError(&redoubt{"test", func(name string) string { return c.env[name] }}),
		},
		Steps: all,
	})
}
