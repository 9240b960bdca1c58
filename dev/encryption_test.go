package dev

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// wantNotStored fails if a file in the directory of a stopped dev has the text.
func wantNotStored(t *testing.T, dir, text string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		if bytes.Contains(b, []byte(text)) {
			t.Errorf("%s has %q in clear text", path, text)
		}
		return err
	}))
}

func TestAddedKeyEncryptsWithoutTheDroppedReplica(t *testing.T) {
	t.Parallel()
	cfg := Config{Dir: t.TempDir(), Replicas: 1}
	d := start(t, cfg)
	must(t, client(t, d, 0).Set(t.Context(), "old", "public", 0).Err())
	testenv.Eventually(t, testenv.Patience, "the roster to have the replica", func(ctx context.Context) error {
		roster, err := etcdfence.Roster(ctx, d.shard(Shard))
		if !strings.Contains(roster, "dev-2") {
			return fmt.Errorf("%q, %v", roster, err)
		}
		return nil
	})
	must(t, d.Close())

	cfg.Replicas, cfg.EncryptionKeys = 0, []string{keytest.File(t)}
	d = start(t, cfg)
	must(t, client(t, d, 0).Set(t.Context(), "new", "confidential", 0).Err())
	must(t, d.Close())
	wantNotStored(t, cfg.Dir, "confidential")

	cfg.Replicas = 1
	replica := client(t, start(t, cfg), 1)
	eventuallyValue(t, replica, true, "old", "public")
	eventuallyValue(t, replica, true, "new", "confidential")
}

func TestAddedKeyIsRefusedUntilTheStandbyHasIt(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	east := Config{Dir: t.TempDir(), SegmentAge: 50 * time.Millisecond}
	primary := start(t, east)
	must(t, client(t, primary, 0).Set(t.Context(), "old", "public", 0).Err())
	west := Config{Dir: t.TempDir(), Pair: Pair{StandbyOf: east.Dir}}
	standby := start(t, west)
	testenv.Eventually(t, testenv.Patience, "the standby to report its node", func(ctx context.Context) error {
		own, _, err := pairstore.Published(ctx, primary.etcd.client, Cluster)
		var report *fitness.Report
		if own != nil {
			report, err = pairstore.PublishedReport(ctx, primary.etcd.client, Cluster, own, own.Peer)
		}
		if report == nil || len(report.Shards) == 0 || len(report.Shards[0].Nodes) == 0 {
			return fmt.Errorf("%+v, %v", report, err)
		}
		return nil
	})
	must(t, primary.Close())

	east.EncryptionKeys = []string{keytest.File(t)}
	if err := failedStart(t, east); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), "standby") {
		t.Fatalf("while the standby lacks the key: %v", err)
	}

	must(t, standby.Close())
	west.Pair, west.EncryptionKeys = Pair{}, east.EncryptionKeys
	standby = start(t, west)
	testenv.Eventually(t, testenv.Patience, "the primary to start", func(context.Context) (err error) {
		primary, err = Start(t.Context(), east)
		return err
	})
	defer primary.Close()
	must(t, client(t, primary, 0).Set(t.Context(), "new", "confidential", 0).Err())
	eventuallyValue(t, client(t, standby, 0), false, "new", "confidential")
	must(t, errors.Join(standby.Close(), primary.Close()))
	wantNotStored(t, east.Dir, "confidential")
}

func TestAddedKeyReportsClearSnapshots(t *testing.T) {
	t.Parallel()
	dir, file, keys := t.TempDir(), filepath.Join(t.TempDir(), "appendonly.aof"), []string{keytest.File(t)}
	must(t, os.WriteFile(file, []byte("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), 0o600))
	for _, step := range []struct {
		cfg  Config
		want string
	}{
		{Config{Dir: dir, Import: []string{file}}, "false []"},
		{Config{Dir: dir, EncryptionKeys: keys}, "true [import]"},
		{Config{Dir: dir, EncryptionKeys: keys}, "false [import]"},
		{Config{Dir: t.TempDir(), EncryptionKeys: keys, From: From{Dir: dir}}, "false []"},
	} {
		d := start(t, step.cfg)
		must(t, d.Close())
		found := d.ClearText()
		if got := fmt.Sprint(found.Log, found.Snapshots); got != step.want {
			t.Errorf("got %s, want %s", got, step.want)
		}
	}
}
