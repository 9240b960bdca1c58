package backup_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestPermanentFailureIsRecognizedWithoutItsMessage(t *testing.T) {
	b, ctx := newBench(t), t.Context() // not parallel: a concurrent fork would keep the script busy
	must(t, b.initialize("shop"))
	c := b.config
	c.Program = filepath.Join(t.TempDir(), "silent")
	must(t, os.WriteFile(c.Program, []byte("#!/bin/sh\nexec '"+b.config.Program+"' \"$@\" 2>/dev/null\n"), 0o700))

	c.Store.Cluster = "shop"
	store, err := s3segments.OpenStore(ctx, c.Store)
	must(t, err)
	defer store.Close()
	must(t, store.Put(ctx, "snapshots/half/0000.rdb", []byte("half"), s3segments.PutOptions{}))
	if _, err := backup.New(c).Create(ctx, "shop", "half", noProgress); !errors.Is(err, reconcile.ErrPermanent) {
		t.Errorf("a name that is taken would be retried: %v", err)
	}
}
