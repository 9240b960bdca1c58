package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// useKeys gives commands static credentials, and no other place to look for some.
func useKeys(t *testing.T, a stores.S3Access) {
	for _, v := range append(a.Env(), "AWS_EC2_METADATA_DISABLED=true") {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
}

func TestWhoUsesTheControlPlane(t *testing.T) {
	etcd, issuer := stores.StartEtcd(t, 1, stores.EtcdOptions{}), oidcstub.Start(t)
	useKeys(t, stores.S3Access{Region: "us-east-1", AccessKey: "none", SecretKey: "none"})
	record, file := filepath.Join(t.TempDir(), "audit"), filepath.Join(t.TempDir(), "token")
	admin := strings.TrimSpace(mustCLI(t, "token", "create", "--bootstrap", "--etcd", etcd.Endpoints()[0]))
	t.Setenv("REDOUBT_AUDIT_LOG", record)
	t.Setenv("REDOUBT_OIDC_FILE", issuer.File(`name: ci, subject: "job-*", role: operate, clusters: ["shop-*"]`))
	startControl(t, etcd)
	t.Setenv("REDOUBT_TOKEN", admin)
	fails := func(want string, args ...string) {
		t.Helper()
		if _, stderr, code := cli(t, args...); code == exit.OK || !strings.Contains(stderr, want) {
			t.Errorf("%q: %d %s", args, code, stderr)
		}
	}

	mustCLI(t, "token", "create", "--role", "read", "--clusters", "shop", "--expires-in", "0")
	if out := mustCLI(t, "token", "ls", "--json"); strings.Count(out, "expires") != 1 || strings.Index(out, "expires") > strings.Index(out, `"read"`) || !strings.Contains(out, "shop") {
		t.Errorf("tokens: %s", out)
	}
	fails("must name a cluster", "token", "create", "--role", "read", "--clusters", "")

	if err := os.WriteFile(file, []byte("\ufeff"+issuer.Token("job-1", nil)+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	mustCLI(t, "acl", "create", "shop-a", "--token-file", file)
	fails("scope is shop-*", "acl", "create", "bank", "--token-file", file)
	fails("one of", "acl", "ls", "--token-file", file, "--token", admin)
	issuer.AsGitHub("job-2")
	mustCLI(t, "acl", "delete", "shop-a", "--github-oidc-audience", oidcstub.Audience)
	fails("no identity", "acl", "ls", "--github-oidc-audience", "other")

	if _, err := etcd.Client(t).Put(t.Context(), "/redoubt-control/hosts/h", `{"id":"h","az":"a","memory":"16GiB","engines":["1.0.0"]}`); err != nil {
		t.Fatal(err)
	}
	mustCLI(t, "cluster", "create", "main", "--node-memory", "1GiB", "--acl-name", "open-access", "--num-replicas-per-shard", "0",
		"--kms-key-arn", keytest.File(t), "--encrypt-snapshots")
	mustCLI(t, "cluster", "rotate-ca", "main")
	mustCLI(t, "cluster", "rotate-ca", "main")

	testenv.Eventually(t, testenv.Patience, "all is in the audit log", func(context.Context) error {
		b, err := os.ReadFile(record)
		for _, want := range []string{`"token.bootstrap"`, `"tokens/` + token.IDOf(admin), `oidc:ci:job-1","address":"127.0.0.1:`, "oidc:ci:job-2", `"api.login"`,
			`"encrypt_snapshots":{"to":true}`, `"ca_generation":{"from":1,"to":2}`} {
			if !bytes.Contains(b, []byte(want)) {
				return fmt.Errorf("no %s in %s", want, b)
			}
		}
		return err
	})

	t.Run("control characters", func(t *testing.T) {
		mustCLI(t, "user", "create", "eve", "--authentication", "no-password-required", "--access-string", "on ~\x1b[2J\u009b\n~forged", "--tags", "a=\u202e")
		for _, args := range [][]string{{"user", "ls"}, {"user", "show", "eve"}, {"user", "ls", "--json"}, {"host", "show", "\x1b[2J\n~forged"}, {"status", "--dir", "\x1b[2J"}} {
			stdout, stderr, _ := cli(t, args...)
			if out := stdout + stderr; out != printable.Text(out) || strings.Contains(out, "\n~forged") || !strings.Contains(out, "1b[2J") {
				t.Errorf("%q prints %q", args, out)
			}
		}
	})
}

// A command that changes data says so itself, here in an object that nobody can delete.
func TestAuditUnderObjectLock(t *testing.T) {
	etcd, server := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t)
	useKeys(t, server.S3Access)
	c, bucket := server.Client(), aws.String("audit")
	request := server.BucketRequest(*bucket)
	request.ObjectLockEnabledForBucket = aws.Bool(true)
	if _, err := c.CreateBucket(t.Context(), request); err != nil {
		t.Fatal(err)
	}
	remove := func(store string) string {
		_, stderr, _ := cli(t, "snapshot", "rm", "nightly", "--cluster", "shop", "--etcd", etcd.Endpoints()[0], "--store", server.URL("data"),
			"--store-endpoint", server.Endpoint, "--store-path-style", "--audit-store", store, "--audit-lock-days", "2")
		return stderr
	}
	if said := remove(server.URL("audit")); !strings.Contains(said, "were not written") {
		t.Errorf("with a bucket that locks nothing: %s", said)
	}
	said := remove("s3://audit/prod")
	all, err := c.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: bucket, Prefix: aws.String("prod/shop/")})
	if err != nil || len(all.Contents) != 1 {
		t.Fatalf("%v, %v: %s", all, err, said)
	}
	key := all.Contents[0].Key
	o, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: bucket, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Body.Close()
	if b, _ := io.ReadAll(o.Body); !bytes.Contains(b, []byte(`"audit":"cli","outcome":"failed"`)) || !bytes.Contains(b, []byte(`"snapshot","rm","nightly"`)) {
		t.Errorf("%s has %s", *key, b)
	}
	lock, err := c.GetObjectRetention(t.Context(), &s3.GetObjectRetentionInput{Bucket: bucket, Key: key})
	if err != nil || lock.Retention.Mode != types.ObjectLockRetentionModeCompliance || time.Until(*lock.Retention.RetainUntilDate).Round(time.Hour) != 48*time.Hour {
		t.Errorf("its lock: %v, %v", lock, err)
	}
	if _, err := c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: bucket, Key: key, VersionId: o.VersionId}); err == nil {
		t.Error("it could be deleted")
	}
}
