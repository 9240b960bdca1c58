package merge

import (
	"errors"
	"os"
	"strconv"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// The keys are too many for the fingerprints to stay in memory.
func TestDivisionFindsADuplicateAmongManyKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := NewDivision(spool.NewDir(t.Context(), dir, spool.DefaultBlock), 2)
	batch := newKeyspace(t).DB(0).NewBatch()
	add := func(input, n int) {
		batch.AddString(strconv.AppendInt(nil, int64(n), 10), nil, keyspace.NoExpire)
		if err := d.Add(n%2, input, 0, batch.Last()); err != nil {
			t.Fatal(err)
		}
		batch.Clear()
	}
	for n := range InspectInMemory {
		add(n%3, n)
	}
	add(7, 1000)

	got, ok := errors.AsType[*DuplicateError](d.CheckUnique())
	if want := (DuplicateError{Key: "1000", First: 1, Second: 7}); !ok || *got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	d.Close()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left on disk: %v, %v", left, err)
	}
}
