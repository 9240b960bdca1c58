package snapshot

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/aof"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// redisFile is the dump of a real redis-server with some data.
func redisFile(t *testing.T, requests ...string) string {
	t.Helper()
	server := testenv.StartRedis(t, "--dbfilename", "data.rdb")
	c := commandtest.Dial(t, server.Addr)
	for _, r := range append(requests, "SAVE") {
		if reply := c.Do(strings.Fields(r)...); reply[0] == '-' {
			t.Fatalf("%s: %s", r, reply)
		}
	}
	return filepath.Join(server.Dir(), "data.rdb")
}

func (w *world) importFiles(files ...string) (*Imported, error) {
	return w.repo.Import(w.ctx, ImportOptions{Name: "seed", Slots: "0-16383", Files: files})
}

// beginWith makes the imported data what the world's log begins with.
func (w *world) beginWith(in *Imported) {
	w.t.Helper()
	w.log.sealed, w.log.epoch = in.Sealed(time.Now()), ImportEpoch+1
	l, err := w.load()
	if err != nil {
		w.t.Fatal(err)
	}
	w.live = l.Keyspace
	w.apply = newReplayer(w.live)
	w.digest[l.Position.Seq] = w.live.Digest().String()
}

func TestImportAndGoOn(t *testing.T) {
	t.Parallel()
	first := redisFile(t, "SET a 1", "HSET h f v g w", "SELECT 3", "SET b 2 EX 10000", "SET gone 1 PX 1")
	second := redisFile(t, "SET c 3", "SET kept 1 EX 5000")
	w := newWorld(t)
	w.repo.now = func() time.Time { return time.Now().Add(time.Second) } // gone is past its expiry
	in, err := w.importFiles(first, second)
	if err != nil {
		t.Fatal(err)
	}
	part := in.Manifest.Shards[0]
	// Redis itself may have deleted the expired key before it saved.
	if part.Keys != 5 || part.Expires != 2 || part.Position.Seq != 1 || in.Expired > 1 {
		t.Errorf("%+v", in)
	}
	w.beginWith(in)
	if s, _ := w.live.DB(0).Lookup([]byte("c")); string(s.Str()) != "3" {
		t.Errorf("c is %q", s.Str())
	}
	if rec, err := w.recover(0); err != nil || rec.Position != part.Position || rec.EpochBase != ImportEpoch || rec.Keys != 5 {
		t.Errorf("recovered %+v, %v", rec, err)
	}

	w.writeRandom(testRand(3), 30)
	w.seal(20)
	w.goOn(w.mustLoad())
	w.create("later")
	w.mustLoad()
	if rec, err := w.recover(0); err != nil || rec.Snapshot != "later" {
		t.Errorf("recovered %+v, %v", rec, err)
	}
}

// A damaged snapshot of the import has no log that could stand in for it: the shard
// must not begin empty.
func TestDamagedImportIsNotAnEmptyShard(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	in, err := w.importFiles(redisFile(t, "SET a 1"))
	if err != nil {
		t.Fatal(err)
	}
	w.beginWith(in)
	w.writeRandom(testRand(4), 10)
	w.seal(6)
	w.change(in.Manifest.Shards[0].RDB.Key, flip(40))
	if l, err := w.load(); !errors.Is(err, s3segments.ErrMissing) {
		t.Errorf("%+v, %v", l, err)
	}
}

func TestImportRefuses(t *testing.T) {
	t.Parallel()
	good := redisFile(t, "SET a 1")
	same := redisFile(t, "SET a 2")
	cut := filepath.Join(t.TempDir(), "cut.rdb")
	b, err := os.ReadFile(good)
	if err == nil {
		err = os.WriteFile(cut, b[:len(b)-9], 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	for _, c := range []struct {
		name  string
		files []string
		want  error
		text  string
	}{
		{"no file", nil, nil, "no files"},
		{"absent", []string{"nowhere.rdb"}, os.ErrNotExist, "nowhere.rdb"},
		{"key in both", []string{good, same}, rdb.ErrDuplicate, `"a"`},
		{"empty", []string{os.DevNull}, aof.ErrIncomplete, "0 bytes"},
		{"cut off", []string{cut}, rdb.ErrCorrupt, "cut.rdb"},
	} {
		in, err := w.importFiles(c.files...)
		if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %+v, %v", c.name, in, err)
		}
	}
	w.repo.save = func(out io.Writer, _ *keyspace.Keyspace, o rdb.SaveOptions) (int64, error) {
		o.Sections = nil
		return rdb.Save(out, keyspace.New(keyspace.Config{}), o)
	}
	if _, err := w.importFiles(good); !errors.Is(err, ErrNotRestorable) {
		t.Errorf("a writer that loses data: %v", err)
	}
	if left := w.keys(""); len(left) != 0 {
		t.Errorf("refused imports left %q", left)
	}

	w.repo.save = rdb.Save
	if _, err := w.importFiles(good); err != nil {
		t.Fatal(err)
	}
	if _, err := w.importFiles(good); !errors.Is(err, ErrDataLeft) || !strings.Contains(err.Error(), "snapshot seed") {
		t.Errorf("over data: %v", err)
	}
}

func TestImportSaysWhichOptionItTakes(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	server := testenv.Redis8.Start(t, "--databases", "40")
	c := commandtest.Dial(t, server.Addr)
	for _, r := range []string{"VADD v VALUES 1 1 e", "SELECT 20", "SET a 1", "SELECT 30", "SET a 1", "SAVE"} {
		c.Do(strings.Fields(r)...)
	}
	w, o := newWorld(t), ImportOptions{Files: []string{server.Dir()}}
	for _, says := range []string{`vectorset (key "v" in database 0). Use --skip-unsupported`, "--databases 31"} {
		if _, err := w.repo.Import(w.ctx, o); !errors.Is(err, rdb.ErrUnsupported) || !strings.Contains(err.Error(), says) {
			t.Fatalf("%v, want %q", err, says)
		}
		o.SkipUnsupported = true
	}
	o.Databases = 31
	in, err := w.repo.Import(w.ctx, o)
	if err != nil || in.Manifest.Shards[0].Keys != 2 || !strings.Contains(strings.Join(in.Notes, ""), `vectorset: 1 key ("v")`) {
		t.Errorf("%+v, %v", in, err)
	}
}

// appendOnlyFolder is the folder of a real redis-server that logs its writes, with some
// in the base file and some after it. With appendfsync everysec a write may reach the file
// after its answer.
func appendOnlyFolder(t *testing.T) string {
	t.Helper()
	server := testenv.StartRedis(t, "--appendonly", "yes", "--appendfsync", "no", "--dbfilename", "data.rdb")
	c := commandtest.Dial(t, server.Addr)
	c.Do("SET", "a", "1")
	c.Do("HSET", "h", "f", "v")
	c.Do("BGREWRITEAOF")
	testenv.Eventually(t, testenv.Patience, "the rewrite", func(context.Context) error {
		if info := string(c.Do("INFO", "persistence")); !strings.Contains(info, "aof_rewrite_in_progress:0") || !strings.Contains(info, "aof_rewrite_scheduled:0") {
			return errors.New("not ended")
		}
		return nil
	})
	c.Do("SET", "b", "2")
	c.Do("DEL", "h")
	return server.Dir()
}

// What redis-server writes after its last base file is imported too, and is not left out
// without a word where only the base is given.
func TestImportAppendOnlyFiles(t *testing.T) {
	t.Parallel()
	dir := appendOnlyFolder(t)
	set := filepath.Join(dir, "appendonlydir")
	bases, err := filepath.Glob(filepath.Join(set, "*.base.rdb"))
	if err != nil || len(bases) != 1 {
		t.Fatal(bases, err)
	}
	alone := filepath.Join(t.TempDir(), "dump.rdb")
	if b, err := os.ReadFile(bases[0]); err != nil || os.WriteFile(alone, b, 0o600) != nil {
		t.Fatal(err)
	}
	for path, says := range map[string]string{bases[0]: "import the whole directory", alone: "later writes are in the other files"} {
		if _, err := newWorld(t).importFiles(path); !errors.Is(err, aof.ErrIncomplete) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", path, err, says)
		}
	}
	for _, path := range []string{dir, set} {
		w := newWorld(t)
		in, err := w.importFiles(path)
		if err != nil {
			t.Fatal(err)
		}
		w.beginWith(in)
		if _, ok := w.live.DB(0).Lookup([]byte("h")); ok || in.Manifest.Shards[0].Keys != 2 || in.Requests == 0 {
			t.Errorf("%s: %+v, h: %v", path, in, ok)
		}
	}
	// The set names all that there is: what is left of it is what is wanted.
	if err := os.WriteFile(alone+".manifest", []byte("file dump.rdb seq 1 type b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if in, err := newWorld(t).importFiles(alone); err != nil || in.Manifest.Shards[0].Keys != 2 {
		t.Errorf("a base with a manifest of its own: %+v, %v", in, err)
	}
}
