package snapshot

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// inOutage is object storage that the primary takes to be down.
type inOutage struct{ *s3segments.Shard }

func (inOutage) Unavailable() bool { return true }

// A snapshot, and the copy that a recovery puts aside, contain an entry that the head has in pieces.
func TestHeadInPieces(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	cli := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	writer := etcdfence.Open(cli, "testing", 0, etcdfence.Options{Spill: inOutage{w.shard}, MaxInline: 4096, LeaseTTL: time.Minute})
	check(writer.Initialize(w.ctx, etcdfence.Sealed{}))
	term, err := writer.Campaign(w.ctx, etcdfence.Candidate{NodeID: "n"}, wal.Position{})
	check(err)
	defer term.Close()
	value := make([]byte, 10_000)
	rand.NewChaCha8([32]byte{}).Read(value)
	var u wal.Unit
	u.Add(0, []byte("SET"), []byte("large"), value)
	e := term.Tail().Next(wal.KindEffects, term.Epoch(), time.Now().UnixMilli(), u.AppendTo(nil))
	e.Level = level.Pieces
	check(term.Append(w.ctx, e))
	want := keyspace.New(keyspace.Config{})
	check(wal.EachUnit(e.Payload, newReplayer(want).Apply))

	head := etcdfence.Open(cli, "testing", 0, etcdfence.Options{}) // cannot resolve a spill
	_, err = w.repo.Create(w.ctx, CreateOptions{Name: "s", Shards: []Source{{Shard: 0, Slots: "0-16383", Head: head}}})
	check(err)
	l, err := w.repo.Load(w.ctx, 0, LoadOptions{Head: head})
	check(err)
	if l.Position != e.Position() || l.Keyspace.Digest() != want.Digest() {
		t.Fatalf("the snapshot has other data, at %v", l.Position)
	}

	state, err := head.State(w.ctx)
	check(err)
	rec := &Recovered{}
	check(w.repo.PutAside(w.ctx, rec, state, head))
	var kept []byte
	check(w.repo.ReadAside(w.ctx, rec.Aside.Name, 0, func(e *wal.Entry) error { kept = append(kept, e.Payload...); return nil }))
	if !bytes.Equal(kept, e.Payload) {
		t.Errorf("%d bytes were set aside, the entry has %d", len(kept), len(e.Payload))
	}
}
