package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// The engine version and the counts follow the keys, whether those are replayed, copied or deleted.
func TestMergeDescribesDataAsANodeDoes(t *testing.T) {
	t.Parallel()
	for _, special := range [][]string{
		{"1 JSON.SET k $ [1]"},
		{"1 HSET k f v", "1 HPEXPIREAT k 4102444800000 FIELDS 1 f"},
		{"1 XADD k 1-1 f v", "1 XIDMPRECORD k p i 1-1"},
		{"1 SET k v PXAT 5"},
	} {
		w := newWorld(t)
		for i, unit := range [][]string{special, {"0 SET other 1"}, {"1 DEL k"}} {
			w.write(unit...)
			got := w.create(fmt.Sprint("s", i)).Shards[0]
			want, err := WriteMemory(io.Discard, w.live, wal.Position(got.Position), level.First, got.EntryTime, time.Now(), func() bool { return true })
			want.Slots, want.RDB, want.HasJSON = got.Slots, got.RDB, w.live.HasJSON()
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%v, snapshot %d:\n%+v, want\n%+v (%v)", special, i, got, want, err)
			}
		}
	}
}

func TestMergeSkipsADamagedBase(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*world, *Shard){
		"file":    func(w *world, s *Shard) { w.change(s.RDB.Key, flip(-20)) },
		"digest":  func(w *world, s *Shard) { s.Digest = w.digest[10] },
		"expires": func(_ *world, s *Shard) { s.Expires++ },
	} {
		t.Run(name, func(t *testing.T) {
			w := randomWorld(t, 40, 20)
			m := w.create("damaged")
			damage(w, &m.Shards[0])
			manifest, _ := m.encode()
			w.put(manifestKey(m.Name), manifest)
			w.write("0 SET a 1")
			if got := w.create("next").Shards[0].Digest; got != w.live.Digest().String() || !strings.Contains(w.logged.String(), "unusable snapshot") {
				t.Errorf("digest %s, want %v; logged: %s", got, w.live.Digest(), w.logged)
			}
		})
	}
}

func TestMergeOfEncryptedSnapshots(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.encrypting(keytest.File(t))
	if err := w.repo.o.Keys.Shard(0).Advance(w.ctx, 0); err != nil {
		t.Fatal(err)
	}
	for i := range uint64(3) {
		w.writeRandom(testRand(i), 60)
		m := w.create(fmt.Sprint("s", i))
		if _, err := w.repo.Verify(w.ctx, m.Name, VerifyOptions{Replay: true, Heads: map[int]Head{0: w.log}}); err != nil || w.logged.Len() > 0 {
			t.Fatalf("%v; logged: %s", err, w.logged)
		}
	}
}

func TestFullDiskFallsBackToMemory(t *testing.T) {
	t.Parallel()
	w := randomWorld(t, 40, 20)
	w.repo.save = func(out io.Writer, ks *keyspace.Keyspace, o rdb.SaveOptions) (int64, error) {
		if len(o.Sections) > 0 {
			return 0, syscall.ENOSPC
		}
		return rdb.Save(out, ks, o)
	}
	if got := w.create("s").Shards[0].Digest; got != w.live.Digest().String() || !strings.Contains(w.logged.String(), "disk space") {
		t.Errorf("digest %s, want %v; logged: %s", got, w.live.Digest(), w.logged)
	}
}

func TestLinkedKeysTakeOnlyFreeMemory(t *testing.T) {
	t.Parallel()
	for _, free := range []int64{0, 1 << 30} {
		w := newWorld(t)
		w.repo.freeMemory = func() int64 { return free }
		for i := range 30 {
			w.write("0 SETRANGE tmp 500 x")
			w.write(fmt.Sprint("0 RENAME tmp k", i))
		}
		got := w.create("s").Shards[0].Digest
		if got != w.live.Digest().String() || strings.Contains(w.logged.String(), "memory is short") != (free == 0) {
			t.Errorf("%d bytes free: digest %s, want %v; logged: %s", free, got, w.live.Digest(), w.logged)
		}
	}
}

// stalledHead answers no read until its context ends.
type stalledHead struct{ Head }

func (stalledHead) ReadHead(ctx context.Context, _, _ uint64, _ func(*wal.Entry, int) error) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestFullDiskDoesNotExhaustMemory(t *testing.T) {
	t.Parallel()
	w := randomWorld(t, 40, 20)
	size := w.create("base").Shards[0].RDB.Size
	end := w.write("0 SET a 1")
	w.repo.save = func(io.Writer, *keyspace.Keyspace, rdb.SaveOptions) (int64, error) { return 0, syscall.ENOSPC }
	w.repo.freeMemory = func() int64 { return size }
	_, err := w.repo.Create(w.ctx, CreateOptions{Name: "s", Shards: []Source{{Head: w.log}}})
	if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "does not fit") {
		t.Errorf("a snapshot as large as the free memory: %v", err)
	}

	free := int64(1 << 30)
	w.repo.freeMemory = func() int64 { free /= 2; return free }
	ctx, cancel := context.WithTimeout(w.ctx, testenv.Patience)
	defer cancel()
	if _, err := w.repo.replayGuarded(ctx, Source{Head: stalledHead{w.log}}, end.Seq, nil); err == nil || !strings.Contains(err.Error(), "does not fit") {
		t.Errorf("memory runs out during the replay: %v", err)
	}
}

func TestLoadSlotsHoldsNoOtherKeys(t *testing.T) {
	t.Parallel()
	w := randomWorld(t, 40, 20)
	w.write("0 SET source value")
	w.create("s")
	end, key := w.write("0 COPY source target DB 0 REPLACE"), []byte("target")
	only := slot.SetOf(slot.Range{First: slot.Of(key), Last: slot.Of(key)})
	ks, at, err := Reader{w.repo, Source{Head: w.log}}.LoadSlots(w.ctx, end.Seq, keyspace.Config{}, only)
	if err != nil {
		t.Fatal(err)
	}
	defer ks.Close()
	if ref, ok := ks.DB(0).Lookup(key); !ok || !bytes.Equal(ref.Str(), []byte("value")) || ks.Len() != 1 || at != end {
		t.Errorf("%d keys at %v; the target is among them: %v", ks.Len(), at, ok)
	}
}

func TestRestoreDropsExpiredKeys(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("0 SET expired v PXAT 5", "1 SET a v PXAT 4102444800000", "0 SET b v")
	for _, shards := range []int{1, 2} {
		in, err := newWorld(t).repo.Import(w.ctx, ImportOptions{Shards: shards, From: &Origin{Repo: w.repo, Head: w.log}})
		if err != nil {
			t.Fatal(err)
		}
		if in.Expired != 1 || in.Manifest.Shards[0].Keys != 2/shards {
			t.Errorf("into %d shards: %d expired, %+v", shards, in.Expired, in.Manifest.Shards)
		}
	}
}
