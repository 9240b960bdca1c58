package helm

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestDrainHandsOver runs the default install with both kinds of relay, and ends the primary's pod as the kubelet does.
func TestDrainHandsOver(t *testing.T) {
	t.Parallel()
	ctx, s3 := t.Context(), stores.StartVersityGW(t)
	h := newHost(t, render(t, valuesFor(s3), "--set=relay.enabled=true,relay.replicas=1"))
	h.addSecret("s3", s3.Env()...)
	nodes := h.startAll("Deployment/shop-redoubt") // nothing says that etcd is there first
	members := h.startAll("StatefulSet/shop-redoubt-etcd")
	relay, sidecar := h.startAll("Deployment/shop-redoubt-relay")[0], h.startSidecar()
	for _, p := range append(append(members, nodes...), relay, sidecar) {
		must(t, p.Ready(patience, p.ready))
	}
	password := h.secret("shop-redoubt-auth")["password"]
	var primary, other *pod
	testenv.Eventually(t, patience, "a primary that knows its replicas", func(ctx context.Context) error {
		for i, p := range nodes {
			info := connect(t, h.addr(p.Metadata.Name, "node"), password, nil).Info(ctx, "replication").Val()
			if strings.Contains(info, "role:master") && strings.Contains(info, "connected_slaves:2") {
				primary, other = p, nodes[(i+1)%len(nodes)]
				return nil
			}
		}
		return errors.New("there is none")
	})

	if err := connect(t, h.through("shop-redoubt", other), "", nil).Get(ctx, "n").Err(); !redis.HasErrorPrefix(err, "NOAUTH") {
		t.Errorf("without the password: %v", err)
	}
	if info, err := connect(t, h.through("shop-redoubt-reader", other), password, nil).Info(ctx, "replication").Result(); !strings.Contains(info, "role:slave") {
		t.Errorf("the readers' Service leads to %s, %v", info, err)
	}
	metrics := "http://" + h.through("shop-redoubt-metrics", other) + "/metrics"
	must(t, get(ctx, metrics, h.secret("shop-redoubt-metrics")["token"]))
	must(t, get(ctx, "http://"+h.through("shop-redoubt-relay-metrics", relay)+"/metrics", h.secret("shop-redoubt-metrics")["token"]))
	if get(ctx, metrics, "") == nil {
		t.Error("metrics need no token")
	}
	if _, err := h.exec(other, "redoubt", "status", "--etcd-cert=", "--etcd-key="); err == nil {
		t.Error("etcd needs no certificate")
	}

	// On each route, one connection, which is not made again, counts before, through and after the drain.
	var conns []*redis.Conn
	for _, addr := range []string{h.through("shop-redoubt", other), h.through("shop-redoubt-relay", relay), h.addr("app", "relay")} {
		conn := connect(t, addr, password, nil).Conn()
		defer conn.Close()
		conns = append(conns, conn)
	}
	count := int64(0)
	write := func() {
		for route, conn := range conns {
			count++
			if n, err := conn.Incr(ctx, "n").Result(); err != nil || n != count {
				t.Fatalf("write %d on route %d: %d, %v", count, route, n, err)
			}
		}
	}
	write()
	must(t, syscall.Kill(primary.PID(), syscall.SIGTERM))
	for end := time.Now().Add(patience); primary.Running() && time.Now().Before(end); {
		write()
	}
	if code := primary.Wait(patience); code != 0 {
		t.Errorf("the drained pod ended with %d", code)
	}
	write()
}

// TestImportAndServeOverTLS gives the chart an etcd and all Secrets, and begins with Redis's data.
func TestImportAndServeOverTLS(t *testing.T) {
	t.Parallel()
	ctx, files := t.Context(), testenv.NewTLS(t)
	s3 := stores.StartVersityGWTLS(t, files)
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{TLS: files, Mutual: true})
	source := testenv.StartRedis(t)
	old := connect(t, source.Addr, "", nil)
	must(t, errors.Join(old.Set(ctx, "from", "redis", 0).Err(), old.Save(ctx).Err()))

	h := newHost(t, render(t, "-f", "testdata/all.yaml", valuesFor(s3), "--set=mirror.endpoint="+s3.Endpoint, "--set", "etcd.endpoints={"+etcd.Endpoints()[0]+"}"))
	cert, key := files.Issue("shop")
	h.addSecret("certs", "ca.crt="+read(t, files.CAFile), "tls.crt="+read(t, cert), "tls.key="+read(t, key))
	h.addSecret("s3", "AWS_ACCESS_KEY_ID="+s3.AccessKey, "AWS_SECRET_ACCESS_KEY="+s3.SecretKey)
	h.addSecret("mine", "password=0123", "token="+strings.Repeat("t", 16), "key="+strings.Repeat("0123456789abcdef", 4))
	h.addSecret("dump", "dump.rdb="+read(t, filepath.Join(source.Dir(), "dump.rdb")))
	if code := h.startAll("Job/shop-redoubt-job")[0].Wait(patience); code != 0 {
		t.Fatalf("the import ended with %d", code)
	}
	node := h.startAll("Deployment/shop-redoubt")[0]
	must(t, node.Ready(patience, node.ready))

	addr := h.through("shop-redoubt", node)
	client := connect(t, addr, "0123", files.Client())
	testenv.Eventually(t, patience, "a write", func(ctx context.Context) error { return client.Set(ctx, "k", "v", 0).Err() })
	if got, err := client.Get(ctx, "from").Result(); got != "redis" {
		t.Errorf("the imported key: %q, %v", got, err)
	}
	if got, err := client.ConfigGet(ctx, "maxmemory").Result(); got["maxmemory"] != "100000000" {
		t.Errorf("config.maxmemory: %v, %v", got, err)
	}
	if got, err := client.ConfigGet(ctx, "follow-etcd-leader").Result(); got["follow-etcd-leader"] != "yes" {
		t.Errorf("followEtcdLeader: %v, %v", got, err)
	}
	if info, err := client.Info(ctx, "redoubt").Result(); !strings.Contains(info, "encryption_data_key:1") {
		t.Errorf("the log is not encrypted: %s, %v", info, err)
	}
	relay := h.startAll("Deployment/shop-redoubt-relay")[0]
	must(t, relay.Ready(patience, relay.ready))
	relayAddr := h.through("shop-redoubt-relay", relay)
	must(t, connect(t, relayAddr, "0123", files.Client()).Set(ctx, "k", "w", 0).Err())
	for without, config := range map[string]*tls.Config{"TLS": nil, "a certificate": {RootCAs: files.Client().RootCAs}} {
		if connect(t, addr, "0123", config).Ping(ctx).Err() == nil || connect(t, relayAddr, "0123", config).Ping(ctx).Err() == nil {
			t.Errorf("a client is served without %s", without)
		}
	}
	_, err := h.exec(node, "redoubt", "snapshot", "create", "--from-node", h.through("shop-redoubt-reader", node),
		"--tls", "--cacert", files.CAFile, "--cert", cert, "--key", key)
	must(t, err)
}

// startAll starts the pods of a Deployment, StatefulSet or Job.
func (h *host) startAll(key string) (pods []*pod) {
	owner := h.objects.get(h.t, key)
	for i := range max(owner.Spec.Replicas, 1) {
		o := *owner.Spec.Template
		o.Metadata.Name = fmt.Sprintf("%s-%d", owner.Metadata.Name, i)
		pods = append(pods, h.start(o))
	}
	return pods
}

// startSidecar starts the relay of the example, as the pod "app".
func (h *host) startSidecar() *pod { return h.startSidecarOf(read(h.t, "sidecar.yaml")) }

func (h *host) startSidecarOf(example string, args ...string) *pod {
	o := *parse(h.t, example).get(h.t, "Deployment/app").Spec.Template
	o.Metadata.Name, o.Spec.Containers = "app", o.Spec.InitContainers
	o.Spec.Containers[0].ReadinessProbe = o.Spec.Containers[0].StartupProbe
	o.Spec.Containers[0].Args = append(o.Spec.Containers[0].Args, args...)
	return h.start(o)
}

// addSecret takes "key=value".
func (h *host) addSecret(name string, pairs ...string) {
	data := map[string]string{}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		data[key] = base64.StdEncoding.EncodeToString([]byte(value))
	}
	h.objects["Secret/"+name] = object{Data: data}
}

// connect makes a client that repeats no command.
func connect(t *testing.T, addr, password string, config *tls.Config) *redis.Client {
	c := redis.NewClient(&redis.Options{
		Addr: addr, Password: password, TLSConfig: config, Protocol: 2,
		MaxRetries: -1, DialerRetries: 1, DialTimeout: patience, ReadTimeout: patience,
	})
	t.Cleanup(func() { c.Close() })
	return c
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}
