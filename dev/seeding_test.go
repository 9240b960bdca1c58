package dev

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// failedStart returns the error of a start that must fail.
func failedStart(t *testing.T, cfg Config) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	d, err := Start(ctx, cfg)
	if err == nil {
		t.Fatalf("it has started; close: %v", d.Close())
	}
	return err
}

// wantPlainStartRefused requires that a start without a source names the flag that has failed.
func wantPlainStartRefused(t *testing.T, dir, flag string) {
	t.Helper()
	if err := failedStart(t, Config{Dir: dir}); !strings.Contains(err.Error(), "the start with "+flag+" ") {
		t.Fatalf("a plain start after a failed %s: %v", flag, err)
	}
}

// takenPort returns a port on which the test listens.
func takenPort(t *testing.T) int {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln.Addr().(*net.TCPAddr).Port
}

func TestSeedingFromDirFails(t *testing.T) {
	t.Parallel()
	old := Config{Dir: t.TempDir(), EncryptionKeys: []string{keytest.File(t)}}
	must(t, client(t, start(t, old), 0).Set(t.Context(), "k", "v", 0).Err())

	cfg := Config{Dir: t.TempDir(), From: From{Dir: old.Dir}, S3Port: takenPort(t)}
	_ = failedStart(t, cfg) // before etcd runs
	wantPlainStartRefused(t, cfg.Dir, "--from-dir")
	cfg.S3Port, cfg.EncryptionKeys = 0, []string{keytest.File(t)}
	_ = failedStart(t, cfg) // with a wrong key
	wantPlainStartRefused(t, cfg.Dir, "--from-dir")

	cfg.EncryptionKeys, cfg.Port = old.EncryptionKeys, takenPort(t)
	_ = failedStart(t, cfg) // after the data is stored
	cfg.Port = 0
	d := start(t, cfg)
	eventuallyValue(t, client(t, d, 0), false, "k", "v")
	must(t, d.Close())

	// A copy into a directory with data is refused, and does not block it.
	_ = failedStart(t, cfg)
	cfg.From = From{}
	eventuallyValue(t, client(t, start(t, cfg), 0), false, "k", "v")
}

func TestSeedingFromFileFails(t *testing.T) {
	t.Parallel()
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "appendonly.aof")
	_ = failedStart(t, Config{Dir: dir, Port: takenPort(t)}) // etcd/ and s3/ exist, without data
	must(t, os.WriteFile(file, []byte("REDIS0011damaged"), 0o600))
	cfg := Config{Dir: dir, Import: []string{file}}
	_ = failedStart(t, cfg)
	wantPlainStartRefused(t, dir, "--import")

	// The data is complete once it is stored, even if that start then fails.
	must(t, os.WriteFile(file, []byte("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), 0o600))
	cfg.Port = takenPort(t)
	_ = failedStart(t, cfg)
	eventuallyValue(t, client(t, start(t, Config{Dir: dir}), 0), false, "k", "v")
}

func TestSeedingFromServerFails(t *testing.T) {
	t.Parallel()
	source := start(t, Config{Dir: t.TempDir(), RequirePass: "right"})
	cfg := Config{Dir: t.TempDir(), Follows: true}
	d := start(t, cfg)
	following := Following{Sources: []importer.Server{{Address: source.Endpoints().Nodes[0].Address, Password: "wrong"}}}
	if _, err := d.Follow(t.Context(), following, func(importer.Progress) {}); err == nil {
		t.Fatal("a wrong password was accepted")
	}
	must(t, d.Close())
	wantPlainStartRefused(t, cfg.Dir, "--from")
	if err := failedStart(t, Config{Dir: cfg.Dir}); !strings.Contains(err.Error(), "--cancel") {
		t.Errorf("the refusal does not say how to delete a partial copy: %v", err)
	}

	server := testenv.StartRedis(t, "--repl-diskless-sync-delay", "0")
	ctx, stop := context.WithTimeout(t.Context(), testenv.Patience)
	defer stop()
	d = start(t, cfg)
	_, _ = d.Follow(ctx, Following{Sources: []importer.Server{{Address: server.Addr}}}, func(p importer.Progress) {
		if p.Phase == importer.PhaseFollowing {
			stop()
		}
	})
	must(t, d.Close())
	start(t, Config{Dir: cfg.Dir})
}

func TestSeedingFromPrimaryFails(t *testing.T) {
	t.Parallel()
	east := Config{Dir: t.TempDir(), SegmentAge: 50 * time.Millisecond}
	must(t, client(t, start(t, east), 0).Set(t.Context(), "k", "v", 0).Err())
	west := Config{Dir: t.TempDir(), Pair: Pair{StandbyOf: east.Dir}, S3Port: takenPort(t)}
	_ = failedStart(t, west)
	wantPlainStartRefused(t, west.Dir, "--standby-of")

	west.S3Port, west.Port = 0, takenPort(t)
	_ = failedStart(t, west) // after the pairing, which the directory remembers
	eventuallyValue(t, client(t, start(t, Config{Dir: west.Dir}), 0), false, "k", "v")
}
