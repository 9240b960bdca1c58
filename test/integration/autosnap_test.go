package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// overwrite writes so many bytes of random values over so many keys of 1000 bytes each.
func overwrite(t *testing.T, addr string, bytes, keys int) {
	t.Helper()
	const size, batch = 1000, 500
	db := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: time.Minute, DisableIdentity: true})
	defer db.Close()
	noise := make([]byte, 16<<20) // nothing to compress
	rng := seeded(t, 0)
	for i := range noise {
		noise[i] = byte(rng.Uint32())
	}
	for left := bytes / size; left > 0; left -= batch {
		p := db.Pipeline()
		for range batch {
			at := rng.IntN(len(noise) - size)
			p.Set(t.Context(), "key:"+strconv.Itoa(rng.IntN(keys)), noise[at:at+size], 0)
		}
		if _, err := p.Exec(t.Context()); err != nil && !strings.HasPrefix(err.Error(), "LOGFULL") {
			t.Fatal(err)
		}
	}
}

func folderSize(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil { // removed meanwhile
			return nil
		}
		if info, err := d.Info(); err == nil && info.Sys().(*syscall.Stat_t).Blocks > 0 {
			size += 512 * info.Sys().(*syscall.Stat_t).Blocks
		}
		return nil
	})
	return size
}

// logAfterSnapshot is the size of the segments that a dev would replay after its newest snapshot.
func logAfterSnapshot(ctx context.Context, db *redis.Client, dir string) (size int64, err error) {
	info := db.InfoMap(ctx)
	executed, err1 := strconv.ParseUint(info.Item("Redoubt", "seq_executed"), 10, 64)
	since, err2 := strconv.ParseUint(info.Item("Persistence", "rdb_changes_since_last_save"), 10, 64)
	segments, err3 := os.ReadDir(filepath.Join(dir, "s3/redoubt/dev/shards/0000/segments"))
	for _, s := range segments {
		var first, last uint64
		if _, err := fmt.Sscanf(s.Name(), "%d-%d-", &first, &last); err == nil && last > executed-since {
			size += folderSize(filepath.Join(dir, "s3/redoubt/dev/shards/0000/segments", s.Name()))
		}
	}
	return size, errors.Join(info.Err(), err1, err2, err3)
}

// The log of a dev that is written to all the time neither fills the disk nor makes a restart slow.
// With REDOUBT_TEST_WHOLE=1 it is 5 GB over 200 MB of keys and the thresholds that everybody has.
func TestLogStaysShort(t *testing.T) {
	written, data, most := 200<<20, 8<<20, int64(150<<20)
	args := []string{"--auto-aof-rewrite-min-size", "8mb", "--log-retention-size", "80MiB", "--segment-size", "1MiB", "--segment-age", "1s"}
	if os.Getenv("REDOUBT_TEST_WHOLE") != "" {
		written, data, most, args = 5<<30, 200<<20, 2<<30, nil
	}
	p := cluster.NewDev(t, testenv.Redoubt(t), append(args, "--log-level", "info")...)
	dir := p.Dir
	counted := filepath.Join(dir, "s3") // what etcd takes is the same for little data
	if os.Getenv("REDOUBT_TEST_WHOLE") != "" {
		counted = dir
	}
	p.Env = []string{"TMPDIR=" + t.TempDir()}
	addr := p.Start().Addr
	if out, code := runRedoubt(t, nil, "snapshot", "create", "--dir", dir, "--name", "by-hand"); code != 0 {
		t.Fatal(out)
	}
	began := time.Now()
	overwrite(t, addr, written, data/1000)
	t.Logf("wrote %d MB in %v", written>>20, time.Since(began).Round(time.Millisecond))
	db := dial(addr)
	defer db.Close()
	testenv.Eventually(t, testenv.Patience, "the folder to be small", func(ctx context.Context) error {
		if size := folderSize(counted); size > most {
			// The log between the two newest snapshots stays. It is long if the newer one was short of CPU time,
			// and only further writes bring the next one.
			if since, err := logAfterSnapshot(ctx, db, dir); err == nil && since < 2*int64(data) {
				overwrite(t, addr, data, data/1000)
			}
			return fmt.Errorf("it has %d MB: s3 %d, etcd %d", size>>20, folderSize(filepath.Join(dir, "s3"))>>20, folderSize(filepath.Join(dir, "etcd"))>>20)
		}
		info, err := db.Info(ctx, "persistence").Result()
		if err == nil && !strings.Contains(info, "rdb_last_bgsave_status:ok") {
			err = fmt.Errorf("%s", info)
		}
		return err
	})
	testenv.Eventually(t, testenv.Patience, "a restart to have little log to replay", func(ctx context.Context) error {
		size, err := logAfterSnapshot(ctx, db, dir)
		if err == nil && size > 3*int64(data) {
			err = fmt.Errorf("it has %d MB for %d MB of data", size>>20, data>>20)
		}
		return err
	})
	t.Logf("the folder has %d MB, %v after the first write", folderSize(counted)>>20, time.Since(began).Round(time.Second))
	digest := db.Do(t.Context(), "DBSIZE").String()
	p.Kill()
	began = time.Now()
	p.Start()
	t.Logf("it served %v after it was started", time.Since(began).Round(time.Millisecond))
	if got := db.Do(t.Context(), "DBSIZE").String(); got != digest {
		t.Errorf("%s keys after the restart, %s before", got, digest)
	}
	out, code := runRedoubt(t, nil, "snapshot", "ls", "--dir", dir)
	if code != 0 || !strings.Contains(out, "by-hand") || strings.Count(out, "automatic-0000-") < 1 {
		t.Errorf("exit %d, want the snapshot made by hand and automatic ones:\n%s", code, out)
	}
	for _, check := range [][]string{{"wal", "verify"}, {"snapshot", "verify"}, {"snapshot", "gc"}} {
		if out, code := runRedoubt(t, nil, append(check, "--dir", dir)...); code != 0 {
			t.Errorf("%v: exit %d\n%s", check, code, out)
		}
	}
}

// The process that makes a snapshot for a node publishes nothing once the node's place is another's, and
// what one leaves that is killed goes with the next.
func TestAutomaticSnapshotKilledAndReplaced(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	d, addr := startDev(t, "--auto-aof-rewrite-percentage", "0")
	dir, temp := d.Dir, t.TempDir()
	overwrite(t, addr, 30<<20, 30_000)
	e, err := dev.ReadEndpoints(dir)
	must(t, err)
	cli, err := clientv3.New(clientv3.Config{Endpoints: e.Etcd})
	must(t, err)
	defer cli.Close()
	put, err := cli.Put(t.Context(), "/place", "")
	must(t, err)

	begin := func(place string) (cmd *exec.Cmd, out *bytes.Buffer) {
		out = &bytes.Buffer{}
		cmd = exec.Command(testenv.Redoubt(t), "snapshot", "automatic", "--dir", dir)
		cmd.Env, cmd.Stdout, cmd.Stderr = testenv.Env("REDOUBT_LEADER="+place, "TMPDIR="+temp), out, out
		in, err := cmd.StdinPipe()
		must(t, err)
		t.Cleanup(func() { in.Close() })
		must(t, cmd.Start())
		return cmd, out
	}
	names := func() string {
		out, code := runRedoubt(t, nil, "snapshot", "ls", "--dir", dir)
		if code != 0 {
			t.Fatal(out)
		}
		return out
	}
	files := func() []string {
		found, err := filepath.Glob(filepath.Join(temp, "redoubt-snapshot-*", "*.rdb"))
		must(t, err)
		return found
	}

	replaced, out := begin("/place@1")
	if err := replaced.Wait(); err == nil || !strings.Contains(out.String(), "another node") || strings.Contains(names(), "automatic-") {
		t.Errorf("one that was replaced: %v, %s\n%s", err, out, names())
	}
	mine := fmt.Sprintf("/place@%d", put.Header.Revision)
	killed, _ := begin(mine)
	testenv.Eventually(t, testenv.Patience, "it writes its file", func(context.Context) error {
		if len(files()) == 0 {
			return errors.New("it does not")
		}
		return nil
	})
	score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", killed.Process.Pid))
	if err != nil || strings.TrimSpace(string(score)) != "1000" {
		t.Errorf("the kernel ends it by %s, %v", score, err)
	}
	must(t, killed.Process.Kill())
	if err := killed.Wait(); err == nil || len(files()) == 0 {
		t.Fatalf("it was not killed in the middle: %v, left %v", err, files())
	}
	next, out := begin(mine)
	if err := next.Wait(); err != nil {
		t.Errorf("the next one: %v, %s", err, out)
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 || strings.Count(names(), "automatic-") != 1 {
		t.Errorf("left behind: %v, %v\n%s", left, err, names())
	}
}
