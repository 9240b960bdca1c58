package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// fileOf writes an RDB file without a checksum, with some records and then some more bytes.
func fileOf(t *testing.T, records, after string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, []byte("REDIS0010"+records+"\xff\x00\x00\x00\x00\x00\x00\x00\x00"+after), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Records for fileOf.
const (
	longExpired = "\xfc\x05\x00\x00\x00\x00\x00\x00\x00" // precedes a key
	inDB1       = "\xfe\x01"
)

func stringRecord(key string) string { return fmt.Sprintf("\x00%c%s\x01v", len(key), key) }

// dump writes the world's data as an RDB file.
func (w *world) dump() string {
	w.t.Helper()
	var file bytes.Buffer
	if _, err := rdb.Save(&file, w.live, rdb.SaveOptions{}); err != nil {
		w.t.Fatal(err)
	}
	path := filepath.Join(w.t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, file.Bytes(), 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// The keys of an RDB file never enter a keyspace, neither while it is read nor while the shards are written.
func TestImportKeepsKeysOutOfMemory(t *testing.T) {
	t.Parallel()
	const keys = 900
	source := newWorld(t)
	for i := range keys / 3 {
		source.write(fmt.Sprintf("0 SET s%d %0300d", i, i), fmt.Sprintf("1 HSET h%d f v", i), fmt.Sprintf("0 RPUSH l%d a b", i))
	}
	for _, shards := range []int{1, 3} {
		w := newWorld(t)
		w.repo.save = func(out io.Writer, ks *keyspace.Keyspace, o rdb.SaveOptions) (int64, error) {
			if ks.Len() > 0 {
				t.Errorf("%d keys are in memory while a shard is written", ks.Len())
			}
			return rdb.Save(out, ks, o)
		}
		in, err := w.repo.Import(w.ctx, ImportOptions{Shards: shards, Files: []string{source.dump()}, Progress: func(p Progress) {
			if p.Phase == PhaseSplit && p.TotalEntries > 0 {
				t.Errorf("%d keys are in memory once the file is read", p.TotalEntries)
			}
		}})
		if err != nil {
			t.Fatal(err)
		}

		var sum keyspace.Digest
		for n, slots := range slot.Split(shards) {
			ks := keyspace.New(keyspace.Config{})
			stored, err := w.store.Get(w.ctx, in.Manifest.Shards[n].RDB.Key)
			if err == nil {
				_, err = rdb.Load(bytes.NewReader(stored), ks, rdb.LoadOptions{Size: -1})
			}
			if err != nil {
				t.Fatal(err)
			}
			for db := range 2 {
				ks.DB(db).Stored().Each(func(key []byte, _ keyspace.Ref) bool {
					if at := slot.Of(key); at < slots.First || at > slots.Last {
						t.Errorf("shard %d of %d has the key %s", n, shards, key)
					}
					return true
				})
			}
			sum = sum.Plus(ks.Digest())
		}
		if sum != source.live.Digest() {
			t.Errorf("%d shards have other data than the file", shards)
		}
	}
}

func TestImportNamesADuplicateBeforeItStoresAnything(t *testing.T) {
	t.Parallel()
	a, b := stringRecord("a"), stringRecord("b")
	for name, c := range map[string]struct {
		files []string
		want  error
		text  string
	}{
		"in one file":        {[]string{a + b + a}, rdb.ErrCorrupt, `in the file twice (key "a" in database 0)`},
		"in two files":       {[]string{a + inDB1 + b, inDB1 + b}, rdb.ErrDuplicate, `(key "b" in database 1)`},
		"once expired":       {[]string{longExpired + a, a}, rdb.ErrDuplicate, `(key "a" in database 0)`},
		"in other databases": {[]string{a, inDB1 + a}, nil, ""},
	} {
		for _, shards := range []int{1, 3} {
			w, o := newWorld(t), ImportOptions{Shards: shards}
			for _, records := range c.files {
				o.Files = append(o.Files, fileOf(t, records, ""))
			}
			o.Progress = func(p Progress) {
				if p.Phase == PhaseWrite && c.want != nil {
					t.Errorf("%s: shard %d is written", name, p.Shard)
				}
			}
			_, err := w.repo.Import(w.ctx, o)
			if !errors.Is(err, c.want) || err != nil && !strings.Contains(err.Error(), c.text) {
				t.Errorf("%s, into %d shards: %v, want %v with %s", name, shards, err, c.want, c.text)
			}
		}
	}
}

// A file's name need not show that it is an append-only file. Its commands see all keys before them, also expired ones.
func TestImportRunsCommandsAfterAnRDBFile(t *testing.T) {
	t.Parallel()
	const commands = "*2\r\n$7\r\nPERSIST\r\n$4\r\nkept\r\n" + "*3\r\n$6\r\nRENAME\r\n$1\r\na\r\n$1\r\nb\r\n"
	file := fileOf(t, stringRecord("a")+stringRecord("b")+longExpired+stringRecord("kept")+longExpired+stringRecord("gone"), commands)
	for _, shards := range []int{1, 3} {
		w := newWorld(t)
		in, err := w.repo.Import(w.ctx, ImportOptions{Shards: shards, Files: []string{file}})
		if err != nil {
			t.Fatal(err)
		}
		keys := 0
		for _, part := range in.Manifest.Shards {
			keys += part.Keys
		}
		if keys != 2 || in.Expired != 1 || in.Requests != 2 {
			t.Errorf("into %d shards: %d keys, %+v", shards, keys, in)
		}
	}
}
