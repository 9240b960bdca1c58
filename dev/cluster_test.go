package dev

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func wantConfigError(t *testing.T, err error, text string) {
	t.Helper()
	if !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a configuration error with %q", err, text)
	}
}

func TestClusterFlagsThatDoNotCombine(t *testing.T) {
	enabled := Settings{Config: node.Config{ClusterEnabled: true}}
	for want, cfg := range map[string]Config{
		"--shards must be between":                                 {Shards: MaxShards + 1},
		"--shards cannot be combined with --primary-port":          {Shards: 3, PrimaryPort: 7000},
		"--shards cannot be combined with --sentinel-port":         {Shards: 1, Sentinel: 7000},
		"--cluster-enabled cannot be combined with --cluster-port": {Settings: enabled, ClusterPort: 7000},
		"and for --cluster-port":                                   {Port: 7000, Replicas: 1, ClusterPort: 7001},
	} {
		cfg.Dir, cfg.Program = "dir", "redoubt"
		wantConfigError(t, cfg.check(), want)
	}
	cfg := Config{Dir: "dir", Program: "redoubt", Shards: 3, PrimaryPort: 6400, Defaulted: []string{"primary-port"}}
	if err := cfg.check(); err != nil || cfg.PrimaryPort != 0 {
		t.Errorf("the default primary port is %d: %v", cfg.PrimaryPort, err)
	}
}

func clusterClient(t *testing.T, o *redis.ClusterOptions) *redis.ClusterClient {
	db := redis.NewClusterClient(o)
	t.Cleanup(func() { db.Close() })
	return db
}

func TestClusterPortOnAnExistingDirectory(t *testing.T) {
	t.Parallel()
	cfg := Config{Dir: t.TempDir(), Program: "unused"}
	d := start(t, cfg)
	must(t, errors.Join(client(t, d, 0).MSet(t.Context(), "a", 1, "b", 2).Err(), d.Close()))

	cfg.Shards = 3
	_, err := Start(t.Context(), cfg)
	wantConfigError(t, err, "already has a cluster with one shard")

	cfg.Shards, cfg.ClusterPort = 0, testenv.FreePort(t)
	d = start(t, cfg)
	db := clusterClient(t, &redis.ClusterOptions{Addrs: []string{d.Endpoints().Nodes[0].ClusterAddress}})
	must(t, db.Incr(t.Context(), "a").Err())
	if got, err := client(t, d, 0).MGet(t.Context(), "a", "b").Result(); fmt.Sprint(got) != "[2 2]" {
		t.Errorf("the standalone port has %v, %v", got, err)
	}
}

// The nodes are child processes, and get everything that nodes in dev's own process get. The endpoint and the
// directory outlive shard 0.
func TestShardedDev(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	directives := new(node.Directives)
	_, err := directives.Add("user", []string{"app", "on", ">\xffsecret", "~*", "+@all"})
	must(t, err)
	cfg := Config{
		Dir: t.TempDir(), Program: testenv.Redoubt(t), Shards: 3, Replicas: 1, Metrics: true, SegmentAge: 200 * time.Millisecond, TLS: true, RequirePass: "other",
		Port: testenv.FreePorts(t, 7), TLSPort: testenv.FreePorts(t, 7), Settings: Settings{Config: node.Config{Directives: directives}},
	}
	d := start(t, cfg)
	e := d.Endpoints()
	ca, err := os.ReadFile(e.TLSCA)
	must(t, err)
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(ca)
	db := clusterClient(t, &redis.ClusterOptions{Addrs: []string{e.ClusterEndpoint}, TLSConfig: trust, Username: "app", Password: "\xffsecret"})
	for _, key := range []string{"a", "b"} { // in shards 2 and 0
		must(t, db.Set(t.Context(), key, key, 0).Err())
	}
	answered := map[string]bool{}
	for range 10 {
		seed := redis.NewClient(&redis.Options{Addr: e.ClusterEndpoint, Password: cfg.RequirePass})
		id, err := seed.ClusterMyID(t.Context()).Result()
		must(t, errors.Join(err, seed.Close()))
		answered[id] = true
	}
	if len(answered) != 1 {
		t.Errorf("%d nodes answer at the endpoint, which breaks redis-benchmark", len(answered))
	}
	resp, err := http.Get(e.Metrics)
	must(t, err)
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(metrics), `node="dev-s1-2"`) {
		t.Errorf("the metrics lack a child's: %s, %v\n%.500s", resp.Status, err, metrics)
	}
	other := Config{Dir: t.TempDir(), Program: cfg.Program, Shards: 1, Port: cfg.Port}
	if _, err := Start(t.Context(), other); err == nil || !strings.Contains(err.Error(), "is in use") {
		t.Errorf("a second dev on the same port: %v", err)
	}
	copied := start(t, Config{Dir: t.TempDir(), From: From{Dir: cfg.Dir}})
	if got, err := client(t, copied, 0).MGet(t.Context(), "a", "b").Result(); fmt.Sprint(got) != "[a b]" {
		t.Errorf("a standalone copy has %v, %v", got, err)
	}

	// Shard 1 has one slot more than the others, so it is the one that stays.
	_, err = reshard.Run(t.Context(), reshard.Config{Etcd: d.etcd.client, Cluster: Cluster, StartsNodes: true}, reshard.Goal{Shards: 1}, 0, nil)
	must(t, err)
	testenv.Eventually(t, testenv.Patience, "the other shards to stop", func(context.Context) error {
		if e, err := ReadEndpoints(cfg.Dir); !slices.Equal(e.Shards(), []int{1}) {
			return fmt.Errorf("shards %v, %v", e.Shards(), err)
		}
		return nil
	})
	db = clusterClient(t, &redis.ClusterOptions{Addrs: []string{e.ClusterEndpoint}, Password: cfg.RequirePass})
	must(t, errors.Join(db.Get(t.Context(), "b").Err(), d.Err(), d.Close()))

	plain := Config{Dir: cfg.Dir, Program: cfg.Program, Port: cfg.Port, ReaderPort: cfg.TLSPort}
	_, err = Start(t.Context(), plain)
	wantConfigError(t, err, "cannot be combined with --reader-port")
	plain.ReaderPort = 0
	for _, plain.Recover = range []bool{false, true} {
		d = start(t, plain)
		e = d.Endpoints()
		db = clusterClient(t, &redis.ClusterOptions{Addrs: []string{e.ClusterEndpoint}})
		if got := db.Get(t.Context(), "a").Val() + db.Get(t.Context(), "b").Val(); got != "ab" || !slices.Equal(e.Shards(), []int{1}) {
			t.Errorf("a restart with --recover=%t has the shards %v and the values %q", plain.Recover, e.Shards(), got)
		}
		must(t, errors.Join(d.Close(), os.RemoveAll(filepath.Join(cfg.Dir, "etcd"))))
	}
}
