package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	shopPassword = "only for the sharded shop"
	// At slowReshard, a move of a twelfth of the ballast logs its first keys after 8 s, and then copies for two more minutes.
	ballastKeys = 6000
	ballastSize = 8 << 10
	slowReshard = "32KiB"
)

// shop is the cluster of testdata/sharded.tf on three hosts.
type shop struct {
	*hosts
	plane *cluster.Control
	tf    *terraform
	began time.Time
}

func startShop(t *testing.T) *shop {
	testenv.Extended(t)
	// No node crashes here, so a long lease only keeps a busy machine from causing failovers.
	nodes := map[string]string{"lease-ttl": "20s", "segment-age": "1s"}
	s := &shop{hosts: startHostsOn(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), nil, 3, nodes, "--memory", "32GiB", "--host-ttl", "20s")}
	s.plane = s.control("control", "--leader-ttl", "20s")
	s.tf = startTerraform(s.hosts, s.plane, testConfig(t, "sharded.tf"), "TF_VAR_password="+shopPassword)
	api, admin := s.client(s.plane, wire.Admin)
	s.tf.api, s.tf.env, s.began = api, append(s.tf.env, "REDOUBT_TOKEN="+string(admin)), time.Now()
	return s
}

func testConfig(t *testing.T, name string) string {
	config, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	return string(config)
}

func (s *shop) logf(format string, args ...any) {
	s.t.Helper()
	s.t.Logf("after %v: %s", time.Since(s.began).Round(time.Second), fmt.Sprintf(format, args...))
}

// set sets a variable of the configuration.
func (tf *terraform) set(name, value string) { tf.env = append(tf.env, "TF_VAR_"+name+"="+value) }

// applies runs an apply whose output must contain each of the texts, and which leaves an empty plan.
func (tf *terraform) applies(texts ...string) {
	tf.t.Helper()
	mustContain(tf.t, tf.run([]int{0}, "apply", "-auto-approve", "-no-color"), texts...)
	tf.empty()
}

func mustContain(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Fatalf("no %q in:\n%s", text, out)
		}
	}
}

// shardedOutput is the output "cluster" of a configuration.
type shardedOutput struct {
	Endpoint spec.Endpoint
	CA       string
	Slots    []slot.Set
}

// hasShards checks that Terraform reports n shards that divide the slots evenly.
func (tf *terraform) hasShards(n int) (out shardedOutput) {
	tf.t.Helper()
	must(tf.t, json.Unmarshal([]byte(tf.output("cluster")), &out))
	var all slot.Set
	for _, slots := range out.Slots {
		if extra := slots.Len() - slot.Count/n; extra < 0 || extra > 1 || !all.Intersect(slots).Empty() {
			tf.t.Fatalf("the slots of %d shards are uneven or overlap: %v", n, out.Slots)
		}
		all = all.Union(slots)
	}
	if len(out.Slots) != n || all != slot.All() {
		tf.t.Fatalf("want %d shards with all slots, got %v", n, out.Slots)
	}
	return out
}

func (o shardedOutput) options() *redis.UniversalOptions {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(o.CA))
	return &redis.UniversalOptions{
		Addrs: []string{addrOf(o.Endpoint)}, Username: "app", Password: shopPassword, TLSConfig: &tls.Config{RootCAs: roots},
		DialTimeout: time.Minute, ReadTimeout: time.Minute,
	}
}

func (o shardedOutput) connect(t *testing.T) *redis.ClusterClient {
	db := redis.NewClusterClient(o.options().Cluster())
	t.Cleanup(func() { db.Close() })
	return db
}

// While a cluster client writes, Terraform grows a MemoryDB configuration from two shards to four over two etcd
// clusters, shrinks it to three, restores a snapshot taken in mid-migration into two, and retires the second etcd cluster.
func TestTerraformReshardsOverTwoEtcds(t *testing.T) {
	testenv.Exhaustive(t)
	s := startShop(t)
	second := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	s.tf.set("shards", "2")
	s.tf.applies("3 added, 0 changed, 0 destroyed")
	created := s.tf.hasShards(2)
	db := created.connect(t)
	writeBallast(t, db)
	chain := startChain(t, db)
	s.logf("two shards, %d writes", chain.advance(t))

	s.tf.set("shards", "4")
	s.tf.set("second_etcd", second.Endpoints()[0])
	s.tf.applies("1 added, 1 changed, 0 destroyed")
	s.tf.hasShards(4)
	s.appendsTo("main", s.etcd, 2)
	s.appendsTo("second", second, 2)
	s.logf("four shards, %d writes", chain.advance(t))

	restored := s.tf.beside(t, testConfig(t, "sharded-copy.tf"), "TF_VAR_shards=2")
	var earliest, latest int64
	s.shrinkAround(3, func() {
		earliest = chain.advance(t)
		restored.run([]int{0}, "apply", "-auto-approve", "-no-color", "-target", "redoubt_snapshot.moving")
		latest = chain.acked.Load() + 1
	})
	s.logf("three shards, %d writes", chain.advance(t))

	restored.applies("1 added, 0 changed, 0 destroyed")
	data := readShards(t, restored.hasShards(2).connect(t))
	checkBallast(t, data)
	n := chainLength(t, data)
	if n < earliest || n > latest {
		t.Fatalf("the restored chain has %d writes, want %d to %d", n, earliest, latest)
	}
	s.checkSnapshot(4, len(data))
	s.refusesRestoreBySeq()
	restored.run([]int{0}, "destroy", "-auto-approve", "-no-color")
	s.logf("restored %d writes into two shards", n)

	s.tf.set("second_etcd", "")
	s.retires(second)
	s.appendsTo("main", s.etcd, 3)
	s.logf("retired the second etcd cluster, %d writes", chain.advance(t))

	checkBallast(t, s.hasWholeChain(chain, created))
	s.tf.run([]int{0}, "destroy", "-auto-approve", "-no-color")
}

// A standalone cluster enters cluster mode in place, keeps its data and its endpoint, and stays
// in cluster mode when it is back at one shard.
func TestTerraformEnablesClusterMode(t *testing.T) {
	testenv.Exhaustive(t)
	s := startShop(t)
	s.tf.set("shards", "1")
	s.tf.applies("3 added")
	created := s.tf.hasShards(1)
	standalone := redis.NewClient(created.options().Simple())
	defer standalone.Close()
	must(t, standalone.MSet(t.Context(), "a", "in one slot", "b", "in another").Err())

	s.tf.set("shards", "2")
	s.tf.applies("Warning: This change enables cluster mode", "0 added, 1 changed, 0 destroyed")
	s.tf.hasShards(2)
	chain := startChain(t, created.connect(t))
	s.logf("two shards, %d writes", chain.advance(t))

	nodes := clusterStatus(t, s.tf.api, "shop").Shards[1].Nodes
	replica := nodes[slices.IndexFunc(nodes, func(n spec.NodeStatus) bool { return n.Role == "replica" })]
	mustContain(t, s.tf.redoubt("failover", "--cluster", "shop", "--to", replica.Name), "Shard 1 of cluster shop has failed over")
	s.restoresNow(chain, "sharded", 2)
	s.restoresNow(chain, "standalone", 1, "--cluster-mode", "disabled")

	s.tf.set("shards", "1")
	s.tf.applies("0 added, 1 changed, 0 destroyed")
	s.tf.hasShards(1)
	s.refusesRestoreBySeq()
	for range 4 { // with one shard, every connection to the endpoint reaches the primary
		db := redis.NewClient(created.options().Simple())
		must(t, errors.Join(db.Incr(t.Context(), "standalone").Err(), db.Close()))
	}
	s.logf("one shard, %d writes", chain.advance(t))
	if data := s.hasWholeChain(chain, created); data["a"] != "in one slot" || data["b"] != "in another" {
		t.Errorf("the standalone cluster's keys are %q and %q", data["a"], data["b"])
	}
}

func ballast(i int) (key, value string) {
	return "ballast:" + strconv.Itoa(i), strings.Repeat(fmt.Sprintf("%08d", i), ballastSize/8)
}

func writeBallast(t *testing.T, db *redis.ClusterClient) {
	pipe := db.Pipeline()
	for i := range ballastKeys {
		key, value := ballast(i)
		pipe.Set(t.Context(), key, value, 0)
	}
	_, err := pipe.Exec(t.Context())
	must(t, err)
}

func checkBallast(t *testing.T, data map[string]string) {
	t.Helper()
	for i := range ballastKeys {
		if key, value := ballast(i); data[key] != value {
			t.Fatalf("%s is %.40q", key, data[key])
		}
	}
}

// hasWholeChain stops the chain, and checks that a new client finds every acknowledged write at the
// endpoint that the cluster was created with. It returns the cluster's data.
func (s *shop) hasWholeChain(chain *writeChain, created shardedOutput) map[string]string {
	t := s.t
	t.Helper()
	chain.stop()
	if now := clusterStatus(t, s.tf.api, "shop").ClusterEndpoint; now != created.Endpoint {
		t.Fatalf("the endpoint has changed from %v to %v", created.Endpoint, now)
	}
	data := readShards(t, created.connect(t))
	if n := chainLength(t, data); n != chain.acked.Load() {
		t.Fatalf("the cluster has %d of %d acknowledged writes", n, chain.acked.Load())
	}
	return data
}

// appendsTo checks that the status places n shards in an etcd cluster, and watches each of them append to its log there.
func (s *shop) appendsTo(name string, etcd *stores.Etcd, n int) {
	t := s.t
	t.Helper()
	shards := slices.DeleteFunc(clusterStatus(t, s.tf.api, "shop").Shards, func(sh spec.ShardStatus) bool { return sh.Etcd != name })
	if len(shards) != n {
		t.Fatalf("want %d shards in etcd cluster %s, got %+v", n, name, shards)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	cli := etcd.Client(t)
	for _, sh := range shards {
		log := fmt.Sprintf("/redoubt/shop/shards/%04d/log/", sh.Number())
		if got := <-cli.Watch(ctx, log, clientv3.WithPrefix(), clientv3.WithFilterDelete()); len(got.Events) == 0 {
			t.Fatalf("nothing is appended to %s in etcd cluster %s: %v", log, name, got.Err())
		}
	}
}

// restartControl restarts the control plane with additional flags.
func (s *shop) restartControl(flags ...string) {
	s.plane.Terminate(testenv.Patience)
	s.plane.RestartWith(slices.Concat(s.plane.Args, flags))
	s.client(s.plane, wire.Read) // waits until it serves
}

// shrinkAround applies a lower number of shards, and calls during while a move has copied some of its keys, but not all.
// A throttled control plane starts the resharding, and an unthrottled one resumes it.
func (s *shop) shrinkAround(shards int, during func()) {
	t := s.t
	s.restartControl("--reshard-rate", slowReshard)
	s.tf.set("shards", strconv.Itoa(shards))
	apply := s.tf.start("apply", "-auto-approve", "-no-color")
	cluster := etcdfence.OpenCluster(s.etcd.Client(t), "shop", etcdfence.Options{})
	partial := func(m etcdfence.Move) bool {
		return m.Phase == etcdfence.MoveCopying && m.Progress.Keys > 0 && m.Progress.Keys < m.Progress.TotalKeys
	}
	var before etcdfence.Move
	testenv.Eventually(t, testenv.Patience, "a move has copied some keys", func(ctx context.Context) error {
		moves, err := cluster.Moves(ctx)
		i := slices.IndexFunc(moves, partial)
		if i < 0 {
			return errors.Join(err, fmt.Errorf("moves: %+v", moves))
		}
		before = moves[i]
		return nil
	})
	during()
	moves, err := cluster.Moves(t.Context())
	must(t, err)
	if !slices.ContainsFunc(moves, func(m etcdfence.Move) bool { return m.ID == before.ID && m.Attempts == before.Attempts && partial(m) }) {
		t.Fatalf("move %+v did not stay in its copy phase: %+v", before, moves)
	}
	s.logf("in mid-migration: shard %d had copied %d of %d keys from shard %d", before.Target, before.Progress.Keys, before.Progress.TotalKeys, before.Source)
	mustContain(t, s.tf.redoubt("cluster", "show", "shop"), fmt.Sprintf("to %d shards, moved", shards), "deleting", "second")
	ops, err := s.tf.api.Operations(t.Context(), "clusters/shop", 1)
	must(t, err)
	mustContain(t, ops[0].Progress.Text, "slots")

	s.restartControl()
	if code := apply.Wait(3 * time.Minute); code != 0 {
		t.Fatalf("terraform apply: exit code %d\n%s", code, apply.Log())
	}
	mustContain(t, apply.Log(), "0 added, 1 changed, 0 destroyed")
	s.tf.empty()
	s.tf.hasShards(shards)
}

// checkSnapshot checks that the snapshot has a file per shard, and no more keys than the restored cluster.
func (s *shop) checkSnapshot(shards, keys int) {
	snap, err := s.tf.api.Snapshots.Get(s.t.Context(), "moving")
	must(s.t, err)
	var status spec.SnapshotStatus
	must(s.t, json.Unmarshal(snap.Status, &status))
	if len(status.URIs) != shards || status.Keys != keys {
		s.t.Errorf("the snapshot has %d keys in %v, want %d in %d files", status.Keys, status.URIs, keys, shards)
	}
}

// restoresNow creates a cluster from the shop's current data with the CLI.
func (s *shop) restoresNow(chain *writeChain, name string, shards int, flags ...string) {
	t, last := s.t, chain.acked.Load()-1
	s.tf.redoubt(append([]string{"cluster", "create", name, "--restore-from", "shop", "--num-replicas-per-shard", "0", "--wait"}, flags...)...)
	status := clusterStatus(t, s.tf.api, name)
	options := shardedOutput{Endpoint: status.ClusterEndpoint, CA: status.CACertificate}.options()
	options.IsClusterMode = shards > 1
	db := redis.NewUniversalClient(options)
	defer db.Close()
	if n, err := db.Get(t.Context(), chainKey(last)).Int64(); err != nil || n < last || len(status.Shards) != shards {
		t.Errorf("cluster %s has %d shards and write %d (%v), want %d and %d", name, len(status.Shards), n, err, shards, last)
	}
}

func (s *shop) refusesRestoreBySeq() {
	_, err := s.tf.api.Clusters.CheckSource(s.t.Context(), "other", wire.Source{RestoreFrom: "shop", RestoreAtSeq: 2})
	if invalid, ok := errors.AsType[*client.InvalidError](err); !ok || invalid.Fields[0].Path != "restore_at_seq" || !strings.Contains(err.Error(), "shard") {
		s.t.Errorf("restore_at_seq with a sharded source: %v", err)
	}
}

// retires applies the removal of the second etcd cluster, and kills it.
func (s *shop) retires(second *stores.Etcd) {
	t := s.t
	if e, err := s.tf.api.EtcdCluster(t.Context(), "second"); err != nil || len(e.Shards) == 0 {
		t.Fatalf("there is nothing to drain: %+v, %v", e, err)
	}
	mustContain(t, s.tf.run([]int{0}, "apply", "-auto-approve", "-no-color"), "0 added, 0 changed, 1 destroyed")
	if all, err := s.tf.api.EtcdClusters(t.Context()); err != nil || len(all) != 1 {
		t.Fatalf("etcd clusters after the removal: %+v, %v", all, err)
	}
	second.Kill(0)
	testenv.Eventually(t, testenv.Patience, "the replaced shards are gone", func(context.Context) error {
		if now := clusterStatus(t, s.tf.api, "shop"); now.Status != spec.Available || now.Resharding != nil {
			return fmt.Errorf("%+v", now)
		}
		return nil
	})
	s.tf.applies("0 added, 0 changed, 0 destroyed") // refreshes the output
}
