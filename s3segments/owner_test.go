package s3segments

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

func putOwner(t *testing.T, s *Shard, id string, generation uint64) Owner {
	t.Helper()
	o := s.NewOwner(id, generation)
	o.By, o.Etcd = "node "+id, []string{"http://" + id + ":2379"}
	if err := s.PutOwner(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestOwners(t *testing.T) {
	t.Parallel()
	s := NewShard(openStore(t, startS3(t)), 3)
	ctx := t.Context()
	if o, err := s.Owner(ctx); o != nil || err != nil {
		t.Fatalf("of an empty folder: %v, %v", o, err)
	}
	first := putOwner(t, s, "a", 1)
	if _, err := s.store.Head(ctx, "shards/0003/owners/00000000000000000001.json"); err != nil {
		t.Error(err)
	}
	putOwner(t, s, "a", 1) // once more
	if err := s.PutOwner(ctx, s.NewOwner("b", 1)); !errors.Is(err, ErrExists) {
		t.Errorf("a taken generation: %v", err)
	}
	if o, err := s.Owner(ctx); err != nil || o.ID != "a" || o.Generation != 1 || o.Shard != 3 || o.Cluster != testCluster {
		t.Errorf("owner %+v, %v", o, err)
	}
	if err := s.StillOwner(ctx, first); err != nil {
		t.Error(err)
	}
	second := putOwner(t, s, "b", 2)
	err := s.StillOwner(ctx, first)
	if !errors.Is(err, ErrNotOwner) || !strings.Contains(err.Error(), "http://b:2379, by node b") || !strings.Contains(err.Error(), "owners/00000000000000000002.json") {
		t.Errorf("after b took over: %v", err)
	}
	putOwner(t, s, "a", 3) // takes it back
	if err := s.StillOwner(ctx, first); err != nil {
		t.Errorf("after a took it back: %v", err)
	}
	if err := s.StillOwner(ctx, second); !errors.Is(err, ErrNotOwner) {
		t.Errorf("b, after a took it back: %v", err)
	}
}

func TestUnreadableOwner(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]error{
		`{`: wal.ErrCorrupt, `{"format":1,"generation":1}`: wal.ErrCorrupt, `{"format":1,"id":"a"}`: wal.ErrCorrupt,
		`{"format":2,"id":"a","generation":1}`: wal.ErrNewerFormat,
	} {
		if _, err := DecodeOwner([]byte(text)); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", text, err, want)
		}
	}
}

// ownedSealer runs a Sealer of the folder's first owner until it ends by itself.
func ownedSealer(t *testing.T, s *Store, h *head) error {
	t.Helper()
	owner := h.check.NewOwner("a", 1)
	sealer := NewSealer(SealerConfig{Shard: NewShard(s, 0), Head: h, Epoch: 1, Owner: &owner, Size: 2000, Age: time.Hour})
	tell(sealer, h.entries...)
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	return sealer.Run(ctx)
}

// TestSealerMindsANewOwner: another cluster takes the folder over at some step of a
// seal. Either it finds the segment, or the entries stay in the head.
func TestSealerMindsANewOwner(t *testing.T) {
	t.Parallel()
	const isSegment = "/segments/"
	for _, c := range []struct {
		name     string
		when     func(f *faults, op, key string) bool // a request of the sealer goes out
		trims    int
		segments int
	}{
		{"before the term", func(_ *faults, op, _ string) bool { return op == "List" }, 0, 0},
		{"before the upload", func(f *faults, op, _ string) bool { return op == "List" && f.count(op) == 2 }, 0, 0},
		{"during the upload", func(_ *faults, op, key string) bool { return op == "PUT" && strings.Contains(key, isSegment) }, 0, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := startS3(t)
			entries := history(wal.Position{}, 1, 25, small) // two segments and a half
			h := newHead(t, cfg, entries)
			putOwner(t, h.check, "a", 1)
			store, f := newFaulty(t, cfg)
			taken := false
			f.hook = func(op, key string) {
				if !taken && c.when(f, op, key) {
					taken = true
					putOwner(t, h.check, "b", 2)
				}
			}
			if err := ownedSealer(t, store, h); !errors.Is(err, ErrNotOwner) {
				t.Fatalf("the sealer ended with %v", err)
			}
			infos, err := h.check.List(t.Context())
			if err != nil || len(infos) != c.segments || h.trims != c.trims || len(h.entries) != len(entries) {
				t.Errorf("%d segments, %d trims, %d entries left, %v", len(infos), h.trims, len(h.entries), err)
			}
		})
	}
	t.Run("before the trim", func(t *testing.T) {
		cfg := startS3(t)
		h := newHead(t, cfg, history(wal.Position{}, 1, 25, small))
		putOwner(t, h.check, "a", 1)
		h.before = func(p wal.Position) {
			if len(h.entries) < 25 {
				return
			}
			putOwner(t, h.check, "b", 2)
			infos, err := h.check.List(t.Context())
			if err != nil || Extent(infos, 1) < p.Seq {
				t.Errorf("entries up to %d are trimmed, and the new owner finds %v, %v", p.Seq, infos, err)
			}
		}
		if err := ownedSealer(t, openStore(t, cfg), h); !errors.Is(err, ErrNotOwner) {
			t.Fatalf("the sealer ended with %v", err)
		}
		if h.trims != 1 || len(h.entries) != 15 {
			t.Errorf("%d trims, %d entries left", h.trims, len(h.entries))
		}
	})
}
