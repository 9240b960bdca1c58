package cli

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// storedInDev are those of the texts that a file of a stopped dev's etcd or S3 has.
func storedInDev(t *testing.T, dir string, texts ...string) (found []string) {
	t.Helper()
	for _, part := range []string{"etcd", "s3"} {
		if err := filepath.WalkDir(filepath.Join(dir, part), func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			b, err := os.ReadFile(path)
			for _, text := range texts {
				if !slices.Contains(found, text) && bytes.Contains(b, []byte(text)) {
					found = append(found, text)
				}
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	return found
}

func TestDevEncryptsWithAKeyFile(t *testing.T) {
	dump, key := redisDump(t), strings.TrimPrefix(keytest.File(t), "file:")
	dir := t.TempDir()
	t.Chdir(filepath.Dir(key))
	d := startDev(t, dev.Config{
		Dir: dir, Import: []string{dump}, SegmentAge: 10 * time.Millisecond, EncryptionKeys: []string{"file:" + filepath.Base(key)},
	})
	t.Chdir(dir) // commands find the key from anywhere
	fillDev(t, d)
	awaitSealed(t, dir)
	clitest.WantContains(t, "wal cat", mustCLI(t, "wal", "cat", "--dir", dir), "hello world")
	mustCLI(t, "snapshot", "create", "--dir", dir)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if found := storedInDev(t, dir, "hello world", "from redis", "dev-1"); !slices.Equal(found, []string{"dev-1"}) {
		t.Errorf("in the files are %q, want the node's name alone", found)
	}

	for flag, want := range map[string]string{
		"--replicas=1": "--encryption-key", "--encrypt-snapshots": "needs --encryption-key", "--encryption-key=file:none": "no such file",
	} {
		if _, stderr, code := cli(t, "dev", "--dir", dir, "--port", "0", "--s3-port", "0", "--api-port", "0", flag); code == exit.OK || !strings.Contains(stderr, want) {
			t.Errorf("with only %s: exit code %d, %s", flag, code, stderr)
		}
	}

	if err := os.RemoveAll(filepath.Join(dir, "etcd")); err != nil {
		t.Fatal(err)
	}
	d = startDev(t, dev.Config{Dir: dir, Recover: true, EncryptionKeys: []string{"file:" + key}})
	if got, err := client(t, d.Endpoints().Nodes[0].Address).Get(t.Context(), "greeting").Result(); got != "hello world" {
		t.Errorf("after a recovery: %q, %v", got, err)
	}
}

// Further clusters get the key too. Their processes go to KMS as the user, and to S3 as the dev.
func TestDevEncryptsClustersWithKMS(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	kms := kmsstub.Start(t)
	to, err := url.Parse(kms.URL)
	if err != nil {
		t.Fatal(err)
	}
	front := httptest.NewServer(&httputil.ReverseProxy{Transport: &http.Transport{DisableKeepAlives: true}, Rewrite: func(r *httputil.ProxyRequest) {
		if by := r.In.Header.Get("Authorization"); !strings.Contains(by, "Credential=other/") {
			t.Errorf("KMS is asked by %s", by)
		}
		r.SetURL(to)
	}})
	t.Cleanup(front.Close)
	l := startLaptopWith(t, []string{"AWS_ENDPOINT_URL_KMS=" + front.URL, "AWS_EC2_METADATA_DISABLED=true"}, "--encryption-key", "awskms:"+kms.NewKey())
	create := []string{"cluster", "create", "--node-memory", "64MiB", "--acl-name", "open-access", "--num-replicas-per-shard", "0", "--wait"}
	l.cli(append(create, "with-tls")...)
	if out := l.cli("cluster", "show", "with-tls", "--json"); !strings.Contains(out, `"encrypt_snapshots": true`) {
		t.Errorf("the key does not imply encrypted snapshots: %s", out)
	}
	l.cli(append(create, "shop", "--tls-enabled=false", "--encrypt-snapshots=false", "--set", "module-dialect=valkey,timeout=500")...)
	if err := l.primary("shop").Set(t.Context(), "k", "hello world", 0).Err(); err != nil {
		t.Fatal(err)
	}
	l.cli("cluster", "delete", "with-tls", "--final-snapshot-name", "last", "--wait")

	// The final snapshot that the control plane takes unasked is encrypted, and restores the data with its parameters.
	final := regexp.MustCompile(`shop-final-\w+`).FindString(l.cli("cluster", "delete", "shop", "--wait"))
	l.cli(append(create, "copy", "--tls-enabled=false", "--encrypt-snapshots", "--snapshot-name", final, "--unset", "timeout")...)
	l.cli("snapshot", "create", "of-copy", "--cluster", "copy")
	if got, err := l.primary("copy").Get(t.Context(), "k").Result(); got != "hello world" {
		t.Errorf("from the final snapshot: %q, %v", got, err)
	}
	if out := l.cli("cluster", "show", "copy", "--json"); !strings.Contains(out, `"module-dialect": "valkey"`) || strings.Contains(out, `"timeout"`) {
		t.Errorf("the restored cluster's parameters: %s", out)
	}
	if code := l.proc.Terminate(testenv.Patience); code != 0 {
		t.Fatalf("exit code %d\n%s", code, l.proc.Log())
	}
	if found := storedInDev(t, l.dir, "hello world", "PRIVATE KEY", "CERTIFICATE"); !slices.Equal(found, []string{"CERTIFICATE"}) {
		t.Errorf("in the files are %q, want certificates alone", found)
	}
	if events, err := os.ReadFile(filepath.Join(l.dir, "audit.jsonl")); err != nil || !bytes.Contains(events, []byte("shop")) {
		t.Errorf("the audit log: %s, %v", events, err)
	}
}

func TestRunningNodesAreSavedWhenTheKeyIsGone(t *testing.T) {
	t.Parallel()
	dir, key := t.TempDir(), keytest.File(t)
	fillDev(t, startDev(t, dev.Config{Dir: dir, EncryptionKeys: []string{key}, EncryptSnapshots: true}))
	if err := os.Remove(strings.TrimPrefix(key, "file:")); err != nil {
		t.Fatal(err)
	}
	const without = "--encryption-key= --encrypt-snapshots=false"
	save := []string{"snapshot", "create", "--dir", dir, "--name", "saved", "--from-node", "dev-1"}
	_, stderr, _ := cli(t, save...)
	clitest.WantContains(t, "without the key", stderr, without)
	mustCLI(t, append(save, strings.Fields(without)...)...)
	if b, err := os.ReadFile(filepath.Join(dir, "s3/redoubt/dev/snapshots/saved/0000.rdb")); !bytes.Contains(b, []byte("hello world")) {
		t.Errorf("the data is not in the snapshot: %v", err)
	}
}

// No node says that snapshots are encrypted, as when all are down, but the cluster's spec does.
func TestDirectSnapshotIsEncryptedAsTheSpecSays(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := startDev(t, dev.Config{Dir: dir, EncryptionKeys: []string{keytest.File(t)}, PlainSnapshots: true})
	fillDev(t, d)
	etcd, err := clientv3.New(clientv3.Config{Endpoints: d.Endpoints().Etcd})
	if err != nil {
		t.Fatal(err)
	}
	_, err = etcd.Do(t.Context(), store.PutCluster(&wire.Resource[spec.Cluster]{Spec: spec.Cluster{Name: dev.Cluster, EncryptSnapshots: true}}))
	mustCLI(t, "snapshot", "create", "--dir", dir)
	if err := errors.Join(err, etcd.Close(), d.Close()); err != nil {
		t.Fatal(err)
	}
	if found := storedInDev(t, dir, "hello world"); len(found) > 0 {
		t.Error("the snapshot is in plain text")
	}
}

func TestDevKeepsPlainSnapshotsIfAsked(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	l := startLaptopWith(t, nil, "--encryption-key", keytest.File(t), "--encrypt-snapshots=false")
	if l.ready().EncryptSnapshots {
		t.Error("the key has overridden --encrypt-snapshots=false")
	}
}

// Without replicas, the node is replaced by one with the key, which must not wait for its predecessor.
func TestKeyAddedToAManagedClusterIsInUseWhenTheUpdateEnds(t *testing.T) {
	l := startLaptopWith(t, nil)
	l.cli("cluster", "create", "app", "--node-memory", "64MiB", "--acl-name", "open-access", "--num-replicas-per-shard", "0", "--tls-enabled=false", "--wait")
	l.cli("cluster", "update", "app", "--kms-key-arn", keytest.File(t), "--wait")
	if info, err := l.primary("app").Info(t.Context(), "everything").Result(); !strings.Contains(info, "encryption_data_key:1") {
		t.Errorf("the log is not encrypted: %v\n%s", err, info)
	}
	if out := l.cli("cluster", "show", "app", "--json"); !strings.Contains(out, `"encrypt_snapshots": true`) {
		t.Errorf("the key does not imply encrypted snapshots: %s", out)
	}
}
