package rescue

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/wal"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func commit(tail *Tail, epoch int64, payload []byte) {
	at, _ := tail.End()
	e := at.Next(wal.KindEffects, epoch, 0, payload)
	tail.Entry(e, wal.Encode(nil, e))
	tail.Committed(e.Position(), true)
}

func committed(t *testing.T, tail *Tail) []Entry {
	var r Report
	all := Entries{}
	must(t, all.add(tail.export(&r)))
	return all.Ending(r.Position())
}

func TestUncommittedEntriesAreNotRecovered(t *testing.T) {
	tail := NewTail(TailLimit)
	defer tail.Close()
	for epoch := range int64(3) {
		commit(tail, epoch+1, []byte("kept"))
		at, _ := tail.End()
		tail.Entry(at.Next(wal.KindEffects, epoch+1, 0, []byte("fenced")), nil)
	}
	if run := committed(t, tail); len(run) != 3 || slices.ContainsFunc(run, func(e Entry) bool { return bytes.Contains(e.Encoded, []byte("fenced")) }) {
		t.Errorf("%v", run)
	}
}

func TestTailIsBoundedAndFreed(t *testing.T) {
	const limit = 4 << 20
	tail, payload := NewTail(limit), make([]byte, 300<<10)
	defer tail.Close()
	_, _ = rand.Read(payload)
	for range 40 {
		commit(tail, 1, payload)
	}
	if run := committed(t, tail); len(run) < 10 || len(run)*len(payload) > limit {
		t.Errorf("%d entries are retained", len(run))
	}
	tail.Sealed(35)
	if run := committed(t, tail); len(run) != 5 {
		t.Errorf("%d entries are retained, of 5 unsealed ones", len(run))
	}
	tail.Sealed(40)
	if tail.Shrink(); tail.size+len(tail.chunks)+len(tail.spare) > 0 {
		t.Error("a sealed log takes memory")
	}
}

// The manual promises an RPO of 0 for a head of up to 64 MiB.
func TestTailHoldsTheDocumentedHead(t *testing.T) {
	const head, entrySize, overhead = 64 << 20, 64 << 10, 256
	tail, payload := NewTail(TailLimit), make([]byte, entrySize-overhead)
	defer tail.Close()
	_, _ = rand.Read(payload)

	// These stay in memory after they are sealed, because the head's first entry shares their chunk.
	const sealed = 16
	for range sealed {
		commit(tail, 1, payload)
	}
	for i := range head / entrySize {
		if i == 1 {
			tail.Sealed(sealed)
		}
		commit(tail, 1, payload)
	}
	if run := committed(t, tail); len(run) != head/entrySize {
		t.Errorf("%d entries are retained, of %d", len(run), head/entrySize)
	}
}

func TestStoredObjectsOfFormat1(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ctx, store := t.Context(), world.New(t, 1).Process("admin", "c").Store
		f := Open(store, 0)
		files, err := os.ReadDir("testdata")
		must(t, err)
		for _, file := range files {
			b, err := os.ReadFile("testdata/" + file.Name())
			must(t, err)
			key := "shards/0000/rescue/" + file.Name()
			must(t, store.Put(ctx, key, b, s3segments.PutOptions{}))
			if Obsolete(key, 1) || Obsolete(key, 2) == (file.Name() == requestKey(1)) {
				t.Errorf("%s is cleaned up at the wrong time", key)
			}
		}
		request, err := f.Request(ctx)
		must(t, err)
		reports, err := f.Reports(ctx)
		must(t, err)
		entries, err := f.Entries(ctx, reports)
		must(t, err)
		if r := reports[0]; request.Generation != 3 || r.Answers != request.ID || r.Node != "n1" || r.Peers[0] != "n2" || r.Led != 7 || len(entries.Ending(r.Position())) != 2 {
			t.Errorf("%+v, %+v, %v", request, reports, entries)
		}
		must(t, f.Release(ctx))
		if request, err := f.Request(ctx); request != nil || err != nil {
			t.Errorf("after the release: %v, %v", request, err)
		}
		must(t, f.put(ctx, "9-newer.json", Report{Format: format + 1}))
		if _, err := f.Reports(ctx); !errors.Is(err, wal.ErrNewerFormat) {
			t.Errorf("a newer format: %v", err)
		}
	})
}

func TestCopiedEntriesOutliveTheirChunk(t *testing.T) {
	tail, payload := NewTail(TailLimit), make([]byte, 300<<10)
	defer tail.Close()
	write := func() {
		for range 8 {
			_, _ = rand.Read(payload)
			commit(tail, 1, payload)
		}
	}
	write()
	want := committed(t, tail)[1:7]

	var got [][]byte
	for len(got) < len(want) {
		page, _ := tail.CopyEntries(nil, want[len(got)].Seq, 7)
		if len(page) == 0 || len(page) > 3 {
			t.Fatalf("a page has %d entries", len(page))
		}
		got = append(got, page...)
	}
	tail.Sealed(8)
	write() // into the same memory

	if !slices.EqualFunc(got, want, func(b []byte, e Entry) bool { return bytes.Equal(b, e.Encoded) }) {
		t.Error("the copies differ from the entries")
	}
	if page, _ := tail.CopyEntries(nil, 1, 8); len(page) > 0 {
		t.Errorf("%d sealed entries are returned", len(page))
	}
}
