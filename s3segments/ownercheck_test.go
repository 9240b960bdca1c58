package s3segments

import (
	"errors"
	"testing"
)

func TestOwnerCheckReadsOnlyWhatChanged(t *testing.T) {
	t.Parallel()
	cfg := startS3(t)
	other := NewShard(openStore(t, cfg), 0)
	store, f := newFaulty(t, cfg)
	check, mine := NewShard(store, 0).OwnerCheck(), putOwner(t, other, "a", 1)
	expect := func(when string, want error, reads int) {
		t.Helper()
		before := f.count("GET")
		if err := check.StillOwner(t.Context(), mine); !errors.Is(err, want) || f.count("GET")-before != reads {
			t.Errorf("%s: %v after %d reads, want %v after %d", when, err, f.count("GET")-before, want, reads)
		}
	}
	expect("at first", nil, 1)
	expect("unchanged", nil, 0)

	f.on("List", status403)
	if err := check.StillOwner(t.Context(), mine); err == nil {
		t.Error("a refused listing passes")
	}
	expect("in an outage", nil, 1)

	if err := other.store.Delete(t.Context(), ownerKey(0, 1)); err != nil {
		t.Fatal(err)
	}
	expect("without an owner", nil, 0)
	putOwner(t, other, "b", 1)
	expect("with another owner of the same generation", ErrNotOwner, 1)
	expect("with that owner unchanged", ErrNotOwner, 0)
	putOwner(t, other, "a", 2)
	expect("taken back", nil, 1)
	putOwner(t, other, "b", 3)
	expect("taken over", ErrNotOwner, 1)
}
