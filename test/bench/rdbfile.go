package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// loadBound bounds one load of a file, and one import.
const loadBound = 15 * time.Minute

// fileWord is a text of n bytes that does not compress.
func fileWord(i, j, n int) []byte {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	b := make([]byte, n)
	x := uint64(i*elements+j+1) * 0x9e3779b97f4a7c15
	for k := range b {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		b[k] = letters[x>>32&63]
	}
	return b
}

func writeRDB(path string, fill func(db *keyspace.DB, n int), n int) (int64, error) {
	ks := keyspace.New(keyspace.Config{})
	defer ks.Close()
	fill(ks.DB(0), n)
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	size, err := rdb.Save(f, ks, rdb.SaveOptions{CreatedAt: time.Now().Unix()})
	return size, errors.Join(err, f.Close())
}

// imported is the name of the snapshot that importFile makes.
const imported = "load"

// importFile makes a new cluster begin with a file.
func importFile(ctx context.Context, tb testenv.TB, bin string, etcd *stores.Etcd, store *stores.S3, file string) error {
	ctx, cancel := context.WithTimeout(ctx, loadBound)
	defer cancel()
	output, code, err := testenv.Run(ctx, testenv.Command{
		Name: "redoubt-import", Path: bin, Env: store.Env(), Forbid: testenv.RedoubtForbid,
		Args: append([]string{"snapshot", "import", file, "--name", imported, "--temp-dir", filepath.Dir(file)}, targetOf(tb, bin, etcd, store).ClusterFlags()...),
	})
	if err != nil || code != 0 {
		return errors.Join(fmt.Errorf("import: exit code %d\n%s", code, output), err)
	}
	return nil
}
