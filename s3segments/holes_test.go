package s3segments

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestHoles(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		segments    string
		first, last uint64
		want        string
	}{
		{"", 1, 0, "[]"},
		{"", 1, 3, "[1 to 3]"},
		{"1-10/1 11-20/1", 1, 20, "[]"},
		{"11-20/1 1-10/1", 5, 15, "[]"},
		{"1-10/1 12-20/1 31-40/2", 1, 45, "[11 21 to 30 41 to 45]"},
		{"1-30/1 5-10/2 35-40/2", 8, 33, "[31 to 33]"},
		{"20-30/1", 1, 10, "[1 to 10]"},
		{"1-18446744073709551615/1", 1, 18446744073709551615, "[]"},
	} {
		if got := fmt.Sprint(Holes(infos(t, time.Time{}, tt.segments), tt.first, tt.last)); got != tt.want {
			t.Errorf("%q, %d to %d: %s, want %s", tt.segments, tt.first, tt.last, got, tt.want)
		}
	}
}

// There are holes where Chain finds no way, and the first is the one that it names.
func TestHolesAgreeWithChain(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var all []SegmentInfo
		for range rapid.IntRange(0, 8).Draw(t, "segments") {
			first := rapid.Uint64Range(1, 20).Draw(t, "first")
			all = append(all, SegmentInfo{First: first, Last: first + rapid.Uint64Range(0, 6).Draw(t, "more"), Epoch: rapid.Int64Range(1, 3).Draw(t, "epoch")})
			all[len(all)-1].Key = fmt.Sprint(len(all))
		}
		first, last := rapid.Uint64Range(1, 10).Draw(t, "from"), rapid.Uint64Range(0, 25).Draw(t, "to")
		holes := Holes(all, first, last)
		_, err := Chain(all, first, last)
		var missing *MissingError
		if errors.As(err, &missing) != (len(holes) > 0) || missing != nil && holes[0] != (Range{missing.From, missing.To}) {
			t.Fatalf("Chain: %v, Holes: %v", err, holes)
		}
	})
}
