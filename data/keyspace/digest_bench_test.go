package keyspace

import "testing"

// BenchmarkDigestSmallHashes measures the path that uses package shortsha: fields that fit one SHA-256 block.
// On an AMD EPYC with SHA extensions, a digest takes 11 ms of CPU time with shortsha and 21 ms when addPair
// hashes every field with crypto/sha256.
func BenchmarkDigestSmallHashes(b *testing.B) {
	ks := New(Config{})
	defer ks.Close()
	value := make([]byte, 16)
	for i := range 10_000 {
		h := ks.NewHash()
		for f := range 10 {
			h.Set([]byte{'f', byte('0' + f)}, value)
		}
		ks.DB(0).SetObject(key16(nil, i), h)
	}
	for b.Loop() {
		ks.DigestInSteps(nil) // on one goroutine
	}
}
