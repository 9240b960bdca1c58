package release

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	etcdUnit    = "redoubt-etcd@m.service"
	controlUnit = "redoubt-control.service"
	agentUnit   = "redoubt-agent.service"
)

// host is a machine with all four units. Its agent has a node of the cluster "managed", and
// its own node is of the cluster "plain".
type host struct {
	machine
	name                     string
	etcd, peer, api, primary string
	health                   map[string]string // addresses, by unit
}

func (h *host) nodeUnit() string { return "redoubt-node@" + h.name + ".service" }

func (h *host) redoubt(args ...string) []string {
	return h.command(append([]string{"/usr/bin/redoubt"}, args...)...)
}

// serves waits for a unit as docs/operating/by-hand.md says.
func (h *host) serves(t *testing.T, unit string) {
	if unit == etcdUnit {
		await(t, "is healthy", h.command("/usr/bin/redoubt-etcdctl", "--endpoints", h.etcd, "endpoint", "health", "--cluster")...)
		return
	}
	testenv.Eventually(t, patience, unit, func(ctx context.Context) error {
		h.revive(unit)
		_, err := try(ctx, h.redoubt("health", "--metrics-listen", h.health[unit], "--wait", "10s")...)
		return err
	})
}

// set edits a file of the package as its user would: each line takes the place of its key's.
func (h *host) set(t *testing.T, file string, lines ...string) {
	text := read(t, h.path(file))
	for _, line := range lines {
		key := line[:strings.IndexAny(line, ":=")+1]
		text = regexp.MustCompile(`(?m)^`+key+`.*\n`).ReplaceAllString(text, "") + line + "\n"
	}
	write(t, h.path(file), text)
}

func configure(t *testing.T, hosts []*host, s3 *stores.S3) {
	var members, peers []string
	for _, h := range hosts {
		h.etcd, h.peer, h.api, h.primary = "http://"+testenv.FreeAddr(t), "http://"+testenv.FreeAddr(t), testenv.FreeAddr(t), testenv.FreeAddr(t)
		h.health = map[string]string{controlUnit: testenv.FreeAddr(t), agentUnit: testenv.FreeAddr(t), h.nodeUnit(): testenv.FreeAddr(t)}
		members, peers = append(members, h.etcd), append(peers, h.name+"="+h.peer)
	}
	where := []string{"etcd: " + strings.Join(members, ","), "store: " + s3.URL("life"), "store-endpoint: " + s3.Endpoint, "store-path-style: true", "region: " + s3.Region}
	const ports = 10
	first := testenv.FreePorts(t, ports)
	for i, h := range hosts {
		write(t, h.path("/etc/redoubt-etcd/m.env"), fmt.Sprintf(`ETCD_NAME=%s
ETCD_INITIAL_CLUSTER=%s
ETCD_LISTEN_CLIENT_URLS=%[3]s
ETCD_ADVERTISE_CLIENT_URLS=%[3]s
ETCD_LISTEN_PEER_URLS=%[4]s
ETCD_INITIAL_ADVERTISE_PEER_URLS=%[4]s
`, h.name, strings.Join(peers, ","), h.etcd, h.peer))
		h.set(t, "/etc/redoubt/env", append(s3.Env(), "AWS_EC2_METADATA_DISABLED=true")...)
		h.set(t, "/etc/redoubt/control.yaml", append(where, "listen: "+h.api, "host-grace: 1h", "metrics-listen: "+h.health[controlUnit])...)
		// An endpoint has the same port on all hosts, so each needs a loopback address of its own.
		h.set(t, "/etc/redoubt/agent.yaml", append(where, "host-id: "+h.name, "az: "+h.name, fmt.Sprint("address: 127.0.0.", i+1), "memory: 1GiB", "host-ttl: 1m",
			fmt.Sprintf("ports: %d-%d", first, first+ports-1), "metrics-listen: "+h.health[agentUnit])...)
		h.set(t, "/etc/redoubt/node.yaml", append(where, "cluster: plain", "listen: "+testenv.FreeAddr(t), "metrics-listen: "+h.health[h.nodeUnit()])...)
		write(t, h.path("/etc/redoubt/node-"+h.name+".env"), "REDOUBT_PRIMARY_LISTEN="+h.primary+"\n")
	}
}

// life installs a release on three machines, upgrades it under load, and removes it.
func life(t *testing.T, old, next release, newMachine func() machine) {
	s3 := stores.StartVersityGW(t)
	var hosts []*host
	for _, name := range []string{"a", "b", "c"} {
		h := &host{machine: newMachine(), name: name}
		h.install(old)
		hosts = append(hosts, h)
	}
	configure(t, hosts, s3)
	for _, h := range hosts {
		h.restart(etcdUnit)
	}
	a := hosts[0]
	a.serves(t, etcdUnit)
	for _, h := range hosts {
		for unit := range h.health {
			h.restart(unit)
			h.serves(t, unit)
		}
	}
	token := regexp.MustCompile(`rdt_\S+`).FindString(await(t, "rdt_", a.redoubt("token", "create", "--bootstrap", "--etcd", a.etcd)...))
	api := func(args ...string) []string {
		return a.redoubt(append(args, "--api", "https://"+a.api, "--api-ca", "/var/lib/redoubt-control/api-cert.pem", "--token", token)...)
	}
	status := func(cluster string) []string {
		return a.command(slices.Concat([]string{"env", "AWS_EC2_METADATA_DISABLED=true"}, s3.Env(),
			[]string{"/usr/bin/redoubt", "status", "--config", "/etc/redoubt/node.yaml", "--cluster", cluster})...)
	}
	run(t, api("cluster", "create", "managed", "--node-memory", "256MiB", "--num-replicas-per-shard", "2", "--acl-name", "open-access", "--tls-enabled=false",
		"--wait", "--timeout", patience.String())...)
	endpoint := regexp.MustCompile(`(?m)^endpoint +(\S+)`).FindStringSubmatch(await(t, "\nendpoint", api("cluster", "show", "managed")...))[1]
	writers := map[string]*writer{"managed": startWriter(t, endpoint), "plain": startWriter(t, a.primary)}
	goOn := func() {
		for _, w := range writers {
			w.goesOn(t)
		}
	}
	restart := func(h *host, unit string) {
		h.restart(unit)
		h.serves(t, unit)
		goOn()
	}
	goOn()

	found, err := filepath.Glob(a.path("/var/lib/redoubt/nodes/managed*/pid"))
	if len(found) != 1 {
		t.Fatalf("the agent's nodes: %q, %v", found, err)
	}
	pidFile, pid := found[0], pidOf(t, found[0])
	for _, h := range hosts {
		h.install(next)
		// Passwords and keys are put here.
		contains(t, run(t, "stat", "--format=%a", h.path("/etc/redoubt"), h.path("/etc/redoubt-etcd")), "750\n750\n")
	}
	for _, unit := range []string{etcdUnit, controlUnit, agentUnit} {
		for _, h := range hosts {
			restart(h, unit)
		}
	}
	if pidOf(t, pidFile) != pid {
		t.Error("a node did not outlive its agent")
	}
	for _, h := range hosts {
		if shown := await(t, "v"+next.version, api("host", "show", h.name)...); !strings.Contains(shown, "v"+old.version+", v"+next.version) {
			t.Fatalf("the host has not both engines:\n%s", shown)
		}
	}
	// A node that ends now is started again, though the package of its version is gone.
	a.kill(pid)
	await(t, "true", "jq", fmt.Sprint(".pid != ", pid), pidFile)
	nodesRun(t, old, status("managed"))

	run(t, api("cluster", "update", "managed", "--engine-version", "v"+next.version, "--wait", "--timeout", patience.String())...)
	before := nodesRun(t, old, status("plain"))
	for _, primary := range []bool{false, true} {
		for _, h := range hosts {
			if regexp.MustCompile(`(?m)^`+h.name+` +primary`).MatchString(before) == primary {
				restart(h, h.nodeUnit())
			}
		}
	}
	for cluster, w := range writers {
		nodesRun(t, next, status(cluster))
		w.judge(t, cluster)
	}

	for _, h := range hosts {
		h.remove()
		for _, name := range []string{"/usr/bin/redoubt", "/usr/lib/redoubt", "/usr/lib/redoubt-etcd", "/usr/share/redoubt", "/etc/redoubt/env"} {
			if _, err := os.Stat(h.path(name)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s is left: %v", name, err)
			}
		}
		if _, err := os.Stat(h.path("/var/lib/redoubt-etcd/m/member/wal")); err != nil {
			t.Errorf("etcd's data went with the package: %v", err)
		}
	}
}

// nodesRun waits until a status shows three nodes that serve with a release, and returns it.
func nodesRun(t *testing.T, r release, status []string) (out string) {
	t.Helper()
	row := regexp.MustCompile(`(?m)^\S+ +(primary|replica) .* v` + regexp.QuoteMeta(r.version))
	testenv.Eventually(t, patience, "three nodes of "+r.version, func(ctx context.Context) (err error) {
		if out, err = try(ctx, status...); err == nil && len(row.FindAllString(out, -1)) != 3 {
			err = errors.New(out)
		}
		return err
	})
	return out
}

// writer pushes numbers to a list, each once, and remembers which were acknowledged.
type writer struct {
	client *redis.Client
	stop   func()
	count  atomic.Int64 // of acknowledged

	// The goroutine's, until stop has returned.
	acknowledged []string
	failed       int
}

func startWriter(t *testing.T, addr string) *writer {
	w := &writer{client: redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: time.Minute})}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	w.stop = func() { cancel(); wg.Wait() }
	wg.Go(func() {
		pace := time.Tick(10 * time.Millisecond)
		for n := 0; ctx.Err() == nil; n++ {
			if w.client.RPush(ctx, "numbers", n).Err() == nil {
				w.acknowledged = append(w.acknowledged, strconv.Itoa(n))
				w.count.Add(1)
			} else {
				w.failed++
			}
			<-pace
		}
	})
	t.Cleanup(func() { w.client.Close(); w.stop() })
	return w
}

func (w *writer) goesOn(t *testing.T) {
	want := w.count.Load() + 3
	testenv.Eventually(t, patience, "more writes", func(context.Context) error {
		if w.count.Load() < want {
			return errors.New("too few were acknowledged")
		}
		return nil
	})
}

func (w *writer) judge(t *testing.T, cluster string) {
	w.stop()
	times := map[string]int{}
	testenv.Eventually(t, patience, "the list", func(ctx context.Context) error {
		list, err := w.client.LRange(ctx, "numbers", 0, -1).Result()
		clear(times)
		for _, n := range list {
			times[n]++
		}
		return err
	})
	for _, n := range w.acknowledged {
		if times[n] != 1 {
			t.Fatalf("%s: the acknowledged write %s is there %d times", cluster, n, times[n])
		}
	}
	t.Logf("%s: all %d acknowledged writes are there once; %d got an error", cluster, len(w.acknowledged), w.failed)
}
