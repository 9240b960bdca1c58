package release

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/ledger"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// endpointName is the page's DNS name for all hosts.
const endpointName = "db.internal"

const writeEvery = 50 * time.Millisecond

// installation is three servers, their operator and their applications.
type installation struct {
	*network
	hosts    []*serverHost
	endpoint string                   // the DNS name for all hosts
	dns      atomic.Pointer[[]string] // what it resolves to
	version  string                   // of the release in dist
	ledgers  []*ledger.Ledger
	shardsOf map[string]int // the pages create shop, and testdata/main.tf orders
	app      *application
	login    *url.Userinfo // of shop, after installByReadme
}

// newInstallation boots four empty hosts.
func newInstallation(t *testing.T) *installation {
	in := newSite(t, endpointName)
	in.setHosts(t, in.boot(t, "a"), in.boot(t, "b"), in.boot(t, "c"))
	return in
}

// newSite boots only the application's host.
func newSite(t *testing.T, endpoint string) *installation {
	in := &installation{network: newNetwork(t), endpoint: endpoint, shardsOf: map[string]int{"shop": 1}}
	in.app = &application{serverHost: in.boot(t, "app")}
	return in
}

// setHosts also points the DNS name at them.
func (in *installation) setHosts(t *testing.T, hosts ...*serverHost) {
	var addresses []string
	table := "127.0.0.1 localhost\n"
	for _, h := range hosts {
		addresses = append(addresses, h.address)
		table += h.address + " " + in.endpoint + "\n"
	}
	in.hosts = hosts
	in.dns.Store(&addresses)
	for _, h := range append([]*serverHost{in.app.serverHost}, hosts...) {
		write(t, h.path("/etc/hosts"), table)
	}
}

// publish packs a release and makes it the operator's dist directory.
func (in *installation) publish(t *testing.T, version, parts string) {
	pack(t, release{filepath.Join(in.home, version), version}, parts)
	in.offer(t, version)
}

// publishPrevious is publish with the program of the previous release.
func (in *installation) publishPrevious(t *testing.T, version string) {
	program := testenv.WithVersion(t, testenv.Previous(t), t.TempDir(), "v"+version)
	contains(t, run(t, program, "version"), "v"+version)
	packProgram(t, release{filepath.Join(in.home, version), version}, "deb", program)
	in.offer(t, version)
}

func (in *installation) offer(t *testing.T, version string) {
	link := filepath.Join(in.home, "dist")
	check(t, os.RemoveAll(link))
	check(t, os.Symlink(version, link))
	in.version = version
}

// prompts says which host each prompt of the page stands for.
type prompts map[string]*serverHost

var joinCommand = regexp.MustCompile(`redoubt server --join \S+ --token rdj_\S+`)

// follow runs the commands of a section of the page, and returns what they print. Like a reader, it fills in the
// bucket, the join command that was printed last, the name of the machine to remove, and pairs of old and new text.
func (in *installation) follow(t *testing.T, section string, on prompts, fill ...string) (printed string) {
	t.Helper()
	var join, session string
	for _, c := range pageCommands(t, section) {
		var env []string
		c.line = strings.NewReplacer(fill...).Replace(c.line)
		switch {
		case strings.HasPrefix(c.line, "eval "), strings.HasPrefix(c.line, "export "):
			session += c.line + "\n"
			continue
		case strings.Contains(c.line, "--init"):
			c.line, env = strings.Replace(c.line, "s3://bucket/prod", in.store(), 1), in.s3.Env()
		case joinCommand.MatchString(c.line):
			if join == "" {
				t.Fatal("no join command was printed")
			}
			c.line = joinCommand.ReplaceAllLiteralString(c.line, join)
		case strings.HasSuffix(c.line, " remove c"):
			c.line = strings.TrimSuffix(c.line, "c") + on["c"].name
		}
		hosts := []*serverHost{on[c.prompt]}
		if c.prompt == "all" {
			hosts = in.hosts
		}
		for _, h := range hosts {
			out := h.enter(t, session+c.line, env...)
			if printed += out; joinCommand.MatchString(out) {
				join = joinCommand.FindString(out)
			}
		}
	}
	return printed
}

// store is the value of --store, and the flags that go with it.
func (in *installation) store() string {
	return in.s3.URL("prod") + " --store-endpoint " + in.s3Endpoint + " --store-path-style"
}

// enter runs a command that must succeed at the first attempt, and logs it.
func (h *serverHost) enter(t *testing.T, line string, env ...string) string {
	t.Helper()
	started := time.Now()
	t.Logf("%s %s$ %s", started.Format(time.TimeOnly), h.name, line)
	out := run(t, h.shell(line, env...)...)
	t.Logf("after %.1f s:\n%s", time.Since(started).Seconds(), out)
	return out
}

// awaitJSON repeats a command of redoubt until accept takes its output.
func awaitJSON[T any](t *testing.T, h *serverHost, command string, accept func(T) bool) (accepted T) {
	t.Helper()
	var last error
	testenv.Eventually(t, patience, "redoubt "+command, func(ctx context.Context) error {
		var v T
		out, err := try(ctx, h.shell("redoubt "+command+" --json 2>/tmp/stderr || cat /tmp/stderr")...)
		if err == nil && json.NewDecoder(strings.NewReader(out)).Decode(&v) == nil && accept(v) {
			accepted = v
			return nil
		}
		if ctx.Err() == nil || last == nil {
			last = fmt.Errorf("on %s (%v): %s", h.name, err, out)
		}
		_ = backoff.Sleep(ctx, time.Second) // each attempt starts several processes
		return last
	})
	return accepted
}

type serverList struct {
	Servers   []serverRow
	Redundant bool
}

type serverRow struct{ Name, Address, Role, Status, Version string }

// awaitCluster waits until each shard has a primary and a replica of the current version on two of the current hosts.
func (in *installation) awaitCluster(t *testing.T, name string) spec.ClusterStatus {
	t.Helper()
	return awaitJSON(t, in.hosts[0], "cluster show "+name, func(c struct{ Status spec.ClusterStatus }) bool {
		for _, shard := range c.Status.Shards {
			hostOf := map[string]string{}
			for _, n := range shard.Nodes {
				if n.Engine == "v"+in.version && slices.ContainsFunc(in.hosts, func(h *serverHost) bool { return h.address == n.Endpoint.Address }) {
					hostOf[n.Role] = n.Host
				}
			}
			if hostOf["primary"] == "" || hostOf["replica"] == "" || hostOf["primary"] == hostOf["replica"] {
				return false
			}
		}
		return c.Status.Status == "available" && len(c.Status.Shards) == in.shardsOf[name]
	}).Status
}

// findNode returns the host and the name of a node in a cluster's first shard.
func (in *installation) findNode(t *testing.T, cluster, role string) (*serverHost, string) {
	nodes := in.awaitCluster(t, cluster).Shards[0].Nodes
	node := nodes[slices.IndexFunc(nodes, func(n spec.NodeStatus) bool { return n.Role == role })]
	return in.hosts[slices.IndexFunc(in.hosts, func(h *serverHost) bool { return h.name == node.Host })], node.Name
}

// awaitHealthy waits for full redundancy, and checks the applications' data.
func (in *installation) awaitHealthy(t *testing.T) {
	t.Helper()
	awaitJSON(t, in.hosts[0], "server ls", func(l serverList) bool {
		return l.Redundant && len(l.Servers) == len(in.hosts) && !slices.ContainsFunc(in.hosts, func(h *serverHost) bool {
			return !slices.Contains(l.Servers, serverRow{h.name, h.address, "voter", "ready", "v" + in.version})
		})
	})
	for name := range in.shardsOf {
		in.awaitCluster(t, name)
	}
	in.verifyWrites(t)
	in.app.write(t)
}

func (in *installation) verifyWrites(t *testing.T) {
	t.Helper()
	for _, l := range in.ledgers {
		l.Verify(t)
	}
}

// startApplications starts a ledger on every shard. Their addresses, passwords and CAs never change afterwards.
func (in *installation) startApplications(t *testing.T, shopURL string) {
	options, err := redis.ParseURL(shopURL)
	check(t, err)
	options.Dialer = in.dialer(t, in.awaitCluster(t, "shop").CACertificate)
	shop := redis.NewClient(options)
	t.Cleanup(func() { shop.Close() })
	in.ledgers = []*ledger.Ledger{ledger.Start(t, "shop", "a", shop, writeEvery)}
	in.app.use(t, "-u '"+shopURL+"' --cacert shop-ca.pem")
	if in.shardsOf["orders"] > 0 {
		in.ledgers = append(in.ledgers, in.startShardLedgers(t, "orders")...)
	}
}

// startShardLedgers writes to both shards of a cluster that has the ACL of testdata/main.tf.
func (in *installation) startShardLedgers(t *testing.T, name string) []*ledger.Ledger {
	status := in.awaitCluster(t, name)
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:    []string{fmt.Sprint(status.ClusterEndpoint.Address, ":", status.ClusterEndpoint.Port)},
		Username: "app", Password: "password-of-the-test", Dialer: in.dialer(t, status.CACertificate),
		ReadTimeout: 2 * time.Second, DialerRetries: 1, ClusterStateReloadInterval: 2 * time.Second,
	})
	// The key b is in the lower half of the slots, and a in the upper.
	ledgers := []*ledger.Ledger{ledger.Start(t, name, "b", client, writeEvery), ledger.Start(t, name, "a", client, writeEvery)}
	t.Cleanup(func() { client.Close() })
	return ledgers
}

// dialer verifies servers with a cluster's CA, and stands in for DNS.
func (in *installation) dialer(t *testing.T, ca string) func(context.Context, string, string) (net.Conn, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(ca)) {
		t.Fatal("the cluster has no CA")
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		name, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		if hosts := *in.dns.Load(); name == in.endpoint {
			address = net.JoinHostPort(hosts[rand.N(len(hosts))], port)
		}
		d := tls.Dialer{NetDialer: &net.Dialer{Timeout: time.Second}, Config: &tls.Config{RootCAs: roots, ServerName: name}}
		return d.DialContext(ctx, network, address)
	}
}
