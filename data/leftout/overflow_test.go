package leftout

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/rdb"
)

type buffer struct{ bytes.Buffer }

func (b *buffer) Size() int64 { return int64(b.Len()) }

func (b *buffer) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(b.Bytes()).ReadAt(p, at)
}

func TestBoundedListReportsAndRecallsAllKeys(t *testing.T) {
	const keys = 3 * heldPerKind
	whole, bounded := new(List), Bounded(new(buffer))
	for i := range keys {
		for _, s := range []rdb.Skipped{{What: "values", Key: fmt.Appendf(nil, "%04d", i)}, {What: "parts", Key: fmt.Appendf(nil, "p%04d", i), Kept: true}} {
			if whole.Add(s) != nil || bounded.Add(s) != nil {
				t.Fatal("not added")
			}
		}
	}
	if held := bounded.Count(); held != 2*heldPerKind || !slices.Equal(bounded.Lines(), whole.Lines()) {
		t.Errorf("%d keys are held, and reported as %q, want %q", held, bounded.Lines(), whole.Lines())
	}
	if err := bounded.Recall(); err != nil || bounded.Count() != 2*keys || !slices.Equal(bounded.Lines(), whole.Lines()) {
		t.Errorf("%d keys are recalled, and reported as %q: %v", bounded.Count(), bounded.Lines(), err)
	}
}
