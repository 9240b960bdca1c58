package etcdhash_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestFlippedBitOnAMembersDiskIsFound(t *testing.T) {
	const members = 3
	etcd := stores.StartEtcd(t, members, stores.EtcdOptions{})
	client := etcd.Client(t)
	expect := func(want error) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "the comparison", func(ctx context.Context) error {
			if got := etcdhash.Compare(ctx, client, etcd.Endpoints()); !errors.Is(got, want) {
				return fmt.Errorf("got %v, want %v", got, want)
			}
			return nil
		})
	}
	first := etcd.Client(t, etcd.Endpoints()[0])
	testenv.Eventually(t, testenv.Patience, "the first member's database file has the value", func(ctx context.Context) error {
		_, err := first.Put(ctx, "key", "value-0")
		if err == nil {
			_, err = first.Defragment(ctx, etcd.Endpoints()[0])
		}
		return err
	})
	expect(nil)

	for i := range members {
		etcd.Kill(i)
	}
	saved := etcd.SaveData()
	files, err := filepath.Glob(filepath.Join(saved, "*", "member", "snap", "db"))
	if len(files) != members {
		t.Fatalf("database files %v: %v", files, err)
	}
	db, err := os.ReadFile(files[0])
	if err == nil {
		err = os.WriteFile(files[0], bytes.ReplaceAll(db, []byte("value-0"), []byte("value-1")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	etcd.PutBack(saved)
	for i := range members {
		etcd.Restart(i)
	}
	expect(etcdhash.ErrDiffer)
}
