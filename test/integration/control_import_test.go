package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	sourcePassword = "that-of-the-old-server"
	// withModuleValue is an RDB file with the string a and a module's value.
	withModuleValue = "REDIS0009\xfe\x00" + "\x00\x01a\x011" + "\x07\x03doc\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x00" + "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
)

// Nobody may run IMPORT in main, and it speaks TLS only.
const importingClusters = `
terraform {
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}
resource "redoubt_user" "app" {
  user_name     = "app"
  access_string = "on ~* +@read +@write +@connection"
  authentication_mode { type = "no-password-required" }
}
resource "redoubt_acl" "app" {
  name       = "app"
  user_names = [redoubt_user.app.user_name]
}
resource "redoubt_cluster" "main" {
  name        = "main"
  node_memory = "256MiB"
  acl_name    = redoubt_acl.app.name
}
resource "redoubt_cluster" "plain" {
  for_each               = toset(["other", "scanned", "file"])
  name                   = each.key
  node_memory            = "256MiB"
  num_replicas_per_shard = 0
  acl_name               = "open-access"
  tls_enabled            = false
  snapshot_arns          = each.key == "file" ? ["arn:aws:s3:::%s/dump.rdb"] : null
  skip_unsupported       = true
  # The hosts have ports for only three endpoints, and main needs one to outlast its failover.
  depends_on = [redoubt_cluster.main]
}`

const importBlock = `
resource "redoubt_cluster_import" "main" {
  cluster_name       = redoubt_cluster.main.name
  sources            = ["rediss://127.0.0.1:%d"]
  password_wo        = %q
  ca_certificate     = file(%q)
  client_certificate = file(%q)
  client_key_wo      = file(%q)
  switch             = %t
}`

// Terraform has a cluster follow a redis-server through the death of a control plane and a failover,
// switches, and then leaves it alone.
func TestControlPlaneImports(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	h, ctx := startHosts(t, 2, nil), t.Context()
	certs, tlsPort := testenv.NewTLS(t), testenv.FreePort(t)
	cert, key := certs.Issue("old")
	server := testenv.StartRedis(t, "--requirepass", sourcePassword, "--repl-diskless-sync-delay", "0",
		"--tls-port", strconv.Itoa(tlsPort), "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", certs.CAFile)
	old := redis.NewClient(&redis.Options{Addr: server.Addr, Password: sourcePassword, ReadTimeout: time.Minute})
	defer old.Close()
	must(t, old.Do(ctx, "DEBUG", "POPULATE", 1000).Err())
	_, err := h.s3.Client().PutObject(ctx, &s3.PutObjectInput{Bucket: &h.s3.Bucket, Key: new("dump.rdb"), Body: strings.NewReader(withModuleValue)})
	must(t, err)

	master := keytest.File(t)
	first := h.control("first", "--encryption-key", master)
	tf := startTerraform(h, first, fmt.Sprintf(importingClusters, h.s3.Bucket))
	apply := func(block, want string) {
		t.Helper()
		must(t, os.WriteFile(filepath.Join(tf.dir, "import.tf"), []byte(block), 0o600))
		if out := tf.run([]int{0}, "apply", "-auto-approve", "-no-color"); !strings.Contains(out, want) {
			t.Fatalf("want %q:\n%s", want, out)
		}
		tf.empty()
	}
	block := func(switched bool) string {
		return fmt.Sprintf(importBlock, tlsPort, sourcePassword, certs.CAFile, cert, key, switched)
	}
	apply(block(false), "7 added")
	db := asApp(t, tf)
	if err := db.Set(ctx, "early", 1, 0).Err(); !redis.HasErrorPrefix(err, "IMPORTING") {
		t.Errorf("a write before the switch: %v", err)
	}
	kept, err := h.etcd.Client(t).Get(ctx, "/redoubt-control/imports/main")
	must(t, err)

	must(t, old.Incr(ctx, "n").Err())
	first.Kill()
	must(t, old.Incr(ctx, "n").Err())
	second := h.control("second", "--encryption-key", master)
	tf.asks(h, second)
	arrives := func(want string) {
		testenv.Eventually(t, testenv.Patience, "a write to arrive", func(ctx context.Context) error {
			if got := db.Get(ctx, "n"); got.Val() != want {
				return fmt.Errorf("%v, want %s", got, want)
			}
			return nil
		})
	}
	arrives("2")
	op, err := tf.api.Clusters.Failover(ctx, "main", wire.Failover{})
	must(t, err)
	await(t, tf.api, op.ID, nil)
	must(t, old.Incr(ctx, "n").Err())
	arrives("3")
	if stats := old.Info(ctx, "stats").Val(); !strings.Contains(stats, "sync_full:1\r") {
		t.Errorf("the copy was begun anew:\n%s", stats)
	}

	must(t, old.Do(ctx, "ACL", "SETUSER", "barred", "on", ">"+sourcePassword, "~*", "+@all", "-psync", "-sync").Err())
	importsByCommandLine(h, tf, server.Addr)

	must(t, old.Incr(ctx, "n").Err())
	apply(block(true), "0 added, 1 changed, 0 destroyed")
	state, err := os.ReadFile(filepath.Join(tf.dir, "terraform.tfstate"))
	must(t, err)
	apply("", "0 added, 0 changed, 1 destroyed")
	if n, size := db.Incr(ctx, "n"), db.DBSize(ctx); n.Val() != 5 || size.Val() != 1001 {
		t.Errorf("after the switch: %v, %v", n, size)
	}
	events, err := tf.api.Events(ctx, "", 0)
	must(t, err)
	all := fmt.Sprint(events) + string(kept.Kvs[0].Value) + string(state) + first.Log() + second.Log()
	for text, want := range map[string]bool{
		sourcePassword: false, "PRIVATE KEY": false, "ImportSwitched": true, "cluster.start-import": true, "DataLeftOut": true, "ReJSON-RL": true,
	} {
		if strings.Contains(all, text) != want {
			t.Errorf("%q in events, etcd, Terraform's state or logs: want %t", text, want)
		}
	}
}

func asApp(t *testing.T, tf *terraform) *redis.Client {
	st, roots := clusterStatus(t, tf.api, "main"), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(st.CACertificate))
	db := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(st.ClusterEndpoint.Address, strconv.Itoa(st.ClusterEndpoint.Port)),
		Username: "app", Password: "any", TLSConfig: &tls.Config{RootCAs: roots}, ReadTimeout: time.Minute})
	t.Cleanup(func() { db.Close() })
	return db
}

// importsByCommandLine takes the ways that pause no source.
func importsByCommandLine(h *hosts, tf *terraform, source string) {
	t, ctx, db := h.t, h.t.Context(), connectTo(h.t, tf.api, "other")
	name := "other"
	cli := func(code int, want string, args ...string) {
		t.Helper()
		args = append([]string{"import", "--cluster", name, "--timeout", "2m"}, args...)
		out, got, err := testenv.Run(ctx, testenv.Command{Name: "cli", Path: testenv.Redoubt(t), Args: args, Env: tf.env})
		if err != nil || got != code || !strings.Contains(out, want) {
			t.Fatalf("%q: exit code %d, %v, want %q:\n%s", args, got, err, want, out)
		}
	}
	has := func(want int64) {
		t.Helper()
		if got, err := db.DBSize(ctx).Result(); err != nil || got != want {
			t.Fatalf("%d keys, want %d: %v", got, want, err)
		}
	}
	from := "--from=redis://:" + sourcePassword + "@" + source
	write(t, tf.api, name, "a")
	cli(1, "the cluster has data", "--background", from)
	cli(0, `"canceled"`, "--cancel", "--json")
	has(1)
	must(t, db.Del(ctx, "a").Err())
	cli(1, "password", "--background", "--from=redis://:wrong@"+source)
	cli(0, "following", from)
	cli(0, `"canceled"`, "--cancel", "--json")
	has(0)

	// What a control plane leaves that dies between opening the cluster and storing that, with a cancel on top.
	cli(0, "following", from)
	resources, err := store.Open(ctx, h.etcd.Client(t), store.Options{})
	must(t, err)
	_, err = resources.ChangeImport(ctx, nil, "other", func(i *store.Import) (*wire.Event, error) {
		i.Order, i.Phase, i.InDoubt = i.Order+1, wire.ImportFailed, true
		return nil, nil
	})
	must(t, err)
	must(t, db.Do(ctx, "IMPORT", "END", "FORCE").Err())
	cli(1, "is switched", "--cancel")
	has(1001)

	name, db = "scanned", connectTo(t, tf.api, "scanned")
	cli(0, "copied", "--from=redis://barred:"+sourcePassword+"@"+source)
	cli(1, "stop the writers", "--switch")
	cli(0, "point your applications", "--switch", "--writers-stopped")
	write(t, tf.api, name, "a")
	has(1002)

	name, db = "file", connectTo(t, tf.api, "file")
	cli(1, "failed", "--background", from)
	cli(0, `"canceled"`, "--cancel", "--json")
	has(1)
}
