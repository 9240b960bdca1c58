package keyspace

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math"
	"math/rand/v2"
	"testing"
)

// Nodes of different versions and architectures trust each other's cursors if the fingerprints agree.
func TestHashIsStable(t *testing.T) {
	s := NewHashSeed("stable")
	var key []byte
	var sum uint64
	for i := range 200 {
		sum, key = sum*31+s.hash(key), append(key, byte(i*7))
	}
	if got := fmt.Sprintf("%x %x", s.Fingerprint(), sum); got != "3fe98c9e2e87a996 1aca75ea4f755141" {
		t.Errorf("fingerprint and hashes are %s: a new hash function needs a new hashVersion", got)
	}
}

func TestHashDependsOnEveryBitAndTheLength(t *testing.T) {
	s, seen := NewHashSeed("bits"), map[uint64]bool{}
	for n := range 140 {
		for bit := -1; bit < 8*n; bit++ {
			key := make([]byte, n)
			if bit >= 0 {
				key[bit/8] = 1 << (bit % 8)
			}
			if seen[s.hash(key)] {
				t.Fatalf("%x collides", key)
			}
			seen[s.hash(key)] = true
		}
	}
}

// Regular keys spread evenly over buckets and tags, and so do keys that collide under another seed.
func TestHashSpreadsKeys(t *testing.T) {
	const n = 4096
	known, rng := NewHashSeed("known"), rand.New(rand.NewPCG(1, 2))
	words := func(all ...uint64) (b []byte) {
		for _, w := range all {
			b = binary.LittleEndian.AppendUint64(b, w)
		}
		return b
	}
	for name, key := range map[string]func(i uint64) []byte{
		"numbers":     func(i uint64) []byte { return fmt.Append(nil, i) },
		"prefixed":    func(i uint64) []byte { return fmt.Appendf(nil, "key:%012d", i) },
		"long":        func(i uint64) []byte { return fmt.Appendf(nil, "%20d%50s", i, "") },
		"high bits":   func(i uint64) []byte { return words(0, i<<52) },
		"equal words": func(i uint64) []byte { return words(i, i, i, i, 0, 0) },
		"zero factor": func(i uint64) []byte { return words(known.keys[0], i) },
		"one bucket": func(uint64) []byte {
			for {
				if b := words(rng.Uint64()); known.hash(b)%128 == 0 {
					return b
				}
			}
		},
	} {
		keys := make([][]byte, n)
		for i := range keys {
			keys[i] = key(uint64(i))
		}
		for round := range 200 {
			s, buckets, tags := NewHashSeed(fmt.Sprint(round)), make([]float64, 1024), make([]float64, 128)
			for _, k := range keys {
				buckets[s.hash(k)%1024]++
				tags[tagOf(s.hash(k))%128]++
			}
			for _, counts := range [][]float64{buckets, tags} {
				cells, chiSquared := float64(len(counts)), 0.0
				for _, c := range counts {
					chiSquared += (c - n/cells) * (c - n/cells) / (n / cells)
				}
				if chiSquared > cells+6*math.Sqrt(2*cells) {
					t.Errorf("%s, seed %d: chi-squared is %.0f for %.0f cells", name, round, chiSquared, cells)
				}
			}
		}
	}
}

func BenchmarkHashFunction(b *testing.B) {
	ours, theirs := RandomHashSeed(), maphash.MakeSeed()
	for _, n := range []int{6, 16, 32, 64, 256} {
		key := make([]byte, n)
		b.Run(fmt.Sprintf("seeded/%d", n), func(b *testing.B) {
			for b.Loop() {
				ours.hash(key)
			}
		})
		b.Run(fmt.Sprintf("maphash/%d", n), func(b *testing.B) {
			for b.Loop() {
				maphash.Bytes(theirs, key)
			}
		})
	}
}
