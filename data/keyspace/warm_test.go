package keyspace

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func keysToWarm(n int) (*Keyspace, [][]byte) {
	ks, keys := New(Config{}), make([][]byte, n)
	for i, k := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
		ks.DB(0).SetString(fmt.Appendf(nil, "key:%012d", i), make([]byte, 64))
		keys[i] = fmt.Appendf(nil, "key:%012d", k)
	}
	return ks, keys
}

// Of keys that are there, were or never have been, in tables of every size and in closed ones.
func TestWarmChangesNothing(t *testing.T) {
	ks, keys := keysToWarm(5000)
	warm := func() {
		before := ks.Digest()
		for some := range slices.Chunk(keys, WarmAtOnce) {
			ks.DB(0).Warm(some)
			ks.DB(1).Warm(some)
		}
		if ks.Digest() != before {
			t.Fatal("the data has changed")
		}
	}
	for i, key := range keys[1:] {
		if ks.DB(0).Delete(key); i%500 == 0 {
			ks.Reclaim()
			warm()
		}
	}
	warm()
	ks.Close()
	warm()
}

func BenchmarkWarm(b *testing.B) {
	ks, keys := keysToWarm(1 << 20)
	defer ks.Close()
	for _, warm := range []bool{false, true} {
		b.Run(fmt.Sprint(warm), func(b *testing.B) {
			for i := 0; b.Loop(); i = (i + 1) % len(keys) {
				if warm && i%WarmAtOnce == 0 {
					ks.DB(0).Warm(keys[i : i+WarmAtOnce])
				}
				ks.DB(0).Lookup(keys[i])
			}
		})
	}
}
