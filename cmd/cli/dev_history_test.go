package cli

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// memoryDBShop is written for aws_memorydb_*, but for the names of the resources and node_memory.
const memoryDBShop = `
terraform {
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}
provider "redoubt" {
  default_tags { tags = { team = "web" } }
}
resource "redoubt_parameter_group" "shop" {
  name   = "shop"
  family = "memorydb_redis7"
  dynamic "parameter" {
    for_each = { activerehashing = "yes", client-output-buffer-limit-pubsub-soft-seconds = 77, log-retention = "7d", replica-fresh-reads = "yes" }
    content {
      name  = parameter.key
      value = parameter.value
    }
  }
}`

func laptopCluster(name, arguments string) string {
	return fmt.Sprintf(`resource "redoubt_cluster" %[1]q {
  name                   = %[1]q
  engine_version         = "7.1"
  node_type              = "db.t4g.small"
  node_memory            = "128MiB"
  acl_name               = "open-access"
  parameter_group_name   = redoubt_parameter_group.shop.id
  num_replicas_per_shard = 0
  tls_enabled            = false
  %s
}`, name, arguments)
}

// apiLines follows a streamed answer, and returns what waits for the next line with a text.
func (p *paste) apiLines(path string) (await func(text string) string) {
	t := p.t
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.run(`cat "$REDOUBT_API_CA"`)))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.run(`printf %s "$REDOUBT_API"`)+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+p.run(`printf %s "$REDOUBT_TOKEN"`))
	resp, err := (&http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	lines := bufio.NewScanner(resp.Body)
	return func(text string) string {
		t.Helper()
		var last string
		for lines.Scan() {
			if last = lines.Text(); strings.Contains(last, text) {
				return last
			}
		}
		t.Fatalf("%s ends without %s: %s, %v", path, text, last, lines.Err())
		return ""
	}
}

// TestPastOfAManagedCluster: a key of an encrypted cluster is deleted by mistake. The API shows that,
// and Terraform and the command line each begin a cluster just before it.
func TestPastOfAManagedCluster(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	l, ctx, key := startLaptop(t), t.Context(), keytest.File(t)
	p := l.shell()
	p.before = l.pasted("with these in the environment:\n", "/token')\n")
	p.write("main.tf", memoryDBShop)
	p.write("shop.tf", laptopCluster("shop", fmt.Sprintf("kms_key_arn = %q\nencrypt_snapshots = true", key)))
	clitest.WantContains(t, "apply", p.run("terraform init && exec terraform apply -auto-approve -no-color"), "2 added", "Parameters without effect")

	shop := l.primary("shop")
	clitest.WantContains(t, "settings", fmt.Sprint(shop.ConfigGet(ctx, "*").Val()), "8388608 77", "log-retention:7d", "replica-fresh-reads:yes")
	await := p.apiLines("/v1/clusters/shop/changes?match=order&values=true")
	if err := shop.Set(ctx, "order", "paid", 0).Err(); err != nil {
		t.Fatal(err)
	}
	var set struct{ Seq json.Number }
	if err := json.Unmarshal([]byte(await(`"value":"paid"`)), &set); err != nil {
		t.Fatal(err)
	}
	before := time.Now().Add(time.Millisecond)
	time.Sleep(time.Until(before.Add(2 * time.Millisecond))) // the log counts in milliseconds
	if err := shop.Del(ctx, "order").Err(); err != nil {
		t.Fatal(err)
	}
	await(`["DEL","order"]`)

	restore := func(at string) {
		p.write("copy.tf", laptopCluster("copy", fmt.Sprintf("restore_from = \"shop\"\nrestore_at = %q", at)))
	}
	restore("-2d")
	clitest.WantContains(t, "plan", p.run("! terraform plan -no-color"), "can be restored to any moment from")
	restore(before.In(time.FixedZone("", 3600)).Format(time.RFC3339Nano))
	p.applies("1 added, 0 changed", "")
	paid := func(cluster string) {
		t.Helper()
		if got, err := l.primary(cluster).Get(ctx, "order").Result(); got != "paid" {
			t.Errorf("%s has %q, %v", cluster, got, err)
		}
	}
	paid("copy")
	clitest.WantContains(t, "the copy", l.cli("cluster", "show", "copy"), key, "team=web", before.UTC().Format(time.RFC3339Nano))
	clitest.WantContains(t, "the source", l.cli("cluster", "show", "shop"), "until now (log-retention 7d)")
	source := l.ready().StoreConfig()
	source.Cluster = "shop"
	objects, err := s3segments.OpenStore(ctx, source)
	if err != nil {
		t.Fatal(err)
	}
	defer objects.Close()
	left := objects.List(ctx, "snapshots/", func(o s3segments.ObjectInfo) error { return fmt.Errorf("%s is left", o.Key) })
	if left != nil || shop.Exists(ctx, "order").Val() != 0 {
		t.Errorf("the source is not as it was: %v", left)
	}
	l.cli("cluster", "delete", "copy", "--wait") // for its ports

	create := []string{"cluster", "create", "second", "--restore-from", "shop", "--num-replicas-per-shard", "0", "--wait"}
	for flag, want := range map[string]string{"--at=2999-01-01": "until now", "--at=-1h": "until now", "--at-seq=9999": "entries 1 to", "--at=": "cannot be"} {
		if _, stderr, code := cli(t, append(create, flag, "--dir", l.dir)...); code == exit.OK || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, %s", flag, code, stderr)
		}
	}
	l.cli(append(create, "--at-seq", set.Seq.String(), "--kms-key-arn", keytest.File(t))...)
	paid("second")
}
