package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/walcmd"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// folder opens the cluster's folder under a prefix of its bucket.
func (c *cluster) folder(t *testing.T, prefix string) *s3segments.Store {
	t.Helper()
	store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
		URL: "s3://shop-redoubt/" + prefix, Cluster: "shop", Endpoint: c.s3.URL(), PathStyle: true, AccessKey: testAccessKey, SecretKey: testSecretKey,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	return store
}

func TestVerifyNoticesVanishedSnapshots(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	_, _, stop := c.run(t)
	defer stop()
	release := c.holdSnapshotLock(t) // or the node would replace what is lost

	own := []string{"--config", c.config}
	bucket := []string{"--cluster", "shop", "--shard", "2", "--store-endpoint", c.s3.URL(), "--store-path-style", "--store"}
	ownWithoutEtcd := slices.Concat(bucket, []string{"s3://shop-redoubt/prod"})
	archive := slices.Concat(bucket, []string{"s3://shop-redoubt/archive"})
	archiveWithEtcd := slices.Concat(own, []string{"--store", "s3://shop-redoubt/archive"})
	expect := func(code int, line string, target []string, want string) string {
		t.Helper()
		stdout, stderr, got := cli(t, append(strings.Fields(line), target...)...)
		if got != code || !strings.Contains(stdout+stderr, want) {
			t.Fatalf("%s %v: exit code %d, want %d and %q:\n%s%s", line, target, got, code, want, stdout, stderr)
		}
		return stdout
	}
	write := func() {
		t.Helper()
		c.set(t, "k", "v")
		testenv.Eventually(t, testenv.Patience, "the write is sealed", func(context.Context) error {
			if l := readJSON[walcmd.Listing](t, "wal", "ls", "--config", c.config); l.Head.Entries > 0 {
				return fmt.Errorf("%+v", l.Head)
			}
			return nil
		})
	}
	lose := func(prefix, name string) {
		t.Helper()
		if err := c.folder(t, prefix).Delete(t.Context(), "snapshots/"+name+"/manifest.json", "snapshots/"+name+"/0002.rdb"); err != nil {
			t.Fatal(err)
		}
	}

	t.Log("a whole log needs no snapshot")
	write()
	expect(exit.OK, "snapshot verify", own, "There are no snapshots to verify")
	expect(exit.OK, "snapshot verify", ownWithoutEtcd, "There are no snapshots to verify")
	expect(exit.Failed, "snapshot verify --replay", own, "no snapshot to replay")

	t.Log("a copy has no log, and need not reach the cluster's")
	expect(exit.OK, "snapshot create --name old", own, "")
	expect(exit.OK, "snapshot copy old --to s3://shop-redoubt/archive --to-path-style --to-endpoint "+c.s3.URL(), own, "Copied")
	write()
	expect(exit.OK, "snapshot verify", archive, "old: ok")
	expect(exit.OK, "snapshot verify", archiveWithEtcd, "old: ok")
	expect(exit.OK, "snapshot ls", own, "can be restored to any moment")
	if listing := expect(exit.OK, "snapshot ls", archive, "has no log of shard 2"); strings.Contains(listing, "any moment") {
		t.Errorf("the listing of a copy:\n%s", listing)
	}

	t.Log("a log that was cleaned up needs its snapshot, and an older one is no substitute")
	expect(exit.OK, "snapshot create --name base", own, "")
	write()
	expect(exit.OK, "snapshot gc --keep-snapshots 1 --log-retention 0 --delete-named", own, "")
	expect(exit.OK, "snapshot verify", own, "base: ok")
	expect(exit.Failed, "snapshot verify --replay", own, "was not replayed")
	expect(exit.Failed, "snapshot verify base --replay --json", own, "was not replayed")
	lose("prod", "base")
	expect(exit.NotFound, "snapshot verify", own, "no snapshot has entries 1 to")
	expect(exit.NotFound, "snapshot verify --json", ownWithoutEtcd, "no snapshot has entries 1 to")
	expect(exit.OK, "snapshot copy old --to s3://shop-redoubt/prod --to-path-style --to-endpoint "+c.s3.URL(), archive, "Copied")
	expect(exit.NotFound, "snapshot verify", own, "no snapshot has entries 1 to")

	t.Log("a copy of which only other files are left")
	lose("archive", "old")
	if err := c.folder(t, "archive").Put(t.Context(), "snapshots/old/0002.rdb", []byte("left over"), s3segments.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	expect(exit.NotFound, "snapshot verify", archive, "has neither a snapshot nor a log")
	expect(exit.NotFound, "snapshot verify", archiveWithEtcd, "no snapshot has entries 1 to")

	t.Log("the node saves its memory, and a warning stays until it is acknowledged")
	awaitStatus := func(want, not string) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "status shows "+want, func(context.Context) error {
			if stdout, _, _ := cli(t, "status", "--config", c.config); !strings.Contains(stdout, want) || strings.Contains(stdout, not) {
				return errors.New(stdout)
			}
			return nil
		})
	}
	awaitStatus("LogGap", "Health: ok")
	expect(exit.NotFound, "verify --acknowledge-gap", own, "was not acknowledged")
	release()
	awaitStatus("LogGap", "LogIncomplete")
	expect(exit.Usage, "verify --acknowledge-gap --only memory", own, "omit --only memory")
	audit := filepath.Join(t.TempDir(), "audit")
	expect(exit.OK, "verify --acknowledge-gap --audit-log "+audit, own, "Acknowledged the gap in the log of shard 2")
	cli(t, "verify", "--only", "storage", "--audit-log", audit, "--config", c.config)
	if log, err := os.ReadFile(audit); strings.Count(string(log), "\n") != 1 || !strings.Contains(string(log), "--acknowledge-gap=true") {
		t.Errorf("the audit log should have only the acknowledgement: %s, %v", log, err)
	}
	awaitStatus("Health", "LogGap")
}

// holdSnapshotLock keeps the node from creating snapshots.
func (c *cluster) holdSnapshotLock(t *testing.T) (release func()) {
	t.Helper()
	lock, err := etcdfence.Open(c.etcd.Client(t), "shop", 2, etcdfence.Options{}).BecomeSnapshotter(t.Context(), "test")
	if err != nil {
		t.Fatal(err)
	}
	release = sync.OnceFunc(lock.Close)
	t.Cleanup(release)
	return release
}

// Until its first upload, a cluster is known only to etcd, and is healthy without a snapshot.
func TestVerifyAcceptsALogThatIsOnlyInEtcd(t *testing.T) {
	t.Parallel()
	c := newClusterWithoutEtcd(t)
	c.yaml = strings.Replace(c.yaml, "segment-age: 10ms", "segment-age: 1h", 1)
	c.newEtcd(t)
	_, _, stop := c.run(t)
	defer stop()

	c.set(t, "k", "v")
	mustCLI(t, "snapshot", "verify", "--config", c.config, "--store", "s3://shop-redoubt/empty")
}

func TestCommandsSayThatTheyWaitForTheBucket(t *testing.T) {
	testenv.Extended(t) // an attempt takes 10 s to time out
	t.Parallel()
	c := newCluster(t)
	mustCLI(t, "snapshot", "import", clitest.ConfFile(t, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"), "--name", "monday", "--config", c.config)
	frozen := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer frozen.Close()

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	outputs := map[string]*syncBuffer{}
	for _, line := range []string{
		"snapshot verify --store-endpoint", "snapshot verify monday --store-endpoint", "snapshot ls --store-endpoint", "wal verify --store-endpoint",
		"snapshot copy monday --to s3://shop-redoubt/archive --to-path-style --to-endpoint",
	} {
		stderr := &syncBuffer{}
		outputs[line] = stderr
		running.Go(func() {
			Run(ctx, append(strings.Fields(line), frozen.URL, "--config", c.config), &syncBuffer{}, stderr)
		})
	}

	for line, stderr := range outputs {
		testenv.Eventually(t, testenv.Patience, line, func(context.Context) error {
			if !strings.Contains(stderr.String(), "Still waiting for object storage: s3://shop-redoubt") {
				return fmt.Errorf("stderr is %q", stderr)
			}
			return nil
		})
	}
}

// A second request would double the wait for a bucket that does not answer.
func TestVerifyGivesUpAfterOneFailedRequest(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		http.Error(w, "<Error><Code>NoSuchBucket</Code></Error>", http.StatusNotFound)
	}))
	defer refusing.Close()

	_, stderr, code := cli(t, "snapshot", "verify", "monday", "--cluster", "shop", "--store", "s3://shop-redoubt/prod", "--store-endpoint", refusing.URL, "--store-path-style")
	if code == exit.OK || requests.Load() > s3segments.DefaultAttempts {
		t.Errorf("exit code %d after %d requests: %s", code, requests.Load(), stderr)
	}
}
