//go:build stores

package s3servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/test/buckets"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The operator campaigns start with a key, and cover three servers and a standby.
func TestServerWithAnIdentity(t *testing.T) {
	for _, service := range []storeurl.Service{storeurl.Google, storeurl.Azure} {
		t.Run(string(service), func(t *testing.T) {
			b, m := buckets.Start(t, service, nil), cluster.NewMachine(t, "a", testenv.Redoubt(t))
			args := m.InitArgsOn(b)
			m.AddEnv(b.IdentityEnv()...)
			m.Start(args...).AwaitReady()
			t.Log(m.Run(0, "store", "check"))
			m.Run(0, "server", "set", "--audit-store", b.URL("audit"))

			store, err := s3segments.OpenStore(t.Context(), b.Config(""))
			must(t, err)
			defer store.Close()
			const oneKey = "REDIS0009\xfe\x00\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"
			must(t, store.Put(t.Context(), "old/dump.rdb", []byte(oneKey), s3segments.PutOptions{}))
			create := strings.Fields("cluster create shop --num-replicas-per-shard 0 --node-memory 256MiB --wait --snapshot-uris")
			if out, code := cluster.Run(t, m.Command(append(create, b.URL("missing.rdb"))...)); code == 0 || !strings.Contains(out, "does not exist") {
				t.Errorf("with a missing file: %s", out)
			}
			m.Run(0, "cluster", "delete", "shop", "--wait") // a failed creation keeps the name
			m.Run(0, append(create, b.URL("old/dump.rdb"), "--acl-name", "shop")...)
			if dump := m.Run(0, "snapshot", "create", "--cluster", "shop", "--name", "first", "--json"); !strings.Contains(dump, `"keys": 1`) {
				t.Errorf("the cluster lacks the file's key: %s", dump)
			}
			testenv.Eventually(t, cluster.Patience, "audit events are stored", func(ctx context.Context) error {
				var size int64
				if err := store.List(ctx, "audit/", func(o s3segments.ObjectInfo) error { size += o.Size; return nil }); size == 0 {
					return fmt.Errorf("there are none: %v", err)
				}
				return nil
			})

			report, _ := cluster.Run(t, m.Command("doctor"))
			t.Log(report)
			for _, out := range []string{report, m.Log()} { // Azurite's account is not zone-redundant
				if strings.Contains(out, "objects in one zone") != (service == storeurl.Azure) {
					t.Errorf("want a warning only on Azure:\n%s", out)
				}
			}
			changeToKeysAndBack(t, b, m)
		})
	}
}

// changeToKeysAndBack shows by a snapshot that the control plane reaches the bucket without the previous credentials.
func changeToKeysAndBack(t *testing.T, b *buckets.Bucket, m *cluster.Machine) {
	second := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(second, []byte(b.Keys[1]), 0o600))
	restore := b.Revoke(1)
	if out := m.Run(1, "server", "set", "--access-keys", second); !strings.Contains(out, "the bucket cannot be read") {
		t.Errorf("with a revoked key: %s", out)
	}
	if out := m.Run(1, "server", "set", "--store-encryption", "AES256"); !strings.Contains(out, "no options for server-side encryption") {
		t.Errorf("with an option of S3: %s", out)
	}
	restore()
	t.Log(m.Run(0, "server", "set", "--access-keys", b.KeyFile))
	for previous, next := range []string{second, "none"} {
		t.Log(m.Run(0, "server", "set", "--access-keys", next))
		b.Revoke(previous)
		m.Run(0, "snapshot", "create", fmt.Sprint("after-", previous), "--cluster", "shop")
	}
}
