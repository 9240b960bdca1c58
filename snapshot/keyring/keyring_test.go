package keyring

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/wal"
)

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func firstRing(t testing.TB) *Ring {
	r := New(keytest.Open(t, keytest.File(t)), &keytest.Store{}, "shop").Shard(0)
	ok(t, r.Advance(t.Context(), 0))
	return r
}

var plainEntry = wal.Position{}.Next(wal.KindEffects, 7, 1, []byte("what was written"))

func entryOf(r *Ring) *wal.Entry {
	return must(r.Encrypter(r.Held().Generation, plainEntry.Epoch).Encrypt(plainEntry))
}

func TestEntriesAreBoundToClusterAndShard(t *testing.T) {
	r := firstRing(t)
	for _, o := range []owner{{"blog", 0}, {"shop", 1}} {
		other := New(r.master, &keytest.Store{}, o.Cluster).Shard(o.Shard)
		moved := r.Held()
		if err := other.Learn(t.Context(), moved.Encode()); !errors.Is(err, wal.ErrCorrupt) {
			t.Errorf("%v takes the data key: %v", o, err)
		}
		moved.owner = o
		if err := other.Learn(t.Context(), moved.Encode()); !errors.Is(err, masterkey.ErrRefused) {
			t.Errorf("%v takes the data key under its own name: %v", o, err)
		}
		other.held.Store(r.held.Load())
		if _, err := other.Reader().Open(t.Context(), entryOf(r)); !errors.Is(err, wal.ErrCorrupt) {
			t.Errorf("%v, even with the same data key: %v", o, err)
		}
	}
}

func TestAnEpochThatComesTwiceHasTwoKeys(t *testing.T) {
	r := firstRing(t)
	a, b := entryOf(r).Payload, entryOf(r).Payload
	if text := a[len(a)-32 : len(a)-16]; bytes.Contains(b, text) {
		t.Error("the same key stream twice")
	}
}

func TestPlainEntriesDoNotFollowEncryptedOnes(t *testing.T) {
	r := firstRing(t)
	reader := r.Reader()
	for _, e := range []*wal.Entry{plainEntry, entryOf(r), {Kind: wal.KindEpochOpened}} {
		_, err := reader.Open(t.Context(), e)
		ok(t, err)
	}
	if _, err := reader.Open(t.Context(), plainEntry); !errors.Is(err, wal.ErrCorrupt) {
		t.Error(err)
	}
}

func TestTheNewestKeyOpensAllBefore(t *testing.T) {
	ctx, store, old, new := t.Context(), &keytest.Store{}, keytest.File(t), keytest.File(t)
	var entries []*wal.Entry
	for i, specs := range [][]string{{old}, {old}, {new, old}} {
		r := New(keytest.Open(t, specs...), store, "shop").Shard(0)
		ok(t, r.Advance(ctx, uint32(i)))
		entries = append(entries, entryOf(r))
	}
	reader := New(keytest.Open(t, new), store, "shop").Shard(0).Reader()
	for i, stored := range entries {
		if e, err := reader.Open(ctx, stored); err != nil || !bytes.Equal(e.Payload, plainEntry.Payload) || int(reader.Generation()) != i+1 {
			t.Errorf("generation %d: %v", i+1, err)
		}
	}
}

// overtaken lets somebody else come first at a Put.
type overtaken struct {
	Store
	by func()
}

func (s overtaken) Put(ctx context.Context, key string, b []byte, o s3segments.PutOptions) error {
	s.by()
	return s.Store.Put(ctx, key, b, o)
}

func TestAGenerationIsMadeOnce(t *testing.T) {
	first := firstRing(t)
	second := New(first.master, overtaken{first.store, func() { ok(t, first.Advance(t.Context(), 1)) }}, "shop").Shard(0)
	ok(t, second.Advance(t.Context(), 1))
	if _, err := first.Reader().Open(t.Context(), entryOf(second)); err != nil || second.Held().Generation != 2 {
		t.Errorf("generation %d: %v", second.Held().Generation, err)
	}
}

func TestALostKeyIsNamedAndStoredAgain(t *testing.T) {
	r := firstRing(t)
	r.store.(*keytest.Store).Clear()
	reader := New(r.master, r.store, "shop").Shard(0).Reader()
	if _, err := reader.Open(t.Context(), entryOf(r)); !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), "keys/0000000001.json") {
		t.Error(err)
	}
	ok(t, r.Keep(t.Context()))
	_, err := reader.Open(t.Context(), entryOf(r))
	ok(t, err)
}

func TestDecide(t *testing.T) {
	later := time.Now()
	under := func(generation uint32, key string) Record {
		return Record{Generation: generation, Wrapped: masterkey.Wrapped{Key: key}}
	}
	for name, c := range map[string]struct {
		held           Record
		floor          uint32
		peer           Peer
		write          uint32
		advance, waits bool
	}{
		"a node has no master key":   {waits: true},
		"all have it":                {peer: Peer{MasterKey: "K"}, advance: true},
		"one has not unwrapped":      {held: under(1, "K"), peer: Peer{MasterKey: "K"}, waits: true},
		"all hold it":                {held: under(1, "K"), peer: Peer{Holds: 1}, write: 1},
		"never back to plain text":   {held: under(1, "K"), floor: 1, write: 1},
		"one lacks the newer":        {held: under(2, "K"), floor: 1, peer: Peer{Holds: 1}, write: 1, waits: true},
		"never back to an older":     {held: under(2, "K"), floor: 2, peer: Peer{Holds: 1}, write: 2, waits: true},
		"one is starting":            {held: under(2, "K"), floor: 1, write: 2},
		"one has the old master key": {held: under(1, "J"), floor: 1, peer: Peer{MasterKey: "J", Holds: 1}, write: 1, waits: true},
		"all have the new one":       {held: under(1, "J"), floor: 1, peer: Peer{MasterKey: "K", Holds: 1}, write: 1, advance: true},

		"offline without a key":        {peer: Peer{OfflineUntil: later}, waits: true},
		"offline before the first key": {held: under(1, "K"), peer: Peer{MasterKey: "K", OfflineUntil: later}, waits: true},
		"offline with the old key":     {held: under(1, "J"), floor: 1, peer: Peer{MasterKey: "J", Holds: 1, OfflineUntil: later}, write: 1, waits: true},
		"offline and can unwrap":       {held: under(2, "K"), floor: 1, peer: Peer{MasterKey: "K", Holds: 1, OfflineUntil: later}, write: 2},
		"offline and cannot":           {held: under(2, "K"), floor: 1, peer: Peer{MasterKey: "K", Holds: 1, Failing: true, OfflineUntil: later}, write: 1, waits: true},
	} {
		d := Decide(State{MasterKey: "K", Held: c.held, Floor: c.floor, Peers: []Peer{c.peer}})
		if d.Write != c.write || d.Advance != c.advance || (d.Waits != "") != c.waits {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func FuzzStored(f *testing.F) {
	r := firstRing(f)
	header, _, err := r.NewFile()
	ok(f, err)
	f.Add(header)
	f.Add(r.Held().Encode())
	f.Add(must(r.Encrypt("test", []byte("text"))))
	f.Fuzz(func(t *testing.T, b []byte) {
		fresh := New(r.master, r.store, "shop").Shard(0)
		if fresh.Learn(t.Context(), b) == nil && fresh.Held().Generation > 1 {
			t.Error("a key that nobody has made")
		}
		if text, err := r.Decrypt(t.Context(), "test", b); err == nil && string(text) != "text" {
			t.Errorf("decrypts to %q", text)
		}
		if _, err := r.OpenFile(t.Context(), bytes.NewReader(b)); err == nil && !bytes.HasPrefix(b, []byte(FileMagic)) {
			t.Error("taken for a file")
		}
	})
}

func TestLoginSecretsFollowTheDataKey(t *testing.T) {
	r := firstRing(t)
	first := r.LoginSecrets(time.Time{})[0]
	ok(t, r.Advance(t.Context(), 1))
	if recent := r.LoginSecrets(time.Time{}); len(recent) != 2 || !bytes.Equal(recent[1], first) {
		t.Error("a rotation invalidates the proofs in transit")
	}
	if later := r.LoginSecrets(r.Held().Created); len(later) != 1 || bytes.Equal(later[0], first) {
		t.Error("the former data key still proves logins")
	}
}
