package helm

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	podDomain       = namespace + ".pod.cluster.local"
	clusterEndpoint = "shop-redoubt-cluster." + namespace + ".svc"
)

// TestEnableClusterModeAndReshard takes a standalone release with TLS to two shards and back to one. The client
// verifies host names, and the certificate has no IP address.
func TestEnableClusterModeAndReshard(t *testing.T) {
	t.Parallel()
	ctx, s3, etcd := t.Context(), stores.StartVersityGW(t), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	ca, err := pki.NewAuthority("shop CA", time.Now())
	must(t, err)
	cert, err := ca.Issue(pki.Request{Name: "shop", DNSNames: []string{"shop-redoubt", clusterEndpoint, "*." + podDomain}, Server: true}, time.Now())
	must(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate())
	h := newHost(t, objects{})
	h.addSecret("s3", s3.Env()...)
	h.addSecret("mine", "password=0123", "token="+strings.Repeat("t", 16), "tls.crt="+string(cert.CertPEM), "tls.key="+string(cert.KeyPEM))
	r := &rollout{host: h, pods: map[string]*pod{}, values: []string{
		valuesFor(s3), "--set=nodes=1,drainSeconds=1,auth.secret=mine,metrics.secret=mine,tls.enabled=true,tls.secret=mine,etcd.endpoints={" + etcd.Endpoints()[0] + "}",
	}}
	const first, second, named = "Deployment/shop-redoubt", "Deployment/shop-redoubt-shard-1", ",clusterMode.podDomain=" + podDomain

	standalone := func() *redis.Client {
		return connect(t, h.through("shop-redoubt", r.pods[first]), "0123", &tls.Config{RootCAs: roots, ServerName: "shop-redoubt"})
	}
	cluster := func(through string) *redis.ClusterClient {
		seed := h.through("shop-redoubt-cluster", r.pods[through])
		c := redis.NewClusterClient(&redis.ClusterOptions{
			Addrs: []string{clusterEndpoint + ":6379"}, Password: "0123", DialTimeout: patience, ReadTimeout: patience,
			Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
				name, port, _ := net.SplitHostPort(addr)
				local, ok := map[string]string{clusterEndpoint: seed, "127-0-0-1." + podDomain: "127.0.0.1:" + port}[name]
				if !ok {
					return nil, fmt.Errorf("%s is not in the cluster's DNS", name)
				}
				return (&tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: name}}).DialContext(ctx, network, local)
			},
		})
		t.Cleanup(func() { c.Close() })
		return c
	}
	hasOldKey := func(c redis.Cmdable) {
		t.Helper()
		if got, err := c.Get(ctx, "old").Result(); got != "standalone" {
			t.Fatalf("the standalone client's key: %q, %v", got, err)
		}
	}

	r.apply("clusterMode.enabled=false")
	old := standalone()
	testenv.Eventually(t, patience, "a write", func(ctx context.Context) error { return old.Set(ctx, "old", "standalone", 0).Err() })
	r.apply(bothModes + named)
	hasOldKey(standalone())
	hasOldKey(cluster(first))
	r.apply(sharded(1) + named)
	if connect(t, h.through("shop-redoubt-cluster", r.pods[first]), "0123", nil).Ping(ctx).Err() == nil {
		t.Error("the cluster endpoint serves a client without TLS")
	}

	client := cluster(first)
	sidecar := h.startShardSidecar(r.pods[first], ca.Certificate())
	check, checkSidecar := keepWriting(t, client), keepWriting(t, sidecar)
	r.apply(sharded(2) + named)
	hasOldKey(cluster(second)) // the Service includes a shard that has no slots yet
	r.runJob(reshardJob)
	// The Job of `helm template` must not remove a shard when the values have too few.
	synced := render(t, append(r.values, "--set", sharded(1, 1)+named)...)
	job := synced.templateJob(t)
	h.objects.add(synced[job])
	r.runJob(job)
	check(2)
	checkSidecar(2)

	check = keepWriting(t, client)
	r.apply(sharded(2) + named + ",job={reshard,--shards,1,--yes}")
	r.runJob("Job/shop-redoubt-job")
	if code := r.pods[second].Wait(patience); code == 0 {
		t.Error("a removed node exits with 0, for which the kubelet keeps no message")
	}
	r.exits = map[string]string{second: terminationMessage(r.pods[second])}
	r.apply(sharded(1, 1) + named)
	check(1)
	hasOldKey(client)
	hasOldKey(sidecar)
}

// startShardSidecar starts the relay of the example as its comments say for cluster mode with TLS, and returns a client
// of it. The Service leads to the pod through.
func (h *host) startShardSidecar(through *pod, ca *x509.Certificate) *redis.ClusterClient {
	t := h.t
	caFile := filepath.Join(t.TempDir(), "ca.crt")
	must(t, os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Raw}), 0o600))
	example := regexp.MustCompile(`(?m)^ *- --nodes=.*\n`).ReplaceAllString(read(t, "sidecar.yaml"), "")
	example = strings.NewReplacer(
		"# - --nodes="+clusterEndpoint+":6379", "- --nodes="+h.through("shop-redoubt-cluster", through),
		"# - --shard-port=7000", fmt.Sprint("- --shard-port=", testenv.FreePorts(t, 18)), // two shards, and the ports that it binds ahead
	).Replace(example)
	p := h.startSidecarOf(example, "--node-ca="+caFile, "--node-server-name="+clusterEndpoint)
	must(t, p.Ready(patience, p.ready))
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{h.addr("app", "relay")}, Password: "0123", DialTimeout: patience, ReadTimeout: patience})
	t.Cleanup(func() { c.Close() })
	return c
}

// terminationMessage is what a kubelet keeps of a failed container's log.
func terminationMessage(p *pod) string {
	log := p.Log()
	return log[max(0, len(log)-2048):]
}

// rollout stands in for Helm and the controller of Deployments with one pod each.
type rollout struct {
	*host
	values   []string
	release  objects
	pods     map[string]*pod   // by the key of their Deployment
	exits    map[string]string // likewise
	revision int
}

// apply upgrades the release. It stops a changed pod once its successor is ready.
func (r *rollout) apply(set string) {
	r.t.Helper()
	next, err := upgrade(r.t, r.release, r.exits, append(r.values, "--set", set)...)
	must(r.t, err)
	maps.Copy(r.objects, next)
	r.revision++
	for key, d := range next {
		if d.Kind != "Deployment" || reflect.DeepEqual(d.Spec.Template, r.release[key].Spec.Template) {
			continue
		}
		o, old := *d.Spec.Template, r.pods[key]
		o.Metadata.Name = fmt.Sprint(d.Metadata.Name, "-", r.revision)
		p := r.start(o)
		must(r.t, p.Ready(patience, p.ready))
		if r.pods[key] = p; old != nil {
			must(r.t, syscall.Kill(old.PID(), syscall.SIGTERM))
			if code := old.Wait(patience); code != 0 {
				r.t.Fatalf("%s exited with %d", old.Metadata.Name, code)
			}
		}
	}
	r.release = next
}

func (r *rollout) runJob(key string) {
	r.t.Helper()
	if p := r.startAll(key)[0]; p.Wait(patience) != 0 {
		r.t.Fatalf("%s failed: %s", key, p.Log())
	}
}

// keepWriting writes new keys until check is called. check requires that no write has failed, that all are there, and
// that they are spread over that many shards.
func keepWriting(t *testing.T, c *redis.ClusterClient) (check func(shards int)) {
	var (
		writer  sync.WaitGroup
		written []string
		failed  error
	)
	ctx := t.Context()
	writing, stop := context.WithCancel(ctx)
	t.Cleanup(writer.Wait)
	writer.Go(func() {
		pace := time.NewTicker(50 * time.Millisecond)
		defer pace.Stop()
		for ; failed == nil && ctx.Err() == nil && (writing.Err() == nil || len(written) < 50); <-pace.C {
			key := fmt.Sprint("key-", time.Now().UnixNano())
			written, failed = append(written, key), c.Set(ctx, key, key, 0).Err()
		}
	})
	return func(shards int) {
		t.Helper()
		stop()
		writer.Wait()
		must(t, failed)
		for _, key := range written {
			if got, err := c.Get(ctx, key).Result(); got != key {
				t.Fatalf("%s was acknowledged and is %q, %v", key, got, err)
			}
		}
		var primaries atomic.Int64
		must(t, c.ForEachMaster(ctx, func(ctx context.Context, primary *redis.Client) error {
			primaries.Add(1)
			if n, err := primary.DBSize(ctx).Result(); n == 0 {
				return errors.Join(fmt.Errorf("%s has no keys", primary), err)
			}
			return nil
		}))
		if got := int(primaries.Load()); got != shards {
			t.Fatalf("the client knows %d shards, want %d", got, shards)
		}
		t.Logf("%d writes, none failed or lost, on %d shards", len(written), shards)
	}
}
