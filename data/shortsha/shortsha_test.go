package shortsha

import (
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSumsAreThoseOfTheStandardLibrary(t *testing.T) {
	source := rand.NewChaCha8([32]byte{1})
	random := rand.New(source)
	var b Batch
	for round := range 2000 {
		var want [][sha256.Size]byte
		for range round % (room + 1) {
			m := b.Add(random.IntN(Longest + 1))
			_, _ = source.Read(m) // it never fails
			want = append(want, sha256.Sum256(m))
		}
		if b.Full() != (len(want) == room) {
			t.Fatalf("full: %v, with %d messages", b.Full(), len(want))
		}
		portable := b
		portable.oneByOne()
		if got := b.Sums(); !slices.Equal(got, want) || !slices.Equal(portable.sums[:len(want)], want) {
			t.Fatalf("round %d: %x\none by one %x\nwant %x", round, got, portable.sums, want)
		}
	}
}
