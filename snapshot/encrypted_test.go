package snapshot

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
)

func TestTemporaryFilesAreEncrypted(t *testing.T) {
	t.Parallel()
	f, err := Open(nil, "testing", Options{}).newScratch(t.Context(), t.TempDir(), 0)
	if err != nil {
		t.Fatal(err)
	}
	value := []byte("what was written")
	_, err = f.write(func(w io.Writer) error { _, err := w.Write(value); return err })
	if b, rerr := os.ReadFile(f.path); errors.Join(err, rerr) != nil || len(b) < len(value) || bytes.Contains(b, value) {
		t.Errorf("on disk: %q, %v, %v", b, err, rerr)
	}
}

// encrypting gives a world master keys, and has it encrypt snapshots.
func (w *world) encrypting(specs ...string) {
	w.repo.o.Keys, w.repo.o.Encrypt = keyring.New(keytest.Open(w.t, specs...), w.repo.store, "testing"), true
}

func TestEncryptedSnapshots(t *testing.T) {
	t.Parallel()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	w, key := randomWorld(t, 40, 40), keytest.File(t)
	w.encrypting(key)
	if _, err := w.repo.Create(w.ctx, CreateOptions{Shards: []Source{{Head: w.log}}}); !errors.Is(err, keyring.ErrNotYet) {
		t.Fatalf("before the shard has a key: %v", err)
	}
	ok(w.repo.o.Keys.Shard(0).Advance(w.ctx, 0))
	m := w.create("s")
	digest := w.live.Digest().String()
	if manifest, err := m.encode(); err != nil || bytes.Contains(manifest, []byte(digest)) {
		t.Errorf("the manifest confirms guesses: %s, %v", manifest, err)
	}
	if l := w.mustLoad(); l.Snapshot == nil {
		t.Errorf("not loaded: %v", l.Refused)
	}
	object := m.Shards[0].RDB.Key
	file, err := w.repo.store.Get(w.ctx, object)
	ok(err)
	for _, at := range []int{0, 9, 12, bytes.Index(file, []byte(`"salt"`)) + 10, len(file) - 100, len(file) - 1} {
		changed := slices.Clone(file)
		changed[at] ^= 1
		ok(w.repo.store.Put(w.ctx, object, changed, s3segments.PutOptions{}))
		if _, err := w.repo.Verify(w.ctx, "s", VerifyOptions{}); !errors.Is(err, ErrDamaged) {
			t.Errorf("byte %d changed: %v", at, err)
		}
	}

	// Another cluster begins with the file, and knows nothing else of the first.
	o := ImportOptions{Name: "i", Files: []string{filepath.Join(t.TempDir(), "0000.rdb")}}
	ok(os.WriteFile(o.Files[0], file, 0o600))
	other := newWorld(t)
	if _, err := other.repo.Import(w.ctx, o); !errors.Is(err, masterkey.ErrMissing) {
		t.Errorf("imported without the key: %v", err)
	}
	other.encrypting(keytest.File(t), key)
	in, err := other.repo.Import(w.ctx, o)
	ok(err)
	if got := in.Manifest.Shards[0]; got.Encrypted == nil || got.Keys+in.Expired != w.live.Len() {
		t.Errorf("imported: %+v", got)
	}
}
